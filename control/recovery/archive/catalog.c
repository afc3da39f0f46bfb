/* Finds the timelines at a URL, and prints them for `quorate archive list`. It only reads. */
#include "control/recovery/archive/catalog.h"

#include "control/recovery/archive/losses.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <jansson.h>

#define PATH_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct tool_time_text tool_time_text(uint64_t time_ns)
{
	time_t seconds = (time_t)(time_ns / QR_SECOND);
	struct tool_time_text shown;
	struct tm fields;
	size_t used =
		strftime(shown.text, sizeof(shown.text), "%FT%T", gmtime_r(&seconds, &fields));

	(void)snprintf(shown.text + used, sizeof(shown.text) - used, ".%09uZ",
		       (unsigned)(time_ns % QR_SECOND));
	return shown;
}

struct search {
	struct tool_catalog *catalog;
	const char *wanted;
	const char *cluster; /* the folder that is being listed; NULL: the top */
	enum qr_error error;
	struct store_problem *problem;
};

static bool visit_folder(void *context, const char *name, uint64_t size_bytes)
{
	struct search *search = context;
	const struct archive_listing listing = {name, .visit = visit_folder, .context = search};
	size_t length = strspn(name, PATH_CHARACTERS);
	struct tool_history history = {0};

	(void)size_bytes;
	if (name[length] != '/' || length > QR_NAME_MAX)
		return true;
	if (search->cluster == NULL) {
		search->cluster = name;
		search->error =
			archive_bucket_list(search->catalog->bucket, &listing, search->problem);
		search->cluster = NULL;
		return search->error == QR_OK;
	}
	(void)snprintf(history.path, sizeof(history.path), "%s%.*s", search->cluster, (int)length,
		       name);
	if (strspn(name, "0123456789abcdef") == 16 &&
	    (search->wanted == NULL || strcmp(search->wanted, history.path) == 0 ||
	     strcmp(search->wanted, history.path + strlen(search->cluster)) == 0))
		archive_buffer_add(&search->catalog->histories, &history, sizeof(history));
	return true;
}

static enum qr_error load_history(struct tool_history *history, struct store_problem *problem)
{
	enum qr_error error =
		archive_list(&history->timeline, (struct archive_object){.folder = ARCHIVE_POINTS},
			     SIZE_MAX, &history->points, problem);
	unsigned unreadable = 0;

	if (error != QR_OK)
		return error;
	TOOL_EACH (const struct archive_object, point, history->points) {
		if (history->newest.listed_ns == 0) {
			error = archive_get_point(&history->timeline, point, &history->newest,
						  problem);
		}
		if (error == QR_OK && point->rank == ARCHIVE_TOMBSTONE) {
			history->is_retired = true;
			history->points.size_bytes = 0;
			break;
		}
		if (error == QR_OK) {
			history->newest_ns = qr_later(history->newest_ns, point->detail);
			continue;
		}
		if (!tool_is_damage(error))
			return error;
		history->newest.listed_ns = history->newest.rows.size_bytes = 0;
		if (error == QR_FOREIGN && ++history->foreign == 2)
			break;
		if (++unreadable <= TOOL_POINTS_TRIED)
			tool_complain("%s", problem->text);
	}
	return archive_list(&history->timeline, (struct archive_object){.folder = ARCHIVE_LOSSES},
			    SIZE_MAX, &history->losses, problem);
}

static int by_time(const void *left, const void *right)
{
	const struct tool_history *a = left, *b = right;

	return (a->newest_ns > b->newest_ns) - (a->newest_ns < b->newest_ns);
}

enum qr_error tool_catalog_load(struct tool_catalog *catalog, const char *url,
				const struct tool_options *options,
				struct store_problem *ret_problem)
{
	struct search search = {catalog, options->timeline, .problem = ret_problem};
	const struct archive_listing listing = {"", .visit = visit_folder, .context = &search};
	enum qr_error error;

	if (options->keys.count == 0) {
		return store_problem_set(ret_problem, QR_CONFIG,
					 "an archive is encrypted: add --archive-key FILE");
	}
	error = archive_bucket_create(url, options->credentials, &catalog->bucket, ret_problem);
	if (error == QR_OK)
		error = archive_bucket_list(catalog->bucket, &listing, ret_problem);
	if (error == QR_OK)
		error = search.error;
	TOOL_EACH (struct tool_history, history, catalog->histories) {
		history->timeline =
			(struct archive_timeline){catalog->bucket, history->path, &options->keys};
		if (error == QR_OK)
			error = load_history(history, ret_problem);
	}
	if (catalog->histories.size_bytes != 0) {
		qsort(catalog->histories.data,
		      catalog->histories.size_bytes / sizeof(struct tool_history),
		      sizeof(struct tool_history), by_time);
	}
	TOOL_EACH (struct tool_history, history, catalog->histories)
		history->timeline.path = history->path; /* the sort has moved it */
	if (error != QR_OK || catalog->histories.size_bytes != 0)
		return error;
	return store_problem_set(ret_problem, QR_CONFIG, "%s",
				 search.wanted != NULL
					 ? "no such timeline: 'quorate archive list' names them"
					 : "no archive at this URL: give the one that was enabled");
}

void tool_history_print(const struct tool_history *history)
{
	const struct archive_harm harm = archive_losses_sum(&history->losses, &history->newest);

	if (history->newest_ns == 0) {
		(void)printf("timeline %s: %s\n", history->path,
			     history->is_retired ? "retired; it keeps only what others read"
						 : "no complete point that this key can read");
		return;
	}
	(void)printf("timeline %s: from %s to %s\n", history->path,
		     tool_time_text(history->newest.oldest_ns).text,
		     tool_time_text(history->newest_ns).text);
	if (harm.text[0] != '\0')
		(void)printf("  DAMAGED: %s\n", harm.text);
	if (harm.gap[0] != '\0')
		(void)printf("  GAP: %s\n", harm.gap);
}

static json_t *time_json(uint64_t time_ns)
{
	return time_ns != 0 ? json_string(tool_time_text(time_ns).text) : json_null();
}

static json_t *history_json(const struct tool_history *history)
{
	const struct archive_harm harm = archive_losses_sum(&history->losses, &history->newest);
	json_t *rows = json_array();

	TOOL_EACH (const struct archive_row, row, history->newest.rows) {
		(void)json_array_append_new(
			rows,
			json_pack("{s:s, s:I, s:I, s:I, s:o, s:o, s:b}", "log", row->name,
				  "partition", (json_int_t)row->partition, "group",
				  (json_int_t)row->group, "end_offset", (json_int_t)row->end.offset,
				  "complete_until", time_json(row->confirmed_ns), "deleted_before",
				  time_json(row->deleted_ns), "needs_earlier_timelines",
				  archive_row_needs_link(row)));
	}
	return json_pack("{s:s, s:b, s:o, s:o, s:s?, s:s?, s:o}", "timeline", history->path,
			 "retired", history->is_retired, "from",
			 time_json(history->newest_ns != 0 ? history->newest.oldest_ns : 0), "to",
			 time_json(history->newest_ns), "damage",
			 harm.text[0] != '\0' ? harm.text : NULL, "gap",
			 harm.gap[0] != '\0' ? harm.gap : NULL, "partitions", rows);
}

static int print_json(const struct tool_catalog *catalog)
{
	json_t *timelines = json_array();
	json_t *all = json_pack("{s:o}", "timelines", timelines);
	int status = TOOL_FAILED;

	TOOL_EACH (const struct tool_history, history, catalog->histories) {
		(void)json_array_append_new(timelines, history_json(history));
		if (history->newest.rows.size_bytes != 0)
			status = TOOL_OK;
	}
	(void)json_dumpf(all, stdout, JSON_ENSURE_ASCII);
	(void)putchar('\n');
	json_decref(all);
	return status;
}

int tool_archive_list(const struct tool_options *options)
{
	static struct tool_catalog catalog;
	struct store_problem problem;
	int status = TOOL_FAILED;

	if (tool_catalog_load(&catalog, options->operands[0], options, &problem) != QR_OK)
		return TOOL_FAIL("%s", problem.text);
	if (options->json)
		return print_json(&catalog);
	TOOL_EACH (const struct tool_history, history, catalog.histories) {
		tool_history_print(history);
		TOOL_EACH (const struct archive_row, row, history->newest.rows) {
			bool is_deleted = row->deleted_ns != 0;
			uint64_t time_ns = is_deleted ? row->deleted_ns : row->confirmed_ns;

			(void)printf("  %s/%u: group %u, end offset %" PRIu64 ", %s %s%s\n",
				     row->name, row->partition, row->group, row->end.offset,
				     is_deleted ? "deleted before" : "complete until",
				     time_ns != 0 ? tool_time_text(time_ns).text : "-",
				     archive_row_needs_link(row) ? ", NEEDS EARLIER TIMELINES"
								 : "");
			status = TOOL_OK;
		}
	}
	return status;
}
