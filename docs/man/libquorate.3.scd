libquorate(3)

# NAME

libquorate - append to and read from the logs of a Quorate cluster

# SYNOPSIS

*#include <quorate.h>*++
*#include <quorate_records.h>*++
*#include <quorate_groups.h>*++
*#include <quorate_transactions.h>*++
*#include <quorate_elections.h>*++
*#include <quorate_machines.h>*++
*#include <quorate_service.h>*++
*#include <quorate_transport.h>*++
*#include <quorate_dpdk.h>*

*cc* _program.c_ *$(pkg-config --cflags --libs quorate)*

# DESCRIPTION

The headers document every call, with its errors and limits.

_quorate.h_
	Clients, errors, and plain records of single partitions. *quorate_trim*() deletes a partition's oldest records.

_quorate_records.h_
	Writers and consumers of whole logs; records with keys, headers and timestamps.

_quorate_groups.h_
	Consumer groups: their members, commits and offsets.

_quorate_transactions.h_
	Transactions, which append to several partitions together, and their outcomes.

_quorate_elections.h_
	Elections, which let one of several programs act at a time.

_quorate_machines.h_
	Replicated state machines.

_quorate_service.h_
	Registration, lookup and calls of services.

_quorate_transport.h_
	Clients whose datagrams the application carries.

_quorate_dpdk.h_
	Such a transport on a DPDK device. Link it with *pkg-config quorate-dpdk*.

Calls return *QUORATE_OK*, which is 0, or an error number. *quorate_strerror*() describes the number, and *quorate_reason*() names the cause and the next step.
One thread at a time may use a client and everything opened from it.

An acknowledged record is on stable media on a commit quorum of the replicas, by default a majority. The library's own retries never duplicate a record.

The library loads libcurl and libjansson when it first needs a control daemon: for a ticket, or for services.

It works with nodes and control daemons of its own release, the previous one and the next one. Where an older node cannot serve a call, the call fails with
*QUORATE_WRONG_VERSION* or *QUORATE_UNSUPPORTED*: upgrade that node.

# WHICH CLUSTER

A program that names no endpoints, as in *quorate_connect*(NULL, &client), finds its cluster and its credentials as *quorate*(1) does. It uses the first of these that is set:

. the control daemon in the setting _api_
. the context in _$QUORATE_CONTEXT_
. _$QUORATE_CONFIG_, which *quorate dev -- COMMAND* sets
. _./quorate.ini_
. the context in use (*quorate context use*)
. your *quorate dev*, while it runs in its usual directory
. _/etc/quorate/quorate.ini_
. the control daemon in the file _$QUORATE_CREDENTIALS_, or else in _$QUORATE_API_

Unless it has credentials of its own, it uses _$QUORATE_CREDENTIALS_, your login, or the key file of the configuration, which has every right. A setuid program must name its endpoints.

# EXAMPLES

This program appends one record to the log _events_. Run it with *quorate dev -- ./program*, or as root on a node's machine.

```
#include <stdio.h>
#include <quorate.h>

int main(void)
{
	struct quorate_client *client = NULL;
	struct quorate_producer *producer;
	uint64_t offset;
	int error = quorate_connect(NULL, &client);

	if (!error)
		error = quorate_producer_open(client, "events", 0,
					      NULL, &producer);
	if (!error)
		error = quorate_append_wait(producer, "hello", 5,
					    &offset);
	puts(error ? quorate_strerror(error) : "durable");
	quorate_close(client);
	return error != QUORATE_OK;
}
```

# SEE ALSO

*quorate*(1), and _library.md_, _records.md_, _transactions.md_, _bypass.md_ and _bindings.md_ in _/usr/share/doc/quorate/develop_ (package quorate)
