/*
 * /v1/service-targets: Prometheus' HTTP service discovery. Owns the answer's stream.
 *
 * The format has no pages, so the answer is written while the client reads it, from one selection.
 * An answer that is cut off is no JSON, and Prometheus keeps the targets that it had.
 */
#include "control/daemon/services/routes/internal.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/shared/base/heap.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define META "__meta_quorate_"
#define METADATA META "metadata_"
#define LABEL_MAX (sizeof(METADATA) + (size_t)3 * CTL_INSTANCE_LABEL_MAX)
#define PORTION 64

/* ---- one instance ---- */

/*
 * A label's name has ASCII letters, digits and '_'. Other ASCII signs become '_', as in Prometheus'
 * own discoveries. Other bytes become "_XX", or all keys in another script would get the same name.
 * @return whether the key needed no change.
 */
static bool name_label(const char *key, char ret_name[LABEL_MAX])
{
	char *end = stpcpy(ret_name, METADATA);

	for (const unsigned char *at = (const unsigned char *)key; *at != '\0'; at++) {
		if (*at >= 0x80) {
			end += snprintf(end, sizeof("_XX"), "_%02X", *at);
		} else {
			*end++ = (char)(isalnum(*at) ? *at : '_');
		}
	}
	*end = '\0';
	return strcmp(ret_name + strlen(METADATA), key) == 0;
}

/* Of keys that get the same name, the one that needed no change wins, else the first. */
static void add_metadata(json_t *labels, const struct ctl_instance *instance)
{
	for (uint32_t i = 0; i < instance->pair_count; i++) {
		char name[LABEL_MAX];

		if (name_label(instance->metadata[i].key, name) ||
		    json_object_get(labels, name) == NULL)
			ctl_json_set(labels, name, json_string(instance->metadata[i].value));
	}
}

json_t *ctl_services_target_json(const struct ctl_instance *instance)
{
	json_t *target = strchr(instance->address, ':') != NULL
				 ? json_sprintf("[%s]:%u", instance->address, instance->port)
				 : json_sprintf("%s:%u", instance->address, instance->port);
	char *tags = ctl_heap_print("%s", instance->tag_count > 0 ? "," : "");
	json_t *labels;

	for (uint32_t i = 0; i < instance->tag_count; i++)
		ctl_heap_add(&tags, "%s,", instance->tags[i]);
	labels = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:o}", "__scheme__",
			   ctl_instance_schemes[instance->scheme], META "service",
			   instance->service, META "id", instance->id, META "zone", instance->zone,
			   META "health", ctl_instance_healths[instance->health], META "tags", tags,
			   META "weight", json_sprintf("%u", instance->weight));
	add_metadata(labels, instance);
	free(tags);
	return json_pack("{s:[o], s:o}", "targets", target, "labels", labels);
}

/* ---- the list ---- */

struct list {
	struct ctl_services_selection selection;
	size_t written;
	bool is_whole;
	char *text; /* of the latest portion */
	size_t size_bytes;
	size_t sent_bytes;
};

static void write_portion(struct list *list)
{
	FILE *out;

	free(list->text);
	list->sent_bytes = 0;
	out = ctl_api_text_open(&list->text, &list->size_bytes);
	if (list->written == 0)
		(void)fputc('[', out);
	for (size_t i = 0; i < PORTION && list->written < list->selection.count; i++) {
		json_t *group = ctl_services_target_json(list->selection.instances[list->written]);

		if (list->written++ > 0)
			(void)fputs(",\n", out);
		(void)json_dumpf(group, out, JSON_COMPACT);
		json_decref(group);
	}
	list->is_whole = list->written == list->selection.count;
	if (list->is_whole)
		(void)fputs("]\n", out);
	ctl_api_text_close(out);
}

static ssize_t read_list(void *context, char *buffer, size_t size_bytes)
{
	struct list *list = context;

	if (list->sent_bytes == list->size_bytes) {
		if (list->is_whole)
			return -1;
		write_portion(list);
	}
	if (size_bytes > list->size_bytes - list->sent_bytes)
		size_bytes = list->size_bytes - list->sent_bytes;
	memcpy(buffer, list->text + list->sent_bytes, size_bytes);
	list->sent_bytes += size_bytes;
	return (ssize_t)size_bytes;
}

static void close_list(void *context)
{
	struct list *list = context;

	ctl_services_selection_fini(&list->selection);
	free(list->text);
	free(list);
}

static void keep_readable(const struct ctl_http_call *call,
			  struct ctl_services_selection *selection)
{
	struct ctl_services_sieve sieve = {.gate = call->daemon->gate,
					   .caller = &call->request->caller};
	size_t kept = 0;

	for (size_t i = 0; i < selection->count; i++) {
		const struct ctl_instance *instance = selection->instances[i];

		if (ctl_services_may_read(&sieve, instance->service)) {
			selection->instances[kept++] = instance;
		} else {
			ctl_instance_drop(instance);
		}
	}
	selection->count = kept;
}

void ctl_services_get_targets(const struct ctl_http_call *call)
{
	struct ctl_services_view view;
	struct ctl_lookup_query lookup;
	struct list *list;

	if (!ctl_services_query(call, &lookup) || !ctl_services_view(call, &lookup, &view))
		return;
	list = ctl_heap_take(1, sizeof(*list));
	list->selection =
		ctl_services_select(ctl_catalog_lock(call->daemon->catalog), &lookup, SIZE_MAX);
	ctl_catalog_unlock(call->daemon->catalog);
	keep_readable(call, &list->selection);
	call->answer->type = "application/json";
	call->answer->stream = list;
	call->answer->more = read_list;
	call->answer->close = close_list;
}
