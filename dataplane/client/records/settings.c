/*
 * Parses lists of settings. A name may occur once, and a refusal says what the setting takes.
 */
#include "dataplane/client/records/settings.h"

#include "consensus/base/log_settings.h"
#include "consensus/seal/alias.h"
#include "consensus/wire/client.h"
#include "consensus/wire/transactions.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define BUFFER_DEFAULT_BYTES (32u << 20)
#define BUFFER_MIN_BYTES (64u << 10)
#define BUFFER_MAX_BYTES (1ull << 40)
#define RECORD_MAX_BYTES (1u << 28)
#define PENDING_MAX (1u << 28)
#define OFFSET_MAX ((uint64_t)INT64_MAX)

/** One pair of the list. */
struct pair {
	const char *name;
	const char *value;
	struct dp_reason *reason;
};

typedef enum qr_error (*take_fn)(const struct pair *pair, void *settings);

const char *dp_settings_show(const char *text, char ret_shown[DP_SHOWN_BYTES])
{
	size_t length = strnlen(text, DP_SHOWN_BYTES - sizeof("..."));

	for (size_t i = 0; i < length; i++)
		ret_shown[i] = (char)(text[i] >= ' ' && text[i] <= '~' ? text[i] : '?');
	ret_shown[length] = '\0';
	if (text[length] != '\0')
		memcpy(ret_shown + length, "...", sizeof("..."));
	return ret_shown;
}

static bool is(const struct pair *pair, const char *name)
{
	return strcmp(pair->name, name) == 0;
}

static enum qr_error refuse(const struct pair *pair, const char *expected)
{
	char shown[DP_SHOWN_BYTES];

	return dp_reason_give(pair->reason, QR_CONFIG, "%s: expected %s, not '%s'", pair->name,
			      expected, dp_settings_show(pair->value, shown));
}

static enum qr_error refuse_name(const struct pair *pair, const char *known)
{
	char shown[DP_SHOWN_BYTES];

	return dp_reason_give(pair->reason, QR_CONFIG, "there is no setting '%s': use %s",
			      dp_settings_show(pair->name, shown), known);
}

/* ---- values ---- */

/** Read decimal digits at *at, and move past them. */
static bool scan(const char **at, uint64_t max, uint64_t *ret_number)
{
	const char *first = *at;
	uint64_t number = 0;

	for (; **at >= '0' && **at <= '9'; (*at)++) {
		if (__builtin_mul_overflow(number, 10u, &number) ||
		    __builtin_add_overflow(number, (uint64_t)(**at - '0'), &number) || number > max)
			return false;
	}
	*ret_number = number;
	return *at != first;
}

/** Move past `sign` if it stands at *at. */
static bool skip(const char **at, char sign)
{
	if (**at != sign)
		return false;
	(*at)++;
	return true;
}

static enum qr_error take_number(const struct pair *pair, uint64_t min, uint64_t max,
				 uint64_t *ret_number)
{
	const char *at = pair->value;
	char shown[DP_SHOWN_BYTES];

	if (scan(&at, max, ret_number) && *at == '\0' && *ret_number >= min)
		return QR_OK;
	return dp_reason_give(pair->reason, QR_CONFIG,
			      "%s: expected a number from %" PRIu64 " to %" PRIu64 ", not '%s'",
			      pair->name, min, max, dp_settings_show(pair->value, shown));
}

static enum qr_error take_switch(const struct pair *pair, const char *off, const char *on,
				 bool *ret_is_on)
{
	char shown[DP_SHOWN_BYTES];

	*ret_is_on = strcmp(pair->value, on) == 0;
	if (*ret_is_on || strcmp(pair->value, off) == 0)
		return QR_OK;
	return dp_reason_give(pair->reason, QR_CONFIG, "%s: expected %s or %s, not '%s'",
			      pair->name, off, on, dp_settings_show(pair->value, shown));
}

static enum qr_error take_list(const char *const *list, take_fn take, void *settings,
			       struct dp_reason *ret_reason)
{
	char shown[DP_SHOWN_BYTES];

	for (size_t i = 0; list != NULL && list[i] != NULL; i += 2) {
		const struct pair pair = {list[i], list[i + 1], ret_reason};
		enum qr_error error;

		if (pair.value == NULL) {
			return dp_reason_give(ret_reason, QR_CONFIG,
					      "the setting '%s' has no value: give name, value, "
					      "..., NULL",
					      dp_settings_show(pair.name, shown));
		}
		for (size_t earlier = 0; earlier < i; earlier += 2) {
			if (is(&pair, list[earlier])) {
				return dp_reason_give(ret_reason, QR_CONFIG,
						      "the setting '%s' occurs twice: give it once",
						      pair.name);
			}
		}
		error = take(&pair, settings);
		if (error != QR_OK)
			return error;
	}
	return QR_OK;
}

/** Whether the pair sets `name` to something. An empty value leaves the default. */
static bool sets(const struct pair *pair, const char *name, bool *is_known)
{
	*is_known |= is(pair, name);
	return is(pair, name) && pair->value[0] != '\0';
}

/* ---- writers ---- */

static enum qr_error take_for_writer(const struct pair *pair, void *context)
{
	struct dp_writer_settings *settings = context;
	bool is_known = false;

	if (sets(pair, "results", &is_known))
		return take_switch(pair, "errors", "all", &settings->keeps_all);
	if (sets(pair, "buffer_bytes", &is_known)) {
		return take_number(pair, BUFFER_MIN_BYTES, BUFFER_MAX_BYTES,
				   &settings->buffer_bytes);
	}
	if (sets(pair, "pending_records", &is_known))
		return take_number(pair, 1, PENDING_MAX, &settings->pending_records);
	if (sets(pair, "record_max_bytes", &is_known))
		return take_number(pair, 1, RECORD_MAX_BYTES, &settings->record_max_bytes);
	if (sets(pair, "window_chunks", &is_known))
		return take_number(pair, 1, WIRE_WINDOW_CHUNKS, &settings->window_chunks);
	if (sets(pair, "window_bytes", &is_known))
		return take_number(pair, 1, UINT32_MAX, &settings->window_bytes);
	if (is(pair, "epoch")) /* an empty value must not turn the protection off */
		return take_number(pair, 1, OFFSET_MAX, &settings->epoch);
	return is_known ? QR_OK
			: refuse_name(pair,
				      "results, buffer_bytes, pending_records, "
				      "record_max_bytes, window_chunks, window_bytes or epoch");
}

enum qr_error dp_writer_settings_parse(const char *const *list,
				       struct dp_writer_settings *ret_settings,
				       struct dp_reason *ret_reason)
{
	*ret_settings = (struct dp_writer_settings){
		.buffer_bytes = BUFFER_DEFAULT_BYTES,
		.pending_records = 1u << 18,
		.record_max_bytes = QR_RECORD_MAX_BYTES,
		.window_chunks = WIRE_WINDOW_CHUNKS,
	};
	return take_list(list, take_for_writer, ret_settings, ret_reason);
}

/* ---- consumers ---- */

static enum qr_error take_partitions(const struct pair *pair, struct dp_consumer_settings *settings)
{
	const char *expected = "numbers and ranges below 1024, such as 0,2,5-7";
	const char *at = pair->value;

	do {
		uint64_t first;
		uint64_t last;

		if (!scan(&at, DP_LOG_PARTITIONS_MAX - 1, &first))
			return refuse(pair, expected);
		last = first;
		if (skip(&at, '-') &&
		    (!scan(&at, DP_LOG_PARTITIONS_MAX - 1, &last) || last < first))
			return refuse(pair, expected);
		memset(&settings->is_chosen[first], true, last - first + 1);
	} while (skip(&at, ','));
	settings->has_partitions = true;
	return *at == '\0' ? QR_OK : refuse(pair, expected);
}

static enum qr_error take_offsets(const struct pair *pair, struct dp_consumer_settings *settings)
{
	const char *expected = "PARTITION:OFFSET once for each partition, such as 0:15,2:40";
	const char *at = pair->value;

	do {
		uint64_t partition;

		if (!scan(&at, DP_LOG_PARTITIONS_MAX - 1, &partition) ||
		    settings->has_offset[partition] || !skip(&at, ':') ||
		    !scan(&at, OFFSET_MAX, &settings->offsets[partition]))
			return refuse(pair, expected);
		settings->has_offset[partition] = true;
	} while (skip(&at, ','));
	settings->has_offsets = true;
	return *at == '\0' ? QR_OK : refuse(pair, expected);
}

struct consumer_parse {
	struct dp_consumer_settings *settings;
	const char *start_name; /* the setting that chose the start; NULL none */
};

static enum qr_error take_start(const struct pair *pair, struct consumer_parse *parse)
{
	struct dp_consumer_settings *settings = parse->settings;
	const char *at = pair->value;

	if (parse->start_name != NULL) {
		return dp_reason_give(pair->reason, QR_CONFIG,
				      "%s and %s both say where to start: set one of them",
				      parse->start_name, pair->name);
	}
	parse->start_name = pair->name;
	if (!is(pair, "from")) {
		settings->start = is(pair, "last") ? DP_START_LAST : DP_START_SINCE;
		return take_number(pair, 0, UINT64_MAX, &settings->start_value);
	}
	if (strcmp(pair->value, "start") == 0) {
		settings->start = DP_START_FIRST;
	} else if (strcmp(pair->value, "end") == 0) {
		settings->start = DP_START_END;
	} else if (scan(&at, OFFSET_MAX, &settings->start_value) && *at == '\0') {
		settings->start = DP_START_OFFSET;
	} else {
		return refuse(pair, "start, end or an offset");
	}
	return QR_OK;
}

enum qr_error dp_settings_group(const char *name, char ret_name[QR_NAME_MAX + 1],
				struct dp_reason *ret_reason)
{
	const struct pair pair = {"group", name != NULL ? name : "", ret_reason};
	const struct qr_span span = {(const uint8_t *)pair.value, strlen(pair.value)};

	if (!qr_name_is_valid(span))
		return refuse(&pair, "1 to 63 letters, digits, '.', '_' and '-', not '.' first");
	memcpy(ret_name, pair.value, span.size_bytes + 1);
	return QR_OK;
}

static enum qr_error take_for_consumer(const struct pair *pair, void *context)
{
	struct consumer_parse *parse = context;
	struct dp_consumer_settings *settings = parse->settings;
	bool is_known = false;

	if (sets(pair, "partitions", &is_known))
		return take_partitions(pair, settings);
	if (sets(pair, "offsets", &is_known))
		return take_offsets(pair, settings);
	if (sets(pair, "from", &is_known) || sets(pair, "since_ns", &is_known) ||
	    sets(pair, "last", &is_known))
		return take_start(pair, parse);
	if (sets(pair, "log_id", &is_known))
		return take_number(pair, 0, UINT64_MAX, &settings->log_id);
	if (sets(pair, "until", &is_known))
		return take_number(pair, 0, OFFSET_MAX, &settings->until);
	if (sets(pair, "follow", &is_known))
		return take_switch(pair, "no", "yes", &settings->follows);
	if (sets(pair, "order", &is_known))
		return take_switch(pair, "partition", "time", &settings->by_time);
	if (sets(pair, "deleted", &is_known))
		return take_switch(pair, "fail", "skip", &settings->skips_deleted);
	if (sets(pair, "buffer_bytes", &is_known)) {
		return take_number(pair, BUFFER_MIN_BYTES, BUFFER_MAX_BYTES,
				   &settings->buffer_bytes);
	}
	if (sets(pair, "record_max_bytes", &is_known))
		return take_number(pair, 1, RECORD_MAX_BYTES, &settings->record_max_bytes);
	if (sets(pair, "group", &is_known))
		return dp_settings_group(pair->value, settings->group, pair->reason);
	if (sets(pair, "lease_ms", &is_known))
		return take_number(pair, WIRE_LEASE_MIN_MS, WIRE_LEASE_MAX_MS, &settings->lease_ms);
	if (sets(pair, "commit_interval_ms", &is_known))
		return take_number(pair, 0, UINT32_MAX, &settings->commit_interval_ms);
	if (sets(pair, "commit", &is_known))
		return take_switch(pair, "auto", "explicit", &settings->commits_explicitly);
	if (sets(pair, "isolation", &is_known))
		return take_switch(pair, "committed", "uncommitted", &settings->uncommitted);
	if (sets(pair, "notices", &is_known))
		return take_switch(pair, "no", "yes", &settings->wants_notices);
	return is_known ? QR_OK
			: refuse_name(pair,
				      "partitions, from, since_ns, last, offsets, log_id, "
				      "until, follow, order, deleted, isolation, buffer_bytes, "
				      "record_max_bytes, group, lease_ms, commit, "
				      "commit_interval_ms or notices");
}

static enum qr_error check_together(const struct dp_consumer_settings *settings,
				    struct dp_reason *ret_reason)
{
	if (settings->group[0] != '\0' &&
	    (settings->has_partitions || settings->has_offsets || settings->until != UINT64_MAX ||
	     settings->by_time || settings->start == DP_START_OFFSET ||
	     settings->start == DP_START_LAST)) {
		return dp_reason_give(
			ret_reason, QR_CONFIG,
			"a group chooses its partitions and offsets: leave out "
			"partitions, offsets, last, until, order and an offset in from");
	}
	if (settings->follows && settings->by_time) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "order=time would wait for every idle partition: leave out "
				      "follow or order");
	}
	if (settings->has_offsets && settings->start == DP_START_LAST) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "last and offsets both say where to start: set one of them");
	}
	for (uint32_t p = 0; settings->has_partitions && p < DP_LOG_PARTITIONS_MAX; p++) {
		if (settings->has_offset[p] && !settings->is_chosen[p]) {
			return dp_reason_give(ret_reason, QR_CONFIG,
					      "offsets names partition %u, which partitions leaves "
					      "out: name it in both or in neither",
					      p);
		}
	}
	return QR_OK;
}

enum qr_error dp_consumer_settings_parse(const char *const *list,
					 struct dp_consumer_settings *ret_settings,
					 struct dp_reason *ret_reason)
{
	struct consumer_parse parse = {.settings = ret_settings};
	enum qr_error error;

	memset(ret_settings, 0, sizeof(*ret_settings));
	ret_settings->until = UINT64_MAX;
	ret_settings->lease_ms = 10000;
	ret_settings->commit_interval_ms = 1000;
	ret_settings->buffer_bytes = BUFFER_DEFAULT_BYTES;
	ret_settings->record_max_bytes = QR_RECORD_MAX_BYTES;
	error = take_list(list, take_for_consumer, &parse, ret_reason);
	return error == QR_OK ? check_together(ret_settings, ret_reason) : error;
}

/* ---- transactors ---- */

static enum qr_error take_name(const struct pair *pair, size_t max, char *ret_name)
{
	size_t length = strnlen(pair->value, QR_NAME_MAX + 1);

	if (length > max ||
	    !qr_name_is_valid((struct qr_span){(const uint8_t *)pair->value, length}))
		return refuse(pair, "up to 62 letters, digits, '.', '_' and '-'");
	memcpy(ret_name, pair->value, length + 1);
	return QR_OK;
}

static enum qr_error take_for_transactor(const struct pair *pair, void *context)
{
	struct dp_transactor_settings *settings = context;
	bool is_known = false;

	if (sets(pair, "timeout_ms", &is_known))
		return take_number(pair, 1, WIRE_OPEN_MAX_MS, &settings->timeout_ms);
	if (sets(pair, "record_max_bytes", &is_known))
		return take_number(pair, 1, RECORD_MAX_BYTES, &settings->record_max_bytes);
	if (sets(pair, "name", &is_known))
		return take_name(pair, QR_NAME_MAX - 1, settings->name);
	if (sets(pair, "name_log", &is_known)) {
		struct pair stored = *pair;

		stored.value = SEAL_LOG_NAME(pair->value);
		return take_name(&stored, QR_NAME_MAX, settings->name_log);
	}
	return is_known ? QR_OK
			: refuse_name(pair, "timeout_ms, name, name_log or record_max_bytes");
}

enum qr_error dp_transactor_settings_parse(const char *const *list,
					   struct dp_transactor_settings *ret_settings,
					   struct dp_reason *ret_reason)
{
	enum qr_error error;

	*ret_settings = (struct dp_transactor_settings){.timeout_ms = 10000,
							.record_max_bytes = QR_RECORD_MAX_BYTES};
	error = take_list(list, take_for_transactor, ret_settings, ret_reason);
	if (error != QR_OK ||
	    (ret_settings->name[0] == '\0') == (ret_settings->name_log[0] == '\0'))
		return error;
	return dp_reason_give(ret_reason, QR_CONFIG,
			      "a log keeps the transactor's name: set both name and name_log");
}

/* ---- elections ---- */

static bool is_candidate_name(const char *name)
{
	return wire_candidate_name_is_valid((struct qr_span){(const uint8_t *)name, strlen(name)});
}

static enum qr_error take_for_election(const struct pair *pair, void *context)
{
	struct dp_candidate_config *config = context;
	bool is_known = false;

	if (sets(pair, "lease_ms", &is_known)) {
		uint64_t lease_ms = 0;
		enum qr_error error = take_number(pair, WIRE_ELECTION_LEASE_MIN_MS,
						  WIRE_ELECTION_LEASE_MAX_MS, &lease_ms);

		config->lease_ms = (uint32_t)lease_ms;
		return error;
	}
	if (sets(pair, "name", &is_known)) {
		if (!is_candidate_name(pair->value))
			return refuse(pair, "up to 100 printable ASCII characters, without spaces");
		(void)snprintf(config->name, sizeof(config->name), "%s", pair->value);
	}
	return is_known ? QR_OK : refuse_name(pair, "name or lease_ms");
}

enum qr_error dp_election_settings_parse(const char *const *list,
					 struct dp_candidate_config *ret_config,
					 struct dp_reason *ret_reason)
{
	char host[HOST_NAME_MAX + 1] = "";

	*ret_config = (struct dp_candidate_config){.lease_ms = 5000};
	(void)gethostname(host, HOST_NAME_MAX);
	(void)snprintf(ret_config->name, sizeof(ret_config->name), "%s:%d",
		       is_candidate_name(host) ? host : "unknown", (int)getpid());
	return take_list(list, take_for_election, ret_config, ret_reason);
}

/* ---- state machines ---- */

static enum qr_error take_versions(const struct pair *pair, struct dp_instance_config *config)
{
	const char *at = pair->value;
	uint64_t min = 0;
	bool is_valid = scan(&at, UINT32_MAX, &min);
	uint64_t max = min;

	if (!is_valid || (skip(&at, '-') && !scan(&at, UINT32_MAX, &max)) || *at != '\0' ||
	    max < min) {
		return refuse(pair,
			      "a version such as 2, or the lowest and the highest, such as 1-2");
	}
	config->version_min = (uint32_t)min;
	config->version_max = (uint32_t)max;
	return QR_OK;
}

static enum qr_error take_for_machine(const struct pair *pair, void *context)
{
	struct dp_machine_settings *settings = context;
	struct dp_instance_config *config = &settings->instance;
	bool is_known = false;

	if (sets(pair, "caller", &is_known))
		return take_switch(pair, "no", "yes", &settings->is_caller);
	settings->is_of_instance |= !is_known;
	if (sets(pair, "versions", &is_known))
		return take_versions(pair, config);
	if (sets(pair, "program", &is_known)) {
		(void)snprintf(config->program, sizeof(config->program), "%s", pair->value);
		return QR_OK;
	}
	if (sets(pair, "keep_initial", &is_known))
		return take_switch(pair, "no", "yes", &settings->keeps_initial);
	if (is(pair, "name") || is(pair, "lease_ms"))
		return take_for_election(pair, &config->candidacy);
	if (sets(pair, "candidate", &is_known))
		return take_switch(pair, "no", "yes", &config->is_candidate);
	if (sets(pair, "digests", &is_known))
		return take_switch(pair, "yes", "no", &config->ignores_digests);
	if (sets(pair, "snapshot_bytes", &is_known))
		return take_number(pair, 1, BUFFER_MAX_BYTES, &config->snapshot_bytes);
	return is_known
		       ? QR_OK
		       : refuse_name(pair, "name, lease_ms, candidate, program, versions, digests, "
					   "snapshot_bytes, keep_initial or caller");
}

enum qr_error dp_machine_settings_parse(const char *const *list,
					struct dp_machine_settings *ret_settings,
					struct dp_reason *ret_reason)
{
	enum qr_error error;

	*ret_settings = (struct dp_machine_settings){
		.instance = {.is_candidate = true, .snapshot_bytes = 16u << 20}};
	error = dp_election_settings_parse(NULL, &ret_settings->instance.candidacy, ret_reason);
	if (error == QR_OK)
		error = take_list(list, take_for_machine, ret_settings, ret_reason);
	if (error != QR_OK || !ret_settings->is_caller || !ret_settings->is_of_instance)
		return error;
	return dp_reason_give(ret_reason, QR_CONFIG,
			      "a caller takes no other setting: remove them");
}
