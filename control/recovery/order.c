/* The commands that a control daemon runs: each reads its order as JSON, and prints its result. */
#include "control/recovery/upload/round.h"

#include "consensus/base/log_settings.h"
#include "consensus/base/search.h"
#include "consensus/seal/alias.h"
#include "control/recovery/backup/access.h"
#include "control/recovery/bucket/credentials.h"
#include "control/recovery/order.h"
#include "control/recovery/serve/serve.h"
#include "dataplane/keys/keys.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <sys/resource.h>

#define NICENESS 10

static struct tool_round this_round;

json_t *tool_order_read(void)
{
	json_t *order;

	dp_keys_hide();
	order = json_loadf(stdin, 0, NULL);
	if (tool_order_number(order, "credentials_fd") != 0)
		archive_credentials_share((int)tool_order_number(order, "credentials_fd"));
	return order;
}

const char *tool_order_text(const json_t *order, const char *name)
{
	return json_string_value(json_object_get(order, name));
}

uint64_t tool_order_number(const json_t *order, const char *name)
{
	return (uint64_t)json_integer_value(json_object_get(order, name));
}

bool tool_order_key(const json_t *order, struct seal_keyring *ret_ring)
{
	const char *key = tool_order_text(order, "key");

	return key != NULL && seal_keyring_read(seal_text(key), ret_ring, &(uint32_t){0}) == QR_OK;
}

enum qr_error tool_order_refuse(struct store_problem *ret_problem)
{
	return store_problem_set(ret_problem, QR_MALFORMED,
				 "standard input has no order of this release's quorate-controld");
}

static enum qr_error open_bucket(const json_t *order, struct archive_bucket **ret_bucket,
				 struct store_problem *ret_problem)
{
	const char *url = tool_order_text(order, "url");

	if (url == NULL)
		return tool_order_refuse(ret_problem);
	return archive_bucket_create(url, tool_order_text(order, "credentials"), ret_bucket,
				     ret_problem);
}

/** Takes the result and the bucket over. */
static int answer(json_t *result, struct archive_bucket *bucket, struct store_problem *problem)
{
	json_t *text = json_string(problem->text);

	for (char *at = problem->text; text == NULL && *at != '\0'; at++) { /* it is not UTF-8 */
		if ((*at & 0x80) != 0)
			*at = '?';
	}
	json_decref(text);
	if (problem->text[0] != '\0')
		(void)json_object_set_new(result, "problem", json_string(problem->text));
	(void)json_object_set_new(
		result, "requests",
		json_integer(bucket != NULL ? (json_int_t)archive_bucket_requests(bucket) : 0));
	(void)json_dumpf(result, stdout, JSON_COMPACT);
	json_decref(result);
	archive_bucket_destroy(bucket);
	return problem->text[0] == '\0' ? TOOL_OK : TOOL_FAILED;
}

/* ---- round ---- */

static uint64_t number_at(const json_t *row, size_t column)
{
	return (uint64_t)json_integer_value(json_array_get(row, column));
}

static bool read_partitions(const json_t *order, struct tool_round *round)
{
	static struct archive_buffer memory;
	const json_t *list = json_object_get(order, "partitions");
	const json_t *read_back = json_object_get(order, "read_back");
	struct tool_partition *all =
		(void *)archive_buffer_reserve(&memory, json_array_size(list) * sizeof(*all));

	for (size_t p = 0; p < json_array_size(list); p++) {
		const json_t *row = json_array_get(list, p);
		const char *chain = json_string_value(json_array_get(row, 10));

		all[p] = (struct tool_partition){
			.group = (qr_group)number_at(row, 0),
			.name = json_string_value(json_array_get(row, 1)),
			.number = (uint32_t)number_at(row, 2),
			.rank = (uint32_t)number_at(row, 3),
			.local = number_at(row, 4),
			.term = number_at(row, 5),
			.commit = number_at(row, 6),
			.wanted = number_at(row, 7),
			.kept = number_at(row, 8),
			.offloaded_end = number_at(row, 9),
			.chain = chain != NULL ? strtoull(chain, NULL, 16) : 0,
			.stays_local = json_is_true(json_array_get(row, 11)),
		};
		if (all[p].name == NULL || (p != 0 && all[p].group <= all[p - 1].group))
			return false;
	}
	round->partitions = all;
	round->partition_count = (uint32_t)json_array_size(list);
	for (size_t r = 0; r < json_array_size(read_back); r++) {
		const json_t *row = json_array_get(read_back, r);
		qr_group group = (qr_group)number_at(row, 0);
		uint32_t p = QR_SEARCH(all, round->partition_count, group, group);

		if (p < round->partition_count && all[p].group == group)
			all[p].read_back = number_at(row, 1);
	}
	return round->partition_count != 0;
}

static bool read_order(const json_t *order, struct tool_round *round)
{
	static struct seal_keyring ring;

	round->timeline.ring = &ring;
	round->timeline.path = tool_order_text(order, "timeline");
	round->path = tool_order_text(order, "directory");
	round->time_ns = tool_order_number(order, "time_ns");
	round->interval_ns = tool_order_number(order, "interval_ms") * QR_MS;
	round->window_ns = tool_order_number(order, "window_ms") * QR_MS;
	round->is_controller = json_is_true(json_object_get(order, "is_controller"));
	return round->timeline.path != NULL && round->path != NULL && round->time_ns != 0 &&
	       round->window_ns != 0 && tool_order_key(order, &ring) &&
	       read_partitions(order, round);
}

static json_t *describe_marks(const struct archive_buffer *marks)
{
	json_t *rows = json_array();

	TOOL_EACH (const struct tool_mark, mark, *marks) {
		(void)json_array_append_new(
			rows,
			json_pack("[I, I, o, b]", (json_int_t)mark->group, (json_int_t)mark->index,
				  json_sprintf("%016" PRIx64, mark->chain), mark->is_for_deletion));
	}
	return rows;
}

static json_t *describe(const struct tool_round *round)
{
	const struct archive_point *point = &round->point;
	const struct archive_row *slowest = archive_point_rows(point);
	const struct archive_harm harm = archive_losses_sum(&round->losses, point);

	if (archive_point_count(point) == 0)
		return json_object();
	TOOL_EACH (const struct archive_row, row, point->rows) {
		if (row->deleted_ns == 0 && row->confirmed_ns < slowest->confirmed_ns)
			slowest = row;
	}
	return json_pack("{s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:o*, s:o*}", "listed_ns",
			 (json_int_t)point->listed_ns, "oldest_ns",
			 (json_int_t)qr_earlier(harm.oldest_ns, INT64_MAX), "newest_ns",
			 (json_int_t)archive_point_time(point), "slowest",
			 (json_int_t)slowest->group, "marks", describe_marks(&round->marks),
			 "read_back", describe_marks(&round->read_back), "silent",
			 json_sprintf("%016" PRIx64, point->silent), "damage",
			 harm.text[0] != '\0' ? json_string(harm.text) : NULL, "gap",
			 harm.gap[0] != '\0' ? json_string(harm.gap) : NULL);
}

int tool_archive_round(const struct tool_options *options)
{
	struct tool_round *round = &this_round;
	json_t *result;
	json_t *order;

	(void)options;
	(void)setpriority(PRIO_PROCESS, 0, NICENESS);
	order = tool_order_read();
	tool_access_save(order);
	if (!read_order(order, round)) {
		(void)tool_order_refuse(&round->problem);
	} else if (open_bucket(order, &round->timeline.bucket, &round->problem) == QR_OK) {
		tool_round_run(round);
	}
	result = describe(round);
	(void)json_object_set_new(result, "is_behind",
				  json_boolean(round->is_behind && round->writer.error == QR_OK));
	(void)json_object_set_new(result, "uploaded_bytes",
				  json_integer((json_int_t)round->writer.uploaded_bytes));
	json_decref(order);
	tool_round_fini(round);
	return answer(result, round->timeline.bucket, &round->problem);
}

/* ---- serve ---- */

int tool_archive_serve(const struct tool_options *options)
{
	static struct seal_keyring ring;
	static struct archive_timeline timeline = {.ring = &ring};
	struct store_problem problem;
	const char *run_dir;
	json_t *order;

	(void)options;
	order = tool_order_read();
	run_dir = tool_order_text(order, "run_dir");
	timeline.path = tool_order_text(order, "timeline");
	if (run_dir == NULL || timeline.path == NULL || !tool_order_key(order, &ring)) {
		(void)tool_order_refuse(&problem);
	} else if (open_bucket(order, &timeline.bucket, &problem) == QR_OK) {
		tool_serve(&timeline, run_dir, (qr_node)tool_order_number(order, "node"), &problem);
	}
	return answer(json_object(), NULL, &problem); /* threads may still use the bucket */
}

/* ---- check ---- */

static enum qr_error probe(struct archive_bucket *bucket, struct store_problem *problem)
{
	static const uint8_t text[] = "Quorate keeps an archive here. Do not expire its objects.\n";
	const struct qr_span bytes = {text, sizeof(text) - 1};
	char folder[ARCHIVE_NAME_BYTES / 2];
	enum qr_error error;
	uint64_t id;

	dp_keys_random(&id, sizeof(id));
	(void)snprintf(folder, sizeof(folder), "_check-%016" PRIx64 "/", id);
	error = archive_bucket_probe(bucket, folder, problem);
	return error == QR_OK ? archive_bucket_put(bucket, TOOL_MARKER, bytes, problem) : error;
}

int tool_archive_check(const struct tool_options *options)
{
	json_t *order = tool_order_read();
	struct archive_bucket *bucket = NULL;
	struct store_problem problem;

	(void)options;
	if (open_bucket(order, &bucket, &problem) == QR_OK && probe(bucket, &problem) == QR_OK)
		problem.text[0] = '\0';
	json_decref(order);
	return answer(json_object(), bucket, &problem);
}
