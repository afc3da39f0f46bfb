/*
 * The structs and error numbers of release 0.1.0, on x86-64. Programs have them compiled in. The
 * unit test checks today's quorate.h against this list, and library_growth.py the released one.
 */
#ifndef TESTS_SYSTEM_LIBRARY_FROZEN_H
#define TESTS_SYSTEM_LIBRARY_FROZEN_H

#ifndef QUORATE_H /* unless the program has chosen its release */
#include "dataplane/client/quorate.h"
#endif

#define SIZE(type, bytes) _Static_assert(sizeof(struct type) == (bytes), #type " is frozen")
#define AT(type, member, offset, bytes)                                                            \
	_Static_assert(offsetof(struct type, member) == (offset) &&                                \
			       sizeof(__typeof__(((struct type *)0)->member)) == (bytes),          \
		       #member " is frozen")
#define NUMBER(name, number) _Static_assert(QUORATE_##name == (number), #name " is frozen")

/* NOLINTBEGIN(bugprone-sizeof-expression): some members are pointers */
SIZE(quorate_options, 40);
AT(quorate_options, endpoints, 0, 8);
AT(quorate_options, cluster, 8, 8);
AT(quorate_options, ticket, 16, 8);
AT(quorate_options, ticket_bytes, 24, 8);
AT(quorate_options, datagram_bytes, 32, 4);
AT(quorate_options, timeout_ms, 36, 4);

SIZE(quorate_partition, 88);
AT(quorate_partition, log, 0, 64);
AT(quorate_partition, partition, 64, 4);
AT(quorate_partition, group, 68, 4);
AT(quorate_partition, replicas, 72, 8);
AT(quorate_partition, leader, 80, 1);
AT(quorate_partition, durable, 81, 1);

SIZE(quorate_node, 8);
AT(quorate_node, node, 0, 1);
AT(quorate_node, cores, 1, 1);
AT(quorate_node, port, 2, 2);
AT(quorate_node, ipv4, 4, 4);

SIZE(quorate_description, 32);
AT(quorate_description, partitions, 0, 8);
AT(quorate_description, partition_count, 8, 8);
AT(quorate_description, nodes, 16, 8);
AT(quorate_description, node_count, 24, 8);

SIZE(quorate_producer_options, 32);
AT(quorate_producer_options, on_done, 0, 8);
AT(quorate_producer_options, user, 8, 8);
AT(quorate_producer_options, window_chunks, 16, 4);
AT(quorate_producer_options, window_bytes, 20, 4);
AT(quorate_producer_options, buffer_bytes, 24, 4);
AT(quorate_producer_options, record_max_bytes, 28, 4);

SIZE(quorate_batch, 32);
AT(quorate_batch, offset, 0, 8);
AT(quorate_batch, count, 8, 4);
AT(quorate_batch, opaque, 12, 1);
AT(quorate_batch, data, 16, 8);
AT(quorate_batch, size_bytes, 24, 8);

SIZE(quorate_reader_options, 48);
AT(quorate_reader_options, from, 0, 8);
AT(quorate_reader_options, until, 8, 8);
AT(quorate_reader_options, follow, 16, 1);
AT(quorate_reader_options, record_max_bytes, 20, 4);
AT(quorate_reader_options, read_bytes, 24, 4);
AT(quorate_reader_options, on_batch, 32, 8);
AT(quorate_reader_options, user, 40, 8);
/* NOLINTEND(bugprone-sizeof-expression) */

NUMBER(OK, 0);
NUMBER(BUSY, 1);
NUMBER(NOT_LEADER, 2);
NUMBER(NO_QUORUM, 3);
NUMBER(TIMED_OUT, 4);
NUMBER(AGAIN, 5);
NUMBER(MALFORMED, 6);
NUMBER(CHECKSUM, 7);
NUMBER(WRONG_VERSION, 8);
NUMBER(FOREIGN, 9);
NUMBER(UNKNOWN_GROUP, 10);
NUMBER(STALE, 11);
NUMBER(GAP, 12);
NUMBER(EXPIRED, 13);
NUMBER(DENIED, 14);
NUMBER(TOO_LARGE, 15);
NUMBER(OUT_OF_RANGE, 16);
NUMBER(CONFIG, 17);
NUMBER(LOCKED, 18);
NUMBER(NOT_FOUND, 19);
NUMBER(NO_DIRECT_IO, 20);
NUMBER(PORT_TAKEN, 21);
NUMBER(UNSUPPORTED, 22);
NUMBER(NO_SPACE, 23);
NUMBER(NO_MEMORY, 24);
NUMBER(IO, 25);
NUMBER(CORRUPT, 26);
NUMBER(POISONED, 27);

#undef SIZE
#undef AT
#undef NUMBER

#endif
