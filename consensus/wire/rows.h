/*
 * Dense pages of STATUS, DESCRIPTION and RAFT. Neighbouring partitions are much alike, so each row
 * holds only the bytes in which it differs from the row before. Byte table: docs/formats/wire.md.
 */
#ifndef QR_WIRE_ROWS_H
#define QR_WIRE_ROWS_H

#include "consensus/wire/client.h"

/* Added to the first position of a DESCRIBE or of a STATUS, these ask for rows. */
#define WIRE_ROWS 0x10000000u
#define WIRE_REPLICA_ROWS 0xf0000000u
#define WIRE_ROW_BYTES_MAX 504

/* wire_next does not know these messages. */
#define WIRE_RAFT_ROWS 12
#define WIRE_DELAYS 53

/** What a core tells of one replica. */
struct wire_replica_row {
	struct wire_status_group status;
	struct wire_health_group health;
	bool knows_members;	/* MEMBERS would answer with QR_OK */
	bool has_consumers;	/* a consumer group has a cursor or a member here */
	qr_index members_index; /* of the entry with the configuration */
	/* These three mean nothing in a row from release 0.5.0. */
	uint64_t revision;     /* of the log's settings */
	uint32_t settings_sum; /* qr_settings_sum of those that commands have set */
	uint8_t machine; /* enum wire_machine_health, from the leader of a machine's commands */
};

/** How a node's latest test write has fared. */
enum wire_disk { WIRE_DISK_WORKS, WIRE_DISK_STALLS, WIRE_DISK_READ_ONLY, WIRE_DISK_FAILS };
/** These follow "the disk of node N", and name the next step. */
extern const char *const wire_disk_texts[];

/** Why a node's control daemon has not finished its read-back for a while. */
enum wire_read_back {
	WIRE_READ_BACK_DONE,
	WIRE_READ_BACK_LASTS,
	WIRE_READ_BACK_LACKS_LOGS, /* that only other nodes know */
	WIRE_READ_BACK_CONFLICTS,  /* the node and the control log contradict each other */
};

/** A node's link and its losses since the node's start. Only core 0 reports them. */
struct wire_link {
	uint32_t speed_mbps; /* of its card; 0: unknown */
	uint32_t overflows;  /* at full receive rings and socket buffers; stops at UINT32_MAX */
	uint32_t errors;     /* frames that its card received damaged or failed to send; likewise */
};

/** What a core tells of its delays, after a page of replicas. */
struct wire_delays {
	uint16_t election_ms; /* the longest election timeout of the page's replicas */
	bool is_slow;	      /* other nodes have recently been much faster */
	uint8_t disk;	      /* enum wire_disk */
	bool is_full;	      /* the disk has no room for further appends */
	bool lacks_logs;      /* the node may not know all logs yet */
	/* Release 0.5.0 sends none of the following, which are then 0. */
	uint8_t read_back;     /* enum wire_read_back */
	uint32_t sections_sum; /* of the names of the node's [log] sections; never 0 */
	uint64_t layout;       /* the version of the node's layout */
	struct wire_link link;
};

/** One page, while it is written or read. Set `writer` or `reader`, and zero the rest. */
struct wire_rows {
	struct qr_writer writer;
	struct qr_reader reader;
	uint8_t last[WIRE_ROW_BYTES_MAX];
};

/** True if `first` is a position plus `flags`, which are WIRE_ROWS or WIRE_REPLICA_ROWS. */
static inline bool wire_wants_rows(uint32_t first, uint32_t flags)
{
	return first - flags <= 2 * QR_PARTITIONS_MAX;
}

static inline struct wire_rows wire_rows_over(struct qr_span page)
{
	const void *data = page.size_bytes != 0 ? (const void *)page.data : "";

	return (struct wire_rows){.reader = qr_reader_over(data, page.size_bytes)};
}

static inline struct qr_span wire_rows_written(const struct wire_rows *rows)
{
	return (struct qr_span){rows->writer.start, qr_writer_size(&rows->writer)};
}

/** These return false, and write nothing, if the row does not fit. */
bool wire_put_replica_row(struct wire_rows *rows, const struct wire_replica_row *row);
bool wire_put_partition_row(struct wire_rows *rows, const struct wire_partition *row);
/** These return false at the end of the page, and at a malformed row. */
bool wire_next_replica_row(struct wire_rows *rows, struct wire_replica_row *ret_row);
bool wire_next_partition_row(struct wire_rows *rows, struct wire_partition *ret_row);
/** The bytes that the description's nodes leave for partitions in the smallest datagram. */
size_t wire_description_room(const struct wire_description *description);

void wire_put_delays(struct qr_writer *writer, const struct wire_delays *delays);
/** Gives zeros if the rest of the datagram does not begin with such a message. */
struct wire_delays wire_next_delays(struct qr_reader *rest);

/** Begin RAFT_ROWS in `writer`, which must not be used until wire_end_raft_rows. */
void wire_begin_raft_rows(const struct qr_writer *writer, struct wire_rows *ret_rows);
/** Returns false, and writes nothing, if the row does not fit. */
bool wire_put_raft_row(struct wire_rows *rows, qr_group group, const struct qr_message *message);
void wire_end_raft_rows(struct qr_writer *writer, const struct wire_rows *rows);
/**
 * Like wire_next, but RAFT_ROWS yields its RAFT messages, which borrow from `rows`.
 * @param rows  before the first call, zero its `reader`.
 */
QR_MUST_USE enum qr_error wire_next_unpacked(struct qr_reader *messages, struct wire_rows *rows,
					     struct wire_message *ret_message);

/* The codecs of STATUS and DESCRIBE use these functions for their rows. */
bool wire_rows_put(struct wire_rows *rows, const struct qr_writer *row);
/** Returns a reader of the next row, or a failed one. */
struct qr_reader wire_rows_next(struct wire_rows *rows);

#endif
