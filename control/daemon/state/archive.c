/*
 * The archive's records, and its part of a snapshot.
 *
 * A restored cluster must not write to the timeline that its control log names, but only restored
 * nodes know of the restore. So a data directory needs admission. The first one that reports in a
 * timeline is admitted, and each report of an admitted one admits the others. After a restore all
 * directories are new, so none is admitted until a new timeline begins.
 */
#include "control/daemon/state/archive.h"

#include "control/daemon/state/internal.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define DAY_MS 86400000ull
#define INTERVAL_MS 30000
#define INTERVAL_MIN_MS 100
#define INTERVAL_MAX_MS 3600000
#define WINDOW_MS (7 * DAY_MS)
#define WINDOW_MAX_MS (36500 * DAY_MS)

#define ARCHIVE(kind, name) CTL_FIELD(kind, #name, struct ctl_state_archive, name)
static const struct ctl_field archive_fields[] = {
	ARCHIVE(CHARS, url),	     ARCHIVE(CHARS, cluster),	ARCHIVE(CHARS, timeline),
	ARCHIVE(CHARS, restored),    ARCHIVE(CHARS, key),	ARCHIVE(WHOLE, key_id),
	ARCHIVE(WHOLE, interval_ms), ARCHIVE(WHOLE, window_ms), ARCHIVE(WHOLE, changed),
	ARCHIVE(WHOLE, begun_ms),    ARCHIVE(WHOLE, newest_ms), {0}};

#define NODE(kind, name) CTL_FIELD(kind, #name, struct ctl_archive_node, name)
static const struct ctl_field node_fields[] = {NODE(NODE, node),	NODE(CHARS, directory),
					       NODE(FLAG, is_admitted), NODE(FLAG, has_result),
					       NODE(CHARS, problem),	{0}};

const struct ctl_state_archive *ctl_state_archive(const struct ctl_state *state)
{
	return state->archive;
}

uint64_t ctl_state_archive_timeline(const struct ctl_state *state)
{
	return state->archive != NULL ? strtoull(state->archive->timeline, NULL, 16) : 0;
}

bool ctl_archive_is_id(const char *text)
{
	size_t length = strspn(text, "0123456789abcdef");

	return length == CTL_ARCHIVE_ID_BYTES - 1 && text[length] == '\0';
}

static const char *find_flaw(const struct ctl_state_archive *archive)
{
	if (archive->key[0] == '\0')
		return "the archive has no key yet: give one";
	if (archive->interval_ms < INTERVAL_MIN_MS || archive->interval_ms > INTERVAL_MAX_MS)
		return "the interval is out of range: give one from 100 ms to 1 hour";
	if (archive->window_ms < archive->interval_ms || archive->window_ms > WINDOW_MAX_MS)
		return "the window is out of range: give one from the interval to 100 years";
	return ctl_archive_is_id(archive->timeline)
		       ? NULL
		       : "'timeline' is not an id: give 16 hexadecimal digits";
}

/** The archive with the record's arguments applied, to free(). NULL if the record is refused. */
static struct ctl_state_archive *draft(const struct request *request)
{
	struct ctl_state_archive *next = ctl_heap_take(1, sizeof(*next));

	next->interval_ms = INTERVAL_MS;
	next->window_ms = WINDOW_MS;
	if (request->state->archive != NULL)
		*next = *request->state->archive;
	if (ctl_state_arguments(request, archive_fields, next) &&
	    (find_flaw(next) == NULL ||
	     ctl_state_refuse(request->outcome, "bad-argument", "%s", find_flaw(next))))
		return next;
	free(next);
	return NULL;
}

static void install(const struct request *request, struct ctl_state_archive *next, bool begins)
{
	next->changed = request->offset + 1;
	if (begins) {
		next->begun_ms = request->at_ms;
		next->newest_ms = 0;
		memset(next->nodes, 0, sizeof(next->nodes));
	} else {
		memcpy(next->timeline, request->state->archive->timeline, sizeof(next->timeline));
	}
	free(request->state->archive);
	request->state->archive = next;
}

void ctl_state_archive_enable(struct request *request)
{
	const struct ctl_state_archive *old = request->state->archive;
	bool begins = false;
	struct ctl_state_archive *next =
		READ(request, FLAG, "new_timeline", &begins) ? draft(request) : NULL;

	if (next == NULL)
		return;
	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		next->nodes[node].has_result = false;
		next->nodes[node].problem[0] = '\0';
	}
	install(request, next,
		begins || old == NULL || old->key_id != next->key_id ||
			strcmp(old->url, next->url) != 0 ||
			strcmp(old->cluster, next->cluster) != 0);
}

void ctl_state_archive_restart(struct request *request)
{
	const struct ctl_state_archive *old = request->state->archive;
	struct ctl_state_archive *next = old != NULL ? draft(request) : NULL;

	if (next != NULL)
		install(request, next, strcmp(old->restored, next->restored) != 0);
}

/* A daemon's record names its timeline, and changes nothing once that has ended. */
static bool is_current(const struct request *request)
{
	const struct ctl_state_archive *archive = request->state->archive;

	return archive != NULL &&
	       strcmp(archive->timeline, ctl_json_word(request->args, "timeline")) == 0;
}

void ctl_state_archive_disable(struct request *request)
{
	if (ctl_state_has(request, "timeline") && !is_current(request))
		return;
	free(request->state->archive);
	request->state->archive = NULL;
	request->state->adopted_timeline[0] = '\0';
}

void ctl_state_archive_reseal(struct request *request)
{
	struct ctl_state_archive *next = is_current(request) ? draft(request) : NULL;

	if (next != NULL)
		install(request, next, false);
}

void ctl_state_archive_report(struct request *request)
{
	struct ctl_state_archive *archive = request->state->archive;
	struct ctl_archive_node row = {.has_result = ctl_state_has(request, "problem")};
	uint64_t newest_ms = 0;
	bool is_first = true;

	if (!is_current(request) || !ctl_state_arguments(request, node_fields, &row) ||
	    !READ(request, WHOLE, "newest_ms", &newest_ms))
		return;
	for (qr_node node = 1; node <= QR_NODE_MAX; node++)
		is_first = is_first && archive->nodes[node].node == 0;
	row.is_admitted =
		is_first || (archive->nodes[row.node].is_admitted &&
			     strcmp(archive->nodes[row.node].directory, row.directory) == 0);
	archive->nodes[row.node] = row;
	archive->newest_ms = qr_later(archive->newest_ms, newest_ms);
	for (qr_node node = 1; row.is_admitted && node <= QR_NODE_MAX; node++)
		archive->nodes[node].is_admitted = archive->nodes[node].node != 0;
}

json_t *ctl_state_archive_save(const struct ctl_state_archive *archive)
{
	json_t *saved = ctl_fields_json(archive_fields, archive);
	json_t *nodes = json_array();

	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		if (archive->nodes[node].node != 0)
			ctl_json_append(nodes, ctl_fields_json(node_fields, &archive->nodes[node]));
	}
	ctl_json_set(saved, "nodes", nodes);
	return saved;
}

bool ctl_state_archive_restore(struct ctl_state *state, const json_t *saved)
{
	const json_t *nodes = json_object_get(saved, "nodes");

	if (saved == NULL)
		return true;
	state->archive = ctl_heap_take(1, sizeof(*state->archive));
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		struct ctl_archive_node row = {0};

		if (!ctl_fields_read(node_fields, json_array_get(nodes, i), 0, &row))
			return false;
		state->archive->nodes[row.node] = row;
	}
	return json_is_array(nodes) && ctl_fields_read(archive_fields, saved, 1, state->archive) &&
	       find_flaw(state->archive) == NULL;
}
