/*
 * Connects `append` and `read` to their log, and words the errors of libquorate. Owns the client.
 */
#include "control/cli/records/channel.h"
#include "control/base/clock.h"
#include "control/base/heap.h"
#include "control/base/suggest.h"
#include "control/base/units.h"
#include "control/cli/api/credentials.h"
#include "control/cluster/access.h"

#include "dataplane/client/admin.h"
#include "dataplane/client/quorate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SECOND 1000000000ull
#define RECORD_MAX_BYTES (1u << 20)    /* without a configuration */
#define TIMEOUT 30000000000ull	       /* for an append or a read, retries included */
#define TROUBLE_PATIENCE 2000000000ull /* before an append reports what it waits for */

_Static_assert((int)QUORATE_OK == (int)QR_OK && (int)QUORATE_POISONED == (int)QR_POISONED,
	       "the library's errors are those of the project");

/* ---- messages ---- */

static const char *advice(const struct ctl_channel *channel, enum qr_error error)
{
	const char *outage = dp_admin_outage(channel->client, (int)error);

	if (outage != NULL)
		return outage;
	if (error == QR_NO_QUORUM || error == QR_TIMED_OUT || error == QR_NOT_LEADER)
		return "'quorate status' shows which nodes are unreachable";
	if (error == QR_BUSY)
		return "the cluster has more than it can write; try again later";
	if (error == QR_NO_SPACE)
		return "free space on the nodes' devices";
	if (error == QR_UNKNOWN_GROUP)
		return "the configuration here and that of the nodes differ: compare their logs";
	if (error == QR_DENIED)
		return quorate_reason();
	if (error == QR_TOO_LARGE)
		return "raise '[storage] record_max'";
	return "see the nodes' logs, and 'quorate status'";
}

struct ctl_text ctl_channel_timeout_text(const struct ctl_channel *channel)
{
	return channel->timeout % SECOND == 0 ? ctl_units_span(channel->timeout)
					      : ctl_units_duration(channel->timeout);
}

/* "log 'events', partition 2"; to free. */
static char *place_of(const struct ctl_channel *channel, uint64_t partition)
{
	char *place = ctl_heap_print("log '%s'", channel->log);

	if (partition != CTL_PARTITION_UNSET)
		ctl_heap_add(&place, ", partition %u", (uint32_t)partition);
	return place;
}

void ctl_channel_complain(const struct ctl_channel *channel, uint64_t partition,
			  enum qr_error error)
{
	char *subject;
	char *place;

	/* Here the library knows more: the cause, or which partition failed. */
	if (error == QR_UNSUPPORTED || error == QR_CONFIG || error == QR_NOT_FOUND ||
	    (partition == CTL_PARTITION_UNSET && error != QR_DENIED)) {
		ctl_complain("%s", quorate_reason());
		return;
	}
	subject = error == QR_DENIED ? ctl_credentials_subject(channel->target.cluster) : NULL;
	place = place_of(channel, partition);
	ctl_complain("%s: %s%s%s; %s", place, qr_error_text(error), subject != NULL ? " to " : "",
		     subject != NULL ? subject : "", advice(channel, error));
	free(place);
	free(subject);
}

/* An append retries until its timeout. A change of leader ends by itself; a full disk does not. */
static void on_trouble(void *context, int error)
{
	struct ctl_channel *channel = context;
	enum qr_error trouble = (enum qr_error)error;
	qr_ns now = ctl_clock_now();
	char *place;

	if (trouble != channel->trouble) {
		channel->trouble = trouble;
		channel->trouble_since = now;
		channel->trouble_told = false;
	}
	if (trouble == QR_OK || trouble == QR_BUSY || channel->trouble_told ||
	    (trouble != QR_NO_SPACE && now - channel->trouble_since < TROUBLE_PATIENCE))
		return;
	channel->trouble_told = true;
	place = place_of(channel, channel->partition);
	ctl_complain("%s: %s; trying again for %s", place, qr_error_text(trouble),
		     ctl_channel_timeout_text(channel).text);
	free(place);
}

static enum ctl_exit complain_of_log(const struct ctl_channel *channel,
				     const struct quorate_description *description)
{
	const char **names = ctl_heap_take(description->partition_count, sizeof(*names));
	const char *near;

	for (size_t i = 0; i < description->partition_count; i++)
		names[i] = description->partitions[i].log;
	near = ctl_suggest(channel->log, names, description->partition_count);
	if (near != NULL) {
		ctl_complain("no log '%s' in cluster '%s': did you mean '%s'?", channel->log,
			     channel->target.cluster, near);
	} else {
		ctl_complain("no log '%s' in cluster '%s': 'quorate log list' lists the logs",
			     channel->log, channel->target.cluster);
	}
	free(names);
	return CTL_EXIT_FAILED;
}

/* ---- opening ---- */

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

static enum ctl_exit connect_to(struct ctl_channel *channel, qr_ns timeout)
{
	struct quorate_options options = {
		.cluster = channel->target.cluster,
		.timeout_ms = (uint32_t)(timeout / 1000000u),
	};
	enum qr_error error;
	char *endpoints;

	channel->timeout = timeout;
	if (ctl_target_check_way(&channel->target, true) != CTL_EXIT_OK)
		return CTL_EXIT_FAILED;
	endpoints = endpoints_of(&channel->target);
	options.endpoints = endpoints;
	error = (enum qr_error)ctl_access_connect(&options, &channel->client);
	if (error == QR_OK)
		dp_admin_watch(channel->client, on_trouble, channel);
	if (error == QR_FOREIGN) {
		ctl_complain("the nodes at %s belong to another cluster than '%s': give its name "
			     "with --cluster, or as 'name' in the configuration's [cluster]",
			     endpoints, channel->target.cluster);
	} else if (error == QR_DENIED || error == QR_CONFIG) {
		ctl_complain("%s", quorate_reason());
	} else if (error == QR_VERSION) {
		ctl_complain("the nodes at %s speak another version of the protocol: use the "
			     "'quorate' of their release",
			     endpoints);
	} else if (error == QR_TIMED_OUT && dp_admin_reason_has_cause((int)error)) {
		ctl_complain("cannot connect to cluster '%s': %s", channel->target.cluster,
			     quorate_reason());
	} else if (error == QR_TIMED_OUT || error == QR_NO_QUORUM) {
		if (ctl_target_check_way(&channel->target, false) == CTL_EXIT_OK) {
			ctl_complain("no node of cluster '%s' answers at %s: check that quorated "
				     "runs there, and the cluster's name",
				     channel->target.cluster, endpoints);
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

static enum ctl_exit find_partitions(struct ctl_channel *channel)
{
	struct quorate_description description;
	enum qr_error error = (enum qr_error)quorate_describe(channel->client, &description);
	bool found = channel->partition == CTL_PARTITION_UNSET;
	uint64_t unused;

	/* A minority may have missed the log. A lookup by name waits until enough nodes answer. */
	if (error == QR_OK && !lists(&description, channel->log)) {
		int verdict = quorate_tail(channel->client, channel->log, 0, &unused, &unused);

		if (verdict == QUORATE_NO_QUORUM || verdict == QUORATE_TIMED_OUT) {
			ctl_complain("%s", quorate_reason());
			return CTL_EXIT_FAILED;
		}
		error = (enum qr_error)quorate_describe(channel->client, &description);
	}
	if (error != QR_OK) {
		ctl_complain("cluster '%s' does not say which logs it has: %s; %s",
			     channel->target.cluster, qr_error_text(error), advice(channel, error));
		return CTL_EXIT_FAILED;
	}
	for (size_t i = 0; i < description.partition_count; i++) {
		const struct quorate_partition *partition = &description.partitions[i];

		if (strcmp(partition->log, channel->log) != 0)
			continue;
		if (partition->partition >= channel->partition_count)
			channel->partition_count = partition->partition + 1;
		if (partition->partition == 0)
			channel->log_id = partition->group;
		found |= channel->partition == partition->partition;
	}
	if (channel->partition_count == 0)
		return complain_of_log(channel, &description);
	if (!found) {
		ctl_complain("log '%s' has no partition %llu: use --partition 0 to %u",
			     channel->log, (unsigned long long)channel->partition,
			     channel->partition_count - 1);
		return CTL_EXIT_FAILED;
	}
	if (channel->partition_count == 1)
		channel->partition = 0;
	return CTL_EXIT_OK;
}

enum ctl_exit ctl_channel_init(struct ctl_channel *channel, const struct ctl_arguments *arguments)
{
	enum ctl_exit result;

	*channel = (struct ctl_channel){.log = arguments->log.log,
					.partition = arguments->log.partition};
	result = ctl_options_target(arguments->options, &channel->target);
	channel->record_max_bytes = channel->target.config != NULL
					    ? channel->target.config->record_max_bytes
					    : RECORD_MAX_BYTES;
	if (result == CTL_EXIT_OK)
		result = connect_to(channel, ctl_options_timeout(arguments->options, TIMEOUT));
	if (result == CTL_EXIT_OK)
		result = find_partitions(channel);
	return result;
}

void ctl_channel_fini(struct ctl_channel *channel)
{
	quorate_close(channel->client);
	ctl_target_fini(&channel->target);
}
