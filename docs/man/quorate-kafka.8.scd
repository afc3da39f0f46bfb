quorate-kafka(8)

# NAME

quorate-kafka - serve Quorate's logs to Kafka's clients

# SYNOPSIS

*quorate-kafka* [*--config* _FILE_] [*--node* _N_] [*--loops* _N_] [*--auto-create*] [*--certificate* _FILE_ *--key* _FILE_]

# DESCRIPTION

One *quorate-kafka* runs beside each node, with the same configuration, and listens at the address that _kafka_ names in the node's section. Kafka's clients see
each gateway as a broker, and each log as a topic. A gateway stores nothing, so the others continue for one that dies.

In a secured cluster, clients must authenticate with SASL or a certificate. The gateway then needs the cluster's key and the node's control daemon, so run it as the node's user.
In _/usr/share/doc/quorate/kafka_, _clients.md_ says what works and what differs from Kafka, and _security.md_ describes credentials and rights.

When it accepts connections, it prints:

	quorate-kafka: node 1 ready at 127.0.0.1:9092

# OPTIONS

*-c*, *--config* _FILE_
	The configuration. Default: _$QUORATE_CONFIG_, then _./quorate.ini_, then _/etc/quorate/quorate.ini_.

*-n*, *--node* _N_
	The node that it runs beside. Default: the only one whose section has _kafka_.

*--loops* _N_
	The number of threads that serve connections, from 1 to 16. Default: one for every two cores that the process may run on.

*--auto-create*
	Create a topic when a client asks for one that does not exist, and allows that. It gets the configuration's _default\_partitions_.

*--initial-rebalance-delay* _MS_
	How long an empty classic group waits for more members, as Kafka's _group.initial.rebalance.delay.ms_. Default: 3000.

*--offsets-retention* _TIME_
	Delete the offsets of a group that has had no members and no commits for this long. Give all gateways the same value. Default: 7d.

*--read-uncommitted* _MODE_
	With _kafka_, consumers with _read_uncommitted_ get the records of undecided transactions. With _strict_, they wait for the outcome. Give all gateways the
	same mode. Default: _kafka_.

*--transaction-max-timeout* _TIME_
	The longest _transaction.timeout.ms_ that a producer may ask for, up to 7d. Give all gateways the same value. Default: 1h.

*--certificate* _FILE_, *--key* _FILE_
	Offer TLS with this certificate and its private key, both in PEM. Default: those of _[tls]_, or else one that the gateway issues from the cluster's key.
	The gateway reads them again when they change, or at *SIGHUP*. It keeps the old ones if the
	new ones are unusable or outside their dates.

*--client-ca* _FILE_
	Let clients authenticate with certificates. _FILE_ has the certificates of their authorities in PEM, and optionally revocation lists. A change
	applies within two seconds, also to open connections. A certificate identifies the user or client that has its name as *--certificate*; see *quorate*(1).

*--ca* _FILE_
	When the daemons of this machine do not answer, the gateway asks those of the other machines by HTTPS. _FILE_ holds the authority of their certificates,
	if that is not the cluster's own.

*--insecure*
	Let other machines authenticate without TLS.

*--behind-nat*
	For a gateway in a container: listen at all IPv4 addresses, and at all IPv6 ones too if _kafka_ or _family_ is of IPv6. Clients on its own network, except routers, learn the address that they have
	connected to, or the host names in _kafka_, which several gateways need. All others learn _advertise_kafka_, or _kafka_. An IPv6 router is recognized only at the address that the routes name.

*-V*, *--version*
	Print the version.

*-?*, *--help*
	Print a summary of the options.

# EXIT STATUS

0 after SIGTERM or SIGINT, and up to three seconds in which its clients move; 1 after a failure that may be temporary; 2 for wrong usage or a wrong configuration.

# SEE ALSO

*quorate*(1), *quorated*(8), *quorate-controld*(8), *quorate.ini*(5)
