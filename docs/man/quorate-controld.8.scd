quorate-controld(8)

# NAME

quorate-controld - the control daemon of Quorate: serves the HTTP API and the page, and carries out changes

# SYNOPSIS

*quorate-controld* [*--config* _FILE_] [*--node* _N_] [*--certificate* _FILE_ *--key* _FILE_]

*quorate-controld* *--check* [*--config* _FILE_] [*--node* _N_]

# DESCRIPTION

One *quorate-controld* runs beside each node, with the same configuration. Any daemon accepts any request. The daemons keep their state in a log of
the cluster, _\_control_: a request becomes a record there, and the response is the result of applying that record. So the state
survives the same failures as the cluster, and a request that is repeated with the same _Idempotency-Key_ takes effect once.

*Appends and reads need no control daemon.* Without daemons, the nodes keep serving their logs. But you cannot create, alter or delete logs, and clients of a
secured cluster get no new tickets.

The daemon of the node that leads _\_control_ carries out long operations: changes of members, drains, and the balancing of leaders. If that daemon or its node
dies, another daemon continues within seconds. If it hangs, or dies while a firewall hides its port from the others, another daemon takes over after
three minutes without a report on a running operation, or after ten seconds if no daemon has begun a new one. An operation fails if no daemon has reported on it for 15 minutes by the machines' clocks, because
the control log may have been restored to an earlier state.

Each daemon also makes its *quorated* host the logs that were created at run time, as long as the node is a member of them. A node that
was removed or replaced deletes its replica.

After it starts, the daemon compares its configuration with the cluster once. If its node answers at a new _host_, and no longer at the one
that the cluster knows, the daemon writes the new address into the control log. For each other difference, it prints the command
or the edit that resolves it.

If it has the cluster's key, the daemon authenticates its callers, issues tickets, passes the mode and revocations to its node, and writes the log
_\_audit_. It accepts credentials only if the control log has confirmed its state in the last three seconds, but always admits holders of the key.
_/usr/share/doc/quorate/reference/api.md_ describes the rights that each route needs.

The daemons also keep the registry of services in the log _\_services_. Each daemon checks its share of the instances and forwards calls. If the
configuration says so, it also answers DNS queries and registers the services in a directory of files. See _/usr/share/doc/quorate/operations/services.md_.

When the daemon serves its page, it prints:

	quorate-controld: node 1 ready, page at http://127.0.0.1:7180/

# OPTIONS

*-c*, *--config* _FILE_
	The configuration. Default: _$QUORATE_CONFIG_, then _./quorate.ini_, then _/etc/quorate/quorate.ini_.

*-n*, *--node* _N_
	The daemon's node. Default: the first node of the configuration that has an address of this machine and no control daemon yet.

*--state* _DIRECTORY_
	The directory for snapshots and the lock. Default: the node's data directory with _-control_ appended to its name. You can delete the
	contents while the daemon is stopped. It then rebuilds its state from the cluster's logs.

*--certificate* _FILE_, *--key* _FILE_
	Serve only HTTPS (TLS 1.3), with this certificate and its private key, both in PEM. Default: those of _[tls]_. Without any, a daemon that has the cluster's key
	issues its own certificate, and serves HTTPS and HTTP on one port. The daemon reads the files again when they change. It
	warns once a day during the last 14 days of the certificate, or during the last quarter of its lifetime if that is shorter.

*--client-ca* _FILE_
	Let clients authenticate with certificates. _FILE_ has the certificates of their authorities in PEM, and optionally revocation lists. A change
	applies within two seconds, also to open connections. A certificate identifies the user or client that has its name as *--certificate*; see *quorate*(1).

*--name* _NAME_[,...]
	Host names, besides the machine's own, for the daemon's own certificate, and under which a browser may use the page to make changes. The daemon refuses changes under any other name,
	because another site could have pointed that name at the daemon's address.

*--behind-nat*
	Listen at all IPv4 addresses, on the port of _control_, so that a container's published port reaches the daemon. If _control_ or _family_ is of IPv6, listen at all IPv6 addresses too.

*--insecure*
	Accept credentials from other machines without TLS. Unless the mode is _required_, any client that reaches the port may then also change everything
	except identity. Without this option, other machines can make changes only over TLS with credentials, or through
	*ssh -L 7180:*_ADDRESS_*:7180* _NODE_ with the address that the daemon prints.

*--check*
	Check the configuration, print what the daemon would serve and where, and exit.

*-?*, *--help*
	Print a summary of the options.

*-V*, *--version*
	Print the version.

# CONFIGURATION

```
[control]
nodes = 1,2,3

[security]

[node 1]
control = 10.0.0.1:7180
```

_nodes_ lists the nodes that hold the control log. Without this key there is no control log, and the daemon only shows the cluster. _control_ is the
address of a node's daemon. The default is the node's _host_ with the port + 80. *quorate.ini*(5) describes all keys.

# HEALTH PROBES

*GET /livez* returns 200 while the daemon serves HTTP. *GET /readyz* returns 200 if all its checks pass, and 503 otherwise. The checks are _quorated_,
_picture_, _control log_, _logs hosted_, _services log_ and _health_; *?verbose=1* lists their results. _/usr/share/doc/quorate/reference/api.md_ explains each.

# SIGNALS

*SIGTERM*, *SIGINT*
	End streams, answer pending requests, write a snapshot, and exit with 0.

*SIGHUP*
	Read the files of *--certificate*, *--key* and *--client-ca* again, even if they seem unchanged. Keep the old contents if the new ones are
	unusable or outside their dates. Without *--certificate*, issue a new certificate.

# FILES

_RUN_DIR/control-N.sock_
	The same API on a Unix socket. Root and the daemon's user can connect. All local users can while a user of the cluster has a _uid_ and the mode is above _off_:

	curl --unix-socket RUN_DIR/control-1.sock http://localhost/v1/status

_cluster.key_
	The cluster's keys, beside the configuration or at _[security] key_. The daemon notices a new or changed file within a second. If the file
	disappears or is invalid, the daemon keeps its keys. Once it has read the file, it writes no core dump.

_DATA-control/state_, _state.old_
	The newest snapshot of the control state, and the previous one.

_DATA-control/services_, _services.old_
	The same for the registry of services.

_DATA-control/lock_
	Locked while the daemon runs, so that a node has only one daemon.

# SYSTEMD

```
systemctl enable --now quorated@1 quorate-controld@1
```

The daemon notifies systemd when it is ready, and feeds the watchdog. It exits if it runs out of memory, as on any other failure. That loses no state, and
systemd keeps restarting it, except after exit status 2. For data outside _/var/lib/quorate_, see *quorated*(8).

# ENVIRONMENT

*QUORATE_CONFIG*
	The configuration, unless *--config* is given.

*NOTIFY_SOCKET*, *WATCHDOG_USEC*
	Set by systemd, for notifications and the watchdog.

# EXIT STATUS

*0*
	The daemon stopped cleanly.

*1*
	The daemon failed. The message names the cause and the next step, and says if the cause may be temporary. The same command can succeed later.

*2*
	Wrong usage or configuration. A restart does not help.

# SEE ALSO

*quorated*(8), *quorate*(1), *quorate.ini*(5)
