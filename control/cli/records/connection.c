/*
 * Connects `append` and `read` to their log, and words the errors of libquorate. Owns the client.
 */
#include "control/cli/records/connection.h"
#include "control/cli/api/credentials.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/base/suggest.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/access.h"

#include "dataplane/client/internal/client.h"
#include "dataplane/client/quorate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RECORD_MAX_BYTES (1u << 20) /* without a configuration */
#define TIMEOUT 30000000000ull	    /* for an append or a read, retries included */
#define FOREVER                                                                                    \
	((qr_ns)UINT32_MAX / 1000 * QR_SECOND) /* 49 days: the most that the library takes */
#define TROUBLE_PATIENCE 2000000000ull	       /* before a command reports what it waits for */
#define TROUBLE_QUIET 10000000000ull	       /* before it reports the same trouble again */

_Static_assert((int)QUORATE_OK == (int)QR_OK && (int)QUORATE_POISONED == (int)QR_POISONED,
	       "the library's errors are those of the project");

/* ---- messages ---- */

static const char *advice(const struct ctl_connection *connection, enum qr_error error)
{
	const char *outage = dp_admin_outage(connection->client, (int)error);

	if (outage != NULL)
		return outage;
	if (error == QR_NO_QUORUM || error == QR_TIMED_OUT || error == QR_NOT_LEADER)
		return "'quorate status' shows which nodes are unreachable or have diverged";
	if (error == QR_BUSY) {
		return "the cluster has more than it can write, or cannot read its archive: see "
		       "'quorate status'";
	}
	if (error == QR_NO_SPACE)
		return "free space on the nodes' devices";
	if (error == QR_UNKNOWN_GROUP)
		return "the log was deleted, or is missing from the nodes' configuration";
	if (error == QR_DENIED)
		return quorate_reason();
	if (error == QR_FENCED)
		return "'append --fence' takes it over, and 'append --lift-fence' lifts it";
	if (error == QR_LOCKED)
		return "'quorate transaction list' shows it, and --uncommitted reads past it";
	if (error == QR_TOO_LARGE)
		return "raise the log's record_max";
	return "see the nodes' logs, and 'quorate status'";
}

struct ctl_text ctl_connection_timeout_text(const struct ctl_connection *connection)
{
	return connection->timeout % QR_SECOND == 0 ? ctl_units_span(connection->timeout)
						    : ctl_units_duration(connection->timeout);
}

/* "log 'events', partition 2"; to free. */
static char *place_of(const struct ctl_connection *connection, uint64_t partition)
{
	char *place = ctl_heap_print("log '%s'", connection->log);

	if (partition != CTL_PARTITION_UNSET)
		ctl_heap_add(&place, ", partition %u", (uint32_t)partition);
	return place;
}

void ctl_connection_complain(const struct ctl_connection *connection, uint64_t partition,
			     enum qr_error error)
{
	char *subject;
	char *place;

	/* Here the library knows more: the cause, or which partition failed. */
	if (error == QR_UNSUPPORTED || error == QR_CONFIG || error == QR_NOT_FOUND ||
	    (partition == CTL_PARTITION_UNSET && error != QR_DENIED && error != QR_LOCKED)) {
		ctl_complain("%s", quorate_reason());
		return;
	}
	subject = error == QR_DENIED ? ctl_credentials_subject(connection->target.cluster) : NULL;
	place = place_of(connection, partition);
	ctl_complain("%s: %s%s%s; %s", place,
		     error == QR_LOCKED ? quorate_strerror((int)error) : qr_error_text(error),
		     subject != NULL ? " to " : "", subject != NULL ? subject : "",
		     advice(connection, error));
	free(place);
	free(subject);
}

/* The library keeps retrying. A change of leader ends by itself; a full disk does not. */
static void on_trouble(void *context, int error)
{
	struct ctl_connection *connection = context;
	enum qr_error trouble = (enum qr_error)error;
	qr_ns now = ctl_clock_now();
	char *place;

	if (trouble != connection->trouble) {
		connection->trouble = trouble;
		connection->trouble_since = now;
	}
	if (trouble == QR_OK || trouble == QR_BUSY || trouble == QR_LOCKED ||
	    (trouble == connection->told_trouble &&
	     connection->trouble_since < connection->told_at + TROUBLE_QUIET) ||
	    (trouble != QR_NO_SPACE && now - connection->trouble_since < TROUBLE_PATIENCE))
		return;
	connection->told_trouble = trouble;
	connection->told_at = now;
	place = place_of(connection, connection->partition);
	if (connection->timeout == FOREVER) {
		ctl_complain("%s: %s; trying again", place, qr_error_text(trouble));
	} else {
		ctl_complain("%s: %s; trying again for %s", place, qr_error_text(trouble),
			     ctl_connection_timeout_text(connection).text);
	}
	free(place);
}

static enum ctl_exit complain_of_log(const struct ctl_connection *connection,
				     const struct quorate_description *description)
{
	const char **names = ctl_heap_take(description->partition_count, sizeof(*names));
	const char *near;

	for (size_t i = 0; i < description->partition_count; i++)
		names[i] = description->partitions[i].log;
	near = ctl_suggest(connection->log, names, description->partition_count);
	if (near != NULL) {
		ctl_complain("no log '%s' in cluster '%s': did you mean '%s'?", connection->log,
			     connection->target.cluster, near);
	} else {
		ctl_complain("no log '%s' in cluster '%s': 'quorate log list' lists the logs",
			     connection->log, connection->target.cluster);
	}
	free(names);
	return CTL_EXIT_FAILED;
}

/* ---- opening ---- */

void ctl_connection_read_retry(void *field, char *text, struct argp_state *state)
{
	if (strcmp(text, "forever") == 0) {
		*(qr_ns *)field = FOREVER;
	} else {
		ctl_options_time(field, text, state);
	}
}

/* The client gets host names as they are, so that it can resolve them again. */
static char *endpoints_of(const struct ctl_target *target)
{
	char *list = ctl_heap_print("%s", target->has_names ? target->endpoints : "");

	for (uint32_t i = 0; !target->has_names && i < target->node_count; i++) {
		struct ctl_address_text address =
			ctl_units_address(target->nodes[i].ip, target->nodes[i].port);

		ctl_heap_add(&list, "%s%s", i > 0 ? "," : "", address.text);
	}
	return list;
}

static enum ctl_exit connect_to(struct ctl_connection *connection, qr_ns timeout)
{
	struct quorate_options options = {
		.cluster = connection->target.cluster,
		.timeout_ms = (uint32_t)(timeout / 1000000u),
	};
	enum qr_error error;
	char *endpoints;

	connection->timeout = timeout;
	if (ctl_target_check_way(&connection->target, true) != CTL_EXIT_OK)
		return CTL_EXIT_FAILED;
	endpoints = endpoints_of(&connection->target);
	options.endpoints = endpoints;
	error = (enum qr_error)ctl_access_connect(&options, &connection->client);
	if (error == QR_OK)
		dp_admin_watch(connection->client, on_trouble, connection);
	if (error == QR_FOREIGN) {
		ctl_complain("the nodes at %s belong to another cluster than '%s': give its name "
			     "with --cluster, or as 'name' in the configuration's [cluster]",
			     endpoints, connection->target.cluster);
	} else if (error == QR_DENIED || error == QR_CONFIG) {
		ctl_complain("%s", quorate_reason());
	} else if (error == QR_VERSION) {
		ctl_complain("the nodes at %s speak another version of the protocol: use the "
			     "'quorate' of their release",
			     endpoints);
	} else if (error == QR_TIMED_OUT && dp_admin_cause() != DP_CAUSE_UNKNOWN) {
		ctl_complain("cannot connect to cluster '%s': %s", connection->target.cluster,
			     quorate_reason());
	} else if (error == QR_TIMED_OUT || error == QR_NO_QUORUM) {
		if (ctl_target_check_way(&connection->target, false) == CTL_EXIT_OK) {
			ctl_complain("no node of cluster '%s' answers at %s: check that quorated "
				     "runs there, and the cluster's name",
				     connection->target.cluster, endpoints);
		}
	} else if (error != QR_OK) {
		ctl_complain("cannot start a client for %s: %s", endpoints, qr_error_text(error));
	}
	free(endpoints);
	return error == QR_OK ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static bool lists(const struct quorate_description *description, const char *log)
{
	for (size_t i = 0; i < description->partition_count; i++) {
		if (strcmp(description->partitions[i].log, log) == 0)
			return true;
	}
	return false;
}

static enum ctl_exit find_partitions(struct ctl_connection *connection)
{
	struct quorate_description description;
	enum qr_error error = (enum qr_error)quorate_describe(connection->client, &description);
	bool found = connection->partition == CTL_PARTITION_UNSET;
	uint64_t unused;

	/* A minority may have missed the log. A lookup by name waits until enough nodes answer. */
	if (error == QR_OK && !lists(&description, connection->log)) {
		int verdict =
			quorate_tail(connection->client, connection->log, 0, &unused, &unused);

		if (verdict == QUORATE_NO_QUORUM || verdict == QUORATE_TIMED_OUT) {
			ctl_complain("%s", quorate_reason());
			return CTL_EXIT_FAILED;
		}
		if (verdict == QUORATE_DENIED) {
			ctl_connection_complain(connection, CTL_PARTITION_UNSET, QR_DENIED);
			return CTL_EXIT_FAILED;
		}
		error = (enum qr_error)quorate_describe(connection->client, &description);
	}
	if (error != QR_OK) {
		ctl_complain("cluster '%s' does not say which logs it has: %s; %s",
			     connection->target.cluster, qr_error_text(error),
			     advice(connection, error));
		return CTL_EXIT_FAILED;
	}
	for (size_t i = 0; i < description.partition_count; i++) {
		const struct quorate_partition *partition = &description.partitions[i];

		if (strcmp(partition->log, connection->log) != 0)
			continue;
		if (partition->partition >= connection->partition_count)
			connection->partition_count = partition->partition + 1;
		if (partition->partition == 0)
			connection->log_id = partition->group;
		found |= connection->partition == partition->partition;
	}
	if (connection->partition_count == 0)
		return complain_of_log(connection, &description);
	if (!found) {
		ctl_complain("log '%s' has no partition %llu: use --partition 0 to %u",
			     connection->log, (unsigned long long)connection->partition,
			     connection->partition_count - 1);
		return CTL_EXIT_FAILED;
	}
	if (connection->partition_count == 1)
		connection->partition = 0;
	return CTL_EXIT_OK;
}

enum ctl_exit ctl_connection_init(struct ctl_connection *connection,
				  const struct ctl_arguments *arguments)
{
	enum ctl_exit result;

	*connection = (struct ctl_connection){.log = arguments->log.log,
					      .partition = arguments->log.partition};
	result = ctl_options_target(arguments->options, &connection->target);
	/* A ticket may have to list aliases one by one, and has room for few. */
	if (connection->log != NULL && seal_is_alias(seal_text(connection->log)))
		(void)ctl_access_set("logs", connection->log);
	connection->record_max_bytes = connection->target.config != NULL
					       ? connection->target.config->record_max_bytes
					       : RECORD_MAX_BYTES;
	if (result == CTL_EXIT_OK) {
		result = connect_to(connection,
				    arguments->retry != 0
					    ? arguments->retry
					    : ctl_options_timeout(arguments->options, TIMEOUT));
	}
	if (result == CTL_EXIT_OK && connection->log != NULL)
		result = find_partitions(connection);
	return result;
}

void ctl_connection_fini(struct ctl_connection *connection)
{
	quorate_close(connection->client);
	ctl_target_fini(&connection->target);
}
