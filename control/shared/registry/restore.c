/*
 * Reading a snapshot. Its bytes come from a disk or from the log, so each item is checked before it
 * enters the registry, and the whole is checked at the end: by the invariants, and by its digest.
 */
#include "control/shared/registry/internal.h"

#include "control/shared/base/fields.h"
#include "control/shared/base/json.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Far above any real count, and far enough below INT64_MAX that no counter can reach that. */
#define COUNT_MAX ((uint64_t)1 << 62)
#define PROBLEM_MAX 32

/** The members of an item, in their order. After a bad one, all are empty. */
struct item {
	const json_t *array;
	size_t at;
	bool is_bad;
};

static const json_t *take(struct item *item)
{
	return json_array_get(item->array, item->at++);
}

static uint64_t number_of(struct item *item, const json_t *value, uint64_t max)
{
	item->is_bad |= !json_is_integer(value) || (uint64_t)json_integer_value(value) > max;
	return item->is_bad ? 0 : (uint64_t)json_integer_value(value);
}

static const char *text_of(struct item *item, const json_t *value, size_t max)
{
	item->is_bad |= !json_is_string(value) || json_string_length(value) > max;
	return item->is_bad ? "" : json_string_value(value);
}

static unsigned word_of(struct item *item, const json_t *value, const char *const *words)
{
	unsigned word = 0;
	const struct ctl_field field = {
		.kind = CTL_FIELD_WORD, .size_bytes = sizeof(word), .words = words};

	item->is_bad |= !ctl_field_read(&field, value, &word);
	return word;
}

static uint64_t take_number(struct item *item, uint64_t max)
{
	return number_of(item, take(item), max);
}

static qr_nodes take_nodes(struct item *item)
{
	const json_t *list = take(item);
	qr_nodes nodes = 0;

	item->is_bad |= !json_is_array(list) ||
			(json_array_size(list) > 0 && !ctl_json_read_nodes(list, &nodes));
	return nodes;
}

static const char *take_name(struct item *item)
{
	const char *name = text_of(item, take(item), CTL_SERVICE_NAME_MAX);
	struct ctl_registry_refusal refusal;

	item->is_bad |= !ctl_service_check_name(name, &refusal);
	return name;
}

/* NULL: the item is bad. */
static struct ctl_instance *take_instance(struct item *item)
{
	const json_t *object = take(item);
	const json_t *history = json_object_get(object, "history");
	struct ctl_registry_refusal refusal;
	struct ctl_instance_draft whole;
	struct ctl_instance *draft = &whole.instance;

	if (!ctl_registration_read(object, &whole, &refusal) || json_array_size(history) == 0 ||
	    json_array_size(history) > CTL_INSTANCE_HISTORY_MAX)
		return NULL;
	draft->owner = text_of(item, json_object_get(object, "owner"), CTL_SERVICE_OWNER_MAX);
	draft->index = number_of(item, json_object_get(object, "index"), COUNT_MAX);
	draft->registered = number_of(item, json_object_get(object, "registered"), COUNT_MAX);
	draft->history_count = (uint32_t)json_array_size(history);
	for (uint32_t i = 0; i < draft->history_count; i++) {
		const json_t *transition = json_array_get(history, i);

		draft->history[i] = (struct ctl_instance_transition){
			word_of(item, json_object_get(transition, "health"), ctl_instance_healths),
			number_of(item, json_object_get(transition, "at_ms"), INT64_MAX),
			text_of(item, json_object_get(transition, "cause"), CTL_INSTANCE_CAUSE_MAX),
		};
	}
	return item->is_bad ? NULL : ctl_instance_make(draft);
}

/* ---- items. False: it is bad. ---- */

static void read_daemon(struct item *item, struct ctl_registry_daemons *daemons)
{
	qr_node node = (qr_node)take_number(item, QR_NODE_MAX);

	daemons->reports[node] = take_number(item, COUNT_MAX);
	daemons->doubts[node] = take_number(item, COUNT_MAX);
	/* A doubt is never the first record: its subject was live before. */
	if (daemons->doubts[node] != 0)
		daemons->doubted |= qr_nodes_of(node);
	item->is_bad |= node == 0;
}

static enum qr_error read_head(struct registry_head *head, struct item *item)
{
	bool is_head = strcmp(text_of(item, take(item), SIZE_MAX), "registry") == 0;
	const json_t *daemons;

	if (take_number(item, INT64_MAX) > CTL_REGISTRY_VERSION && is_head)
		return QR_VERSION;
	head->next = take_number(item, COUNT_MAX);
	head->last = (uint32_t)take_number(item, UINT32_MAX);
	head->skipped = take_number(item, COUNT_MAX);
	head->later = (uint32_t)take_number(item, UINT32_MAX);
	head->index = take_number(item, COUNT_MAX);
	head->daemons.roster = take_number(item, COUNT_MAX);
	head->daemons.live = take_nodes(item);
	daemons = take(item);
	for (size_t i = 0; i < json_array_size(daemons); i++) {
		struct item daemon = {.array = json_array_get(daemons, i)};

		read_daemon(&daemon, &head->daemons);
		item->is_bad |= daemon.is_bad;
	}
	if (!is_head || item->is_bad)
		return QR_CORRUPT;
	return head->later != 0 && head->later <= CTL_REGISTRY_VERSION ? QR_STALE : QR_OK;
}

static bool read_service(struct ctl_registry *registry, struct item *item)
{
	struct ctl_registry_service draft = {.name = take_name(item)};

	draft.owner = text_of(item, take(item), CTL_SERVICE_OWNER_MAX);
	draft.created = take_number(item, COUNT_MAX);
	draft.created_ms = take_number(item, INT64_MAX);
	draft.index = take_number(item, COUNT_MAX);
	if (item->is_bad || ctl_registry_find_folded(registry, draft.name) != NULL)
		return false;
	ctl_registry_service_add(registry, ctl_registry_service_make(&draft));
	return registry->totals.services <= CTL_REGISTRY_SERVICES_MAX;
}

static bool read_instance(struct ctl_registry *registry, struct item *item)
{
	struct ctl_instance *instance = take_instance(item);

	if (instance == NULL || ctl_registry_find(registry, instance->service) == NULL) {
		ctl_instance_drop(instance);
		return false;
	}
	instance->holders = take_nodes(item);
	ctl_registry_place(registry, instance);
	return !item->is_bad &&
	       registry->totals.counts[CTL_INSTANCE_ANY] <= CTL_REGISTRY_INSTANCES_MAX &&
	       registry->totals.size_bytes <= CTL_REGISTRY_BYTES_MAX;
}

static bool read_outcome(struct ctl_registry *registry, struct item *item)
{
	struct registry_outcome draft = {.id = text_of(item, take(item), CTL_ENVELOPE_ID_MAX)};
	const json_t *result;
	char *values = NULL;

	draft.request = (uint32_t)take_number(item, UINT32_MAX);
	draft.offset = take_number(item, COUNT_MAX);
	draft.problem = text_of(item, take(item), PROBLEM_MAX);
	result = take(item);
	if (draft.problem[0] != '\0') {
		draft.text = text_of(item, result, sizeof(registry->refusal.detail) - 1);
	} else if (json_is_object(result)) {
		values = json_dumps(result, JSON_COMPACT | JSON_SORT_KEYS);
		draft.text = values;
	}
	item->is_bad |= draft.text == NULL ||
			strlen(draft.text) >= sizeof(registry->refusal.detail) ||
			!ctl_envelope_is_id(draft.id) ||
			ctl_registry_outcome_find(registry, draft.id) != NULL;
	if (!item->is_bad)
		ctl_registry_outcome_add(registry, &draft);
	free(values);
	return !item->is_bad;
}

/* The ring and the service share an instance that is still current, as they did before. */
static const struct ctl_instance *shared(const struct ctl_registry *registry,
					 const struct ctl_instance *instance)
{
	const struct ctl_instance *current =
		ctl_registry_instance(registry, instance->service, instance->id);

	if (current == NULL || strcmp(current->json, instance->json) != 0)
		return instance;
	ctl_instance_drop(instance);
	return ctl_instance_keep(current);
}

static bool read_change(struct ctl_registry *registry, struct item *item)
{
	struct registry_change change = {0};

	change.shown.kind = word_of(item, take(item), ctl_registry_change_kinds);
	change.shown.at_ms = take_number(item, INT64_MAX);
	if (change.shown.kind == CTL_REGISTRY_DELETED) {
		const struct ctl_registry_service draft = {.name = take_name(item), .owner = ""};

		change.deleted = ctl_registry_service_make(&draft);
	} else {
		const struct ctl_instance *instance = take_instance(item);

		if (instance == NULL)
			return false;
		change.shown.instance = shared(registry, instance);
	}
	ctl_registry_change_add(registry, change);
	return !item->is_bad;
}

static bool read_end(const struct ctl_registry *registry, struct item *item)
{
	char digest[17];

	if (ctl_registry_broken(registry) != NULL)
		return false;
	(void)snprintf(digest, sizeof(digest), "%016" PRIx64, ctl_registry_digest(registry));
	return strcmp(text_of(item, take(item), SIZE_MAX), digest) == 0;
}

static bool read_item(struct ctl_registry *registry, struct item *item, bool *ret_is_end)
{
	const char *kind = text_of(item, take(item), SIZE_MAX);

	*ret_is_end = strcmp(kind, "end") == 0;
	if (strcmp(kind, "service") == 0)
		return read_service(registry, item);
	if (strcmp(kind, "instance") == 0)
		return read_instance(registry, item);
	if (strcmp(kind, "outcome") == 0)
		return read_outcome(registry, item);
	if (strcmp(kind, "change") == 0)
		return read_change(registry, item);
	return *ret_is_end && read_end(registry, item);
}

/* ---- pieces ---- */

static enum qr_error read_piece(struct ctl_registry *registry, const json_t *array,
				bool *ret_is_whole)
{
	struct item piece = {.array = array};
	bool is_end = false;

	if (take_number(&piece, COUNT_MAX) != registry->pieces || piece.is_bad)
		return QR_CORRUPT;
	if (registry->pieces++ == 0) {
		struct item head = {.array = take(&piece)};
		enum qr_error error = read_head(&registry->head, &head);

		if (error != QR_OK)
			return error;
	}
	while (piece.at < json_array_size(array)) {
		struct item item = {.array = take(&piece)};

		if (is_end || !read_item(registry, &item, &is_end))
			return QR_CORRUPT;
	}
	if (is_end)
		registry->pieces = UINT64_MAX; /* no piece has this number */
	*ret_is_whole = is_end;
	return QR_OK;
}

enum qr_error ctl_registry_restore(struct ctl_registry *registry, const void *piece,
				   size_t size_bytes, bool *ret_is_whole)
{
	json_t *array = json_loadb(piece, size_bytes, JSON_REJECT_DUPLICATES, NULL);
	enum qr_error error = read_piece(registry, array, ret_is_whole);

	json_decref(array);
	return error;
}
