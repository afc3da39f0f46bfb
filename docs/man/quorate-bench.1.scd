quorate-bench(1)

# NAME

quorate-bench - measure the throughput and latency of Quorate

# SYNOPSIS

*quorate-bench* [*--embedded*] [_OPTION_...]++
*quorate-bench* *--log* _NAME_ [*--config* _FILE_ | *--endpoints* _HOST:PORT_,... *--cluster* _NAME_] [_OPTION_...]

# DESCRIPTION

*quorate-bench* measures the disk, and then appends either to nodes in its own process or to a log of a running cluster. It prints the throughput,
the latency and the stage that limits them. Then it reads back and compares every acknowledged record that the log keeps. *quorate bench* runs this program.

*The records of a run remain in the log of a running cluster.* Create a log for the purpose, and delete it afterwards.

# OPTIONS

Options marked _embedded_ do not apply to a running cluster.

## Where

*-e*, *--embedded*
	Host the nodes in this process. This is the default, unless an option names a cluster.

*--secure*
	_Embedded_: use a key, and encrypt every datagram.

*--dir*=_DIR_
	_Embedded_: keep the data below _DIR_, and delete it afterwards. Default: _$TMPDIR_, or _/var/tmp_. With a running cluster: measure the disk at _DIR_.

*-l*, *--log*=_NAME_
	Append to this log of a running cluster.

*-c*, *--config*=_FILE_
	The cluster's configuration. Default, with *--log*: _$QUORATE_CONFIG_, then _./quorate.ini_, then _/etc/quorate/quorate.ini_.

*--endpoints*=_HOST:PORT_,..., *--cluster*=_NAME_
	The cluster's nodes and its name, instead of a configuration.

*--device*=_NAME_, *--address*=_IP_[/_BITS_]
	Bypass the kernel: reach *--endpoints* through this DPDK device, from an address that no machine has. One polling thread then runs all producers.

*--link*=*pci*|*af_xdp*|*af_packet*
	With *pci*, the default, the device is a card's PCI address. Otherwise it is an interface.

*--gateway*=_IP_, *--vlan*=_N_
	The device's router, which needs _BITS_, and its VLAN.

## Load

*-n*, *--inflight*=_N_
	Keep _N_ records in flight, over all producers. Default 16384.

*-r*, *--rate*=_R_
	Send _R_ records per second, over all producers, and at least one for each. Latency counts from the time at which a record was due.

*--saturate*
	Quadruple the records in flight at each step, until throughput stops rising or they reach *--inflight* (default 1048576).

*--follow*
	Follow each partition with a consumer during the load, and report the latency from append to delivery too (_delivery_us_ in JSON).

*-s*, *--size*=_BYTES_
	The size of a record. Default 64, and at least 16.

*-t*, *--seconds*=_S_
	How long to measure. Default 5; with *--saturate*, 1 for each step.

*-w*, *--warmup*=_S_
	How long to apply the load before that. Default 1; with *--saturate*, 0.2.

*--durability*=*quorum*|*memory*
	_Embedded_: *quorum*, the default, acknowledges what is on stable media. *memory* is for comparison only.

*--engine*=*raft*|*paxos*, *--commit-quorum*=_N_
	_Embedded_: the log's engine (default *raft*), and how many replicas must have a record before it is acknowledged (default: a majority). The load
	begins when both are in force.

*--log-state*=*new*|*steady*|*prepared*
	_Embedded_: *new*, the default, is an empty log. *steady* has a retention, and is filled until it reuses its segments. *prepared* has all its space written
	in advance. With a running cluster, *steady* declares that retention may delete records of the run.

## Shape

*--replicas*=_N_
	_Embedded_: the number of nodes, each with a replica. Default 3, and at most 7.

*--groups*=_N_
	The number of partitions to append to. Default 1.

*--sessions*=_N_
	Producers per partition. Default 1.

*--cores*=_N_, *--lcores*=_N_
	_Embedded_: replication cores per node (default 1), and polling threads (default: one per CPU).

## Output

*-o*, *--output*=*table*|*json*
	The format of the report. Default *table*.

*-?*, *--help*; *--usage*
	Print a summary of the options.

# EXAMPLES

```
quorate-bench --dir /srv/log --saturate

quorate log create trial --partitions 4
quorate-bench --log trial --groups 4 --rate 100000
quorate log delete trial
```

# SEE ALSO

*quorate*(1), _/usr/share/doc/quorate/benchmarks/measuring.md_
