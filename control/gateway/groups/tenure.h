/*
 * A gateway's time as the holder of one home: it takes the fence, loads the groups, and writes
 * their changes.
 */
#ifndef CTL_KAFKA_GROUPS_TENURE_H
#define CTL_KAFKA_GROUPS_TENURE_H

#include "control/gateway/groups/lease.h"
#include "control/shared/kafka/journal/journal.h"

enum kafka_tenure_step {
	KAFKA_TENURE_NONE,
	KAFKA_TENURE_FINDING_END,
	KAFKA_TENURE_FINDING_BASE,
	KAFKA_TENURE_FENCING,
	KAFKA_TENURE_READING,
	KAFKA_TENURE_WRITING,
};

/** Set `lease`, and zero the other members. */
struct kafka_tenure {
	const struct kafka_lease *lease;
	struct kafka_buffer
		carried; /* images that the home lacks, with sizes; outlasts the tenure */
	enum kafka_tenure_step step;
	enum qr_error error; /* ends the tenure */
	qr_ns retry_ns;
	qr_ns until_ns;	  /* the end of the lease, as of the previous turn */
	qr_offset start;  /* of the partition */
	qr_offset unused; /* a durable checkpoint replaces the records before this offset */
	bool is_foreign;  /* another program has written the partition's last record */
	bool has_fence;
	bool has_lapsed; /* the lease has had a gap since the fence was last proved */
	struct dp_fetcher *fetcher;
	struct dp_producer *producer;
	struct kafka_journal journal;
};

/** Keep the groups of an absent home, so that a later tenure stores them. */
void kafka_tenure_carry(struct kafka_tenure *tenure);
/** Follow the lease, and set the home's state. Call this before any request of the turn. */
void kafka_tenure_turn(struct kafka_tenure *tenure);
/** Write what the turn has changed. */
void kafka_tenure_write(struct kafka_tenure *tenure);
/** Drop the home's groups, and whatever is not written yet. */
void kafka_tenure_end(struct kafka_tenure *tenure);

#endif
