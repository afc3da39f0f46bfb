/*
 * quorate-log prints the archived control log up to the time. This file applies it to a state of
 * its own, and takes the log's settings from the last state that has the log. Owns nothing lasting.
 */
#include "control/daemon/archiver/past.h"

#include "control/daemon/archiver/tool.h"
#include "control/daemon/gate/gate.h"
#include "control/daemon/ledger/control_codec.h"
#include "control/daemon/state/archive.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/secret.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define LOCK_PATIENCE_S 20
#define TIMEOUT_NS 120000000000u

struct record {
	uint64_t offset;
	char *text;
};

struct reading {
	const struct ctl_http_call *call;
	struct record *records; /* ascending */
	size_t count;
};

json_t *ctl_archive_order(const struct ctl_daemon *daemon, const struct ctl_state_archive *archive)
{
	char *key = ctl_gate_unseal(daemon->gate, CTL_ARCHIVE_KEY_PURPOSE, archive->key);
	json_t *order = json_pack("{s:s, s:s, s:s++}", "url", archive->url, "key", key, "timeline",
				  archive->cluster, "/", archive->timeline);

	ctl_secret_free(key);
	return order;
}

json_t *ctl_past_order(const struct ctl_daemon *daemon, const char *timeline)
{
	const struct ctl_state_archive *archive =
		ctl_state_archive(ctl_ledger_lock(daemon->ledger));
	struct ctl_state_archive copy = archive != NULL ? *archive : (struct ctl_state_archive){0};
	json_t *order;

	ctl_ledger_unlock(daemon->ledger);
	order = archive != NULL ? ctl_archive_order(daemon, &copy) : NULL;
	if (order != NULL && timeline != NULL)
		ctl_json_set(order, "timeline", json_string(timeline));
	return order;
}

/** The program begins the log again after a gap, so later lines replace earlier ones. */
static void take_line(void *context, const char *line)
{
	struct reading *reading = context;
	uint64_t offset;
	char *text;

	if (line[0] != '@')
		return;
	offset = strtoull(line + 1, &text, 10);
	while (reading->count != 0 && reading->records[reading->count - 1].offset >= offset)
		free(reading->records[--reading->count].text);
	reading->records =
		ctl_heap_resize(reading->records, reading->count + 1, sizeof(*reading->records));
	reading->records[reading->count++] =
		(struct record){offset, ctl_heap_print("%s", text + (*text == ' '))};
}

static bool is_wanted(void *context)
{
	return !ctl_http_is_ending(((struct reading *)context)->call->request);
}

static bool parse_piece(const struct record *record, struct wire_piece *ret_piece)
{
	return wire_piece_parse(record->text, strlen(record->text), ret_piece);
}

/** The earliest state that the records continue: an empty one, or a checkpoint. NULL if none. */
static struct ctl_state *find_first_state(const struct reading *reading)
{
	struct ctl_assembly assembly = {.codec = &ctl_control_codec};
	struct wire_piece piece;
	struct wire_piece last;
	void *state;

	if (reading->count == 0 || reading->records[0].offset == 0)
		return ctl_state_create();
	for (size_t end = 0; end < reading->count; end++) {
		if (!parse_piece(&reading->records[end], &last) || !last.is_last ||
		    last.at.next < reading->records[0].offset)
			continue;
		for (size_t i = 0; i <= end; i++) {
			if (parse_piece(&reading->records[i], &piece) &&
			    piece.checkpoint == last.checkpoint)
				ctl_assembly_add(&assembly, &piece);
		}
		if (ctl_assembly_finish(&assembly, &state) == QR_OK)
			return state;
	}
	return NULL;
}

/** Copy the log's description from the state. Returns false if the state lacks the log. */
static bool note_log(const struct ctl_state *state, struct ctl_past_log *past)
{
	uint32_t partition;
	const struct ctl_state_log *log = ctl_state_find_group(state, past->source, &partition);

	if (log == NULL)
		return false;
	past->settings = log->settings;
	past->partitions = log->partition_count;
	/*
	 * A move adds a host for a while, so only the voters show that a log has gained replicas.
	 */
	past->replicas = (uint32_t)qr_earlier(qr_nodes_count(log->partitions[0].founders),
					      qr_nodes_count(log->partitions[0].hosts));
	json_decref(past->properties);
	past->properties = json_incref(log->properties);
	return true;
}

/** Returns false if no state has had the log. */
static bool replay(const struct reading *reading, struct ctl_past_log *past)
{
	struct ctl_state *state = find_first_state(reading);
	bool is_found = state != NULL && note_log(state, past);
	struct ctl_outcome outcome;

	for (size_t i = 0; state != NULL && i < reading->count; i++) {
		const struct record *record = &reading->records[i];

		if (record->offset < ctl_state_next(state))
			continue;
		ctl_state_apply(state, record->offset, record->text, strlen(record->text),
				&outcome);
		is_found |= note_log(state, past);
	}
	ctl_state_destroy(state);
	return is_found;
}

/**
 * A log of the configuration has the settings of its section, except those that were altered.
 * @param values  of that section at the time; NULL: the archive lacks them, so today's apply.
 */
static bool describe(const struct reading *reading, const struct dp_log_config *section,
		     const json_t *values, struct ctl_past_log *past)
{
	uint32_t archived = past->partitions;
	bool is_found = replay(reading, past);
	bool is_configured = past->source < CTL_STATE_GROUP_FIRST;

	for (unsigned row = 0; is_configured && row < QR_SETTING_COUNT; row++) {
		uint64_t value = section != NULL ? section->settings.values[row] : 0;

		if (values != NULL)
			value = (uint64_t)json_integer_value(json_array_get(values, row));
		if (!is_found || past->settings.values[row] == QR_AS_CONFIGURED)
			past->settings.values[row] = value;
	}
	past->has_later_section = is_configured && values == NULL;
	if (!is_found && is_configured)
		past->replicas = section != NULL ? qr_nodes_count(section->replicas) : 3;
	past->settings.durability = WIRE_DURABLE_QUORUM;
	past->partitions = (uint32_t)qr_earlier(past->partitions, archived);
	return is_found || is_configured;
}

/** The first group of the log that has this name now; 0 if there is none. */
static qr_group find_living(const struct ctl_daemon *daemon, const char *name)
{
	const struct ctl_state_log *log = ctl_state_find_log(ctl_ledger_lock(daemon->ledger), name);
	const struct dp_log_config *section = dp_config_log(daemon->config, name);
	qr_group group = log != NULL ? log->partitions[0].group : 0;

	ctl_ledger_unlock(daemon->ledger);
	return section != NULL ? section->first_group : group;
}

enum qr_error ctl_past_find(const struct ctl_http_call *call, json_t *order, uint64_t at_ns,
			    struct ctl_past_log *ret_log, char **ret_problem)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	const struct ctl_daemon *daemon = call->daemon;
	const char *name = call->request->parts[0];
	struct reading reading = {.call = call};
	const struct ctl_archive_job job = {"plan-log", order,	  TIMEOUT_NS,
					    is_wanted,	&reading, take_line};
	enum qr_error error = QR_OK;
	json_t *answer;

	ctl_json_set(order, "log", ctl_json_string(name));
	ctl_json_set(order, "at_ns", ctl_json_whole(at_ns));
	ctl_json_set(order, "living", ctl_json_whole(find_living(daemon, name)));
	ctl_json_set(order, "directory",
		     ctl_json_string(dp_config_node(daemon->config, daemon->node)->data));
	if (pthread_mutex_timedlock(&lock, &(struct timespec){time(NULL) + LOCK_PATIENCE_S, 0}) !=
	    0) {
		json_decref(order);
		*ret_problem =
			ctl_heap_print("another restore is being planned: repeat the request");
		return QR_BUSY;
	}
	answer = ctl_archive_run(daemon->config, &job);
	(void)pthread_mutex_unlock(&lock);
	*ret_log = (struct ctl_past_log){
		.is_behind = json_is_true(json_object_get(answer, "is_behind")),
		.is_deleted = json_is_true(json_object_get(answer, "is_deleted")),
		.is_incomplete = json_is_true(json_object_get(answer, "is_incomplete")),
		.time_ns = ctl_json_number(answer, "time_ns"),
		.source = (qr_group)ctl_json_number(answer, "source"),
		.partitions = (uint32_t)ctl_json_number(answer, "partitions"),
		.records = ctl_json_number(answer, "records")};
	if (json_object_get(answer, "problem") != NULL) {
		*ret_problem = ctl_heap_print("%s", ctl_json_word(answer, "problem"));
		error = QR_IO;
	} else if (!ret_log->is_behind &&
		   (ret_log->partitions == 0 ||
		    !describe(&reading, dp_config_log(daemon->config, name),
			      json_object_get(answer, "section"), ret_log))) {
		error = QR_NOT_FOUND;
	}
	ret_log->replicas =
		(uint32_t)qr_later(ret_log->replicas, ctl_json_number(answer, "voters"));
	while (reading.count != 0)
		free(reading.records[--reading.count].text);
	free(reading.records);
	json_decref(answer);
	return error;
}
