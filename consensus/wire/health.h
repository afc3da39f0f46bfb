/*
 * Whether a node and its replicas are what they should be, for the CLI and for monitoring. A
 * STATUS_REPLY with rows has the node's health, and each row that of one replica (rows.h).
 * Byte table: docs/formats/wire.md.
 */
#ifndef QR_WIRE_HEALTH_H
#define QR_WIRE_HEALTH_H

#include "consensus/base/codec.h"
#include "consensus/base/configuration.h"
#include "consensus/wire/network.h"

#define WIRE_HEALTH_PEERS (QR_MEMBERS_MAX - 1)
#define WIRE_LAG_UNKNOWN UINT64_MAX
#define WIRE_ARCHIVE_ALL INT64_MAX /* the mark that a closed log wants before its deletion */

enum wire_health_stage {
	WIRE_HEALTH_NORMAL,
	WIRE_HEALTH_FOUNDING, /* new: it waits until other founders have answered */
	WIRE_HEALTH_LOST,     /* it has lost its data, and does not count yet */
};

/** The tables that refuse clients when they are full. */
enum wire_table {
	WIRE_TABLE_CURSORS,
	WIRE_TABLE_LEASES,
	WIRE_TABLE_PARTS, /* Its use is at least 1% while a part holds readers back. */
	WIRE_TABLE_SESSIONS,
	WIRE_TABLE_OUTCOMES,
	WIRE_TABLE_EVICTED,
	WIRE_TABLES
};

/** What a leader knows of another member. */
struct wire_health_peer {
	qr_node node;
	bool follows;	     /* it answers, and has everything or comes nearer to it */
	bool lags_retention; /* it needs entries that retention wants to delete */
	uint64_t lag_bytes;  /* of log that it lacks, however many; or WIRE_LAG_UNKNOWN */
};

struct wire_health_group {
	qr_group group;
	uint8_t stage;	/* enum wire_health_stage */
	bool is_closed; /* for its deletion, so it serves no client */
	/*
	 * The nodes that have to answer before the stage ends. A replica that names itself waits
	 * for an operator: a leader for a transaction's verdict, any other after damage.
	 */
	qr_nodes waits_for;
	qr_nodes diverged; /* members whose log is known to differ from this one */
	union {
		qr_index differs_index; /* with `diverged`: the first entry known to differ */
		/* Without: the digest at a leader's commit index while the archive is on, or 0. */
		uint64_t commit_chain;
	};
	qr_offset differs_offset; /* the first record that is known to differ */
	/* why it keeps failing, as a qr_error; QR_AGAIN: no cleaner runs */
	uint8_t compaction_error;
	/*
	 * With that error: the record at which compaction stops, or UINT64_MAX. Without one: the
	 * end of a base that prevents offloading, or 0.
	 */
	qr_offset obstacle;
	qr_index archive_wanted;	   /* the mark for which a leader's trim waits; 0: none */
	qr_offset kept_offset;		   /* the log needs no entry whose records lie before it */
	uint64_t offloaded;		   /* the records from there on that this replica lacks */
	uint8_t used_percent[WIRE_TABLES]; /* 0 unless it leads */
	uint32_t peer_count;		   /* 0 unless it leads */
	struct wire_health_peer peers[WIRE_HEALTH_PEERS];
};

struct wire_health {
	uint64_t wall_ns;	 /* the node's clock, since 1970; 0: not known */
	int64_t clock_offset_ns; /* of that clock to the time that a quorum agrees on: + is ahead */
	bool clock_offset_known;
	bool deletion_paused;	   /* nothing is given up for its age, because clocks differ */
	uint64_t disk_total_bytes; /* of the file system of the data directory; 0: not known */
	uint64_t disk_free_bytes;
	uint64_t disk_full_in_s;       /* at the recent rate; 0: the disk is not filling */
	uint64_t certificate_expiry_s; /* of its daemon, since 1970; 0: no expiry is near */
	uint8_t mode;		       /* enum seal_mode */
	uint8_t key_count;	       /* of the cluster's keys that it has; 0: none */
	uint32_t key;		       /* the id of the one in use */
	uint32_t key_sum;	       /* seal_keyring_sum */
	uint64_t settled_ns; /* the agreed time without a leap of the last hour; 0: not known */
	bool uses_archive;   /* the archive is on, or a log has a local retention */
	qr_nodes upgraded;   /* always all nodes: otherwise daemons of 0.5.0 withhold features */
	uint8_t network;     /* enum wire_network, of the core that answers */
};

/** What follows the total and the position of the first group: for the codec of STATUS_REPLY. */
void wire_put_health(struct qr_writer *writer, const struct wire_health *health);
/** Marks the reader as failed where the bytes cannot be. */
void wire_get_health(struct qr_reader *reader, struct wire_health *ret_health);
/** One group, as a part of a row. */
void wire_put_health_row(struct qr_writer *writer, const struct wire_health_group *group);
void wire_get_health_row(struct qr_reader *reader, struct wire_health_group *ret_group);

#endif
