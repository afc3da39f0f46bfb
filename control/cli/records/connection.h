/*
 * The connection of `append` and `read` to one log, with the messages for its errors.
 */
#ifndef CTL_CLI_CONNECTION_H
#define CTL_CLI_CONNECTION_H

#include "control/cli/arguments.h"
#include "control/shared/base/units.h"

#include "consensus/base/error.h"
#include "dataplane/client/quorate.h"

struct ctl_connection {
	struct quorate_client *client;
	const char *log;
	uint64_t partition; /* the named or the only one; CTL_PARTITION_UNSET: several */
	uint32_t partition_count;
	uint64_t log_id; /* as quorate_consumer_log_id */
	uint32_t record_max_bytes;
	struct ctl_target target;
	qr_ns timeout;
	enum qr_error trouble; /* of an append or a read that the library retries */
	qr_ns trouble_since;
	enum qr_error told_trouble; /* the last one that was printed, */
	qr_ns told_at;		    /* and when */
};

/** Reads the value of --retry into a qr_ns. */
ctl_usage_reader ctl_connection_read_retry;
#define CTL_CONNECTION_RETRY_HELP "how long to outlast an outage; default 30"

/** Connect and find the log, if one is named, or print why not. Always call ctl_connection_fini. */
enum ctl_exit ctl_connection_init(struct ctl_connection *connection,
				  const struct ctl_arguments *arguments);
/** Close the client and its writers and consumers. That abandons unanswered records. */
void ctl_connection_fini(struct ctl_connection *connection);

static inline bool ctl_connection_is_whole(const struct ctl_connection *connection)
{
	return connection->partition == CTL_PARTITION_UNSET;
}

/** Whether the caller should repeat a call that returned this. */
static inline bool ctl_connection_is_passing(int error)
{
	return error == QUORATE_AGAIN || error == QUORATE_INTERRUPTED;
}

/** "300ms", "2.50s", "30s", "5m00s". */
struct ctl_text ctl_connection_timeout_text(const struct ctl_connection *connection);
/**
 * Print the error that the last call of the library returned, and the next step.
 * @param partition  the one that failed, or CTL_PARTITION_UNSET.
 */
void ctl_connection_complain(const struct ctl_connection *connection, uint64_t partition,
			     enum qr_error error);

#endif
