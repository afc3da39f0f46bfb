/*
 * The named settings of writers and consumers, parsed. quorate_records.h says what they mean.
 * Allocates nothing; any thread.
 */
#ifndef DP_CLIENT_RECORDS_SETTINGS_H
#define DP_CLIENT_RECORDS_SETTINGS_H

#include "consensus/wire/groups.h"
#include "dataplane/client/internal/batches.h"
#include "dataplane/client/internal/credentials.h"
#include "dataplane/client/state_machine/instance.h"

struct dp_writer_settings {
	bool keeps_all; /* results */
	uint64_t buffer_bytes;
	uint64_t pending_records;
	uint64_t record_max_bytes;
	uint64_t window_chunks;
	uint64_t window_bytes;
	uint64_t epoch; /* of the fence that the writer holds from the start; 0: none */
};

enum dp_start { DP_START_FIRST, DP_START_END, DP_START_OFFSET, DP_START_SINCE, DP_START_LAST };

struct dp_consumer_settings {
	enum dp_start start;
	uint64_t start_value; /* the offset, the time or the count */
	uint64_t until;	      /* UINT64_MAX: none */
	uint64_t log_id;      /* 0: any */
	bool follows;
	bool by_time;
	bool skips_deleted;
	bool uncommitted;
	uint64_t buffer_bytes;
	uint64_t record_max_bytes;

	char group[QR_NAME_MAX + 1]; /* empty: none */
	uint64_t lease_ms;
	uint64_t commit_interval_ms;
	bool commits_explicitly;
	bool wants_notices;

	bool has_partitions; /* else all */
	bool has_offsets;
	bool is_chosen[DP_LOG_PARTITIONS_MAX];
	bool has_offset[DP_LOG_PARTITIONS_MAX];
	uint64_t offsets[DP_LOG_PARTITIONS_MAX];
};

struct dp_transactor_settings {
	uint64_t timeout_ms;
	uint64_t record_max_bytes;
	char name[QR_NAME_MAX + 1]; /* empty: none */
	char name_log[QR_NAME_MAX + 1];
};

/**
 * @param list  name, value, ..., NULL; or NULL. Read until return.
 * Errors: QR_CONFIG, with a reason of printable ASCII; the settings are then undefined.
 */
QR_MUST_USE enum qr_error dp_writer_settings_parse(const char *const *list,
						   struct dp_writer_settings *ret_settings,
						   struct dp_reason *ret_reason);
/** As dp_writer_settings_parse. */
QR_MUST_USE enum qr_error dp_consumer_settings_parse(const char *const *list,
						     struct dp_consumer_settings *ret_settings,
						     struct dp_reason *ret_reason);

/** As dp_writer_settings_parse. */
QR_MUST_USE enum qr_error dp_transactor_settings_parse(const char *const *list,
						       struct dp_transactor_settings *ret_settings,
						       struct dp_reason *ret_reason);

/** As dp_writer_settings_parse. Sets the lease and the name, and zeroes the other fields. */
QR_MUST_USE enum qr_error dp_election_settings_parse(const char *const *list,
						     struct dp_candidate_config *ret_config,
						     struct dp_reason *ret_reason);

struct dp_machine_settings {
	struct dp_instance_config instance; /* only what a user may set */
	bool keeps_initial;
	bool is_caller;
	bool is_of_instance; /* the list has another setting than `caller` */
};

/** As dp_election_settings_parse, for the fields that a state machine's settings name. */
QR_MUST_USE enum qr_error dp_machine_settings_parse(const char *const *list,
						    struct dp_machine_settings *ret_settings,
						    struct dp_reason *ret_reason);

/** Copy the name of a consumer group. Errors: QR_CONFIG, with a reason. */
QR_MUST_USE enum qr_error dp_settings_group(const char *name, char ret_name[QR_NAME_MAX + 1],
					    struct dp_reason *ret_reason);

#define DP_SHOWN_BYTES 72

/** A user's text for a message: printable ASCII, shortened. @return ret_shown. */
const char *dp_settings_show(const char *text, char ret_shown[DP_SHOWN_BYTES]);

#endif
