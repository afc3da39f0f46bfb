/* A cleaner's pass over a partition's committed records, with Kafka's batches expanded. */
#ifndef CTL_COMPACTION_SCAN_H
#define CTL_COMPACTION_SCAN_H

#include "consensus/wire/base.h"
#include "dataplane/client/internal/protocol.h"

/**
 * `stored->record` is empty for a plain record. Returns false to end the pass before the record.
 */
typedef bool (*ctl_visit_fn)(void *context, const struct wire_survivor *stored,
			     const struct wire_record *record);

struct ctl_scan {
	/* The caller sets these. The rest begins as zeros. */
	ctl_visit_fn visit;
	void *context;
	qr_offset next;
	qr_offset end;

	uint64_t time_ns;	/* the append time of the last offset that was passed */
	uint64_t stored_bytes;	/* of the visited records, with the padding between entries */
	enum qr_error obstacle; /* why no base can hold the record at `next` */
	bool is_halted;
	struct dp_fetcher *consumer; /* NULL between passes */
	void *memory;		     /* of the consumer */
	uint8_t *scratch;	     /* for dp_kafka_expand */
};

/** Visit the records from `next` up to `end`, or up to an undecided transaction. */
void ctl_scan_begin(struct ctl_scan *scan, struct dp_client *client,
		    struct dp_fetcher_config config);
/** End the pass if it has a result. Errors: QR_AGAIN  it has none yet; those of a consumer. */
QR_MUST_USE enum qr_error ctl_scan_finish(struct ctl_scan *scan);
/** The least log space that the visited records take, if none of them came from a base. */
uint64_t ctl_scan_source_bytes(const struct ctl_scan *scan);
void ctl_scan_fini(struct ctl_scan *scan);

#endif
