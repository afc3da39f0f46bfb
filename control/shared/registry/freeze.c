/*
 * Writing a snapshot. Freezing takes a reference to everything and copies the few members that
 * change; another thread then turns that into items, and the items into pieces. The digest is the
 * checksum of these items, so it covers exactly what a snapshot restores.
 */
#include "control/shared/registry/internal.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "control/shared/base/heap.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum kind { KIND_SERVICE, KIND_INSTANCE, KIND_OUTCOME };

struct entry {
	enum kind kind;
	const void *thing;
	uint64_t number; /* a service's index; an instance's holders */
};

/** Its items are the head, the entries, the changes and the end. */
struct ctl_registry_frozen {
	struct registry_head head;
	size_t entry_count;
	struct entry *entries;
	size_t change_count;
	struct registry_change *changes;

	size_t written; /* items */
	uint64_t pieces;
	uint64_t digest;
};

/* ---- freezing ---- */

static bool freeze_instance(const struct ctl_instance *instance, void *context)
{
	struct ctl_registry_frozen *frozen = context;

	frozen->entries[frozen->entry_count++] =
		(struct entry){KIND_INSTANCE, ctl_instance_keep(instance), instance->holders};
	return true;
}

static void freeze_changes(struct ctl_registry_frozen *frozen, const struct ctl_registry *registry)
{
	frozen->changes = ctl_heap_take(registry->change_count + 1, sizeof(frozen->changes[0]));
	for (uint64_t i = ctl_registry_oldest(registry); i <= registry->head.index; i++) {
		const struct registry_change *change =
			&registry->changes[i % CTL_REGISTRY_CHANGES_MAX];

		ctl_registry_share(change->deleted != NULL ? &change->deleted->references
							   : &change->shown.instance->references);
		frozen->changes[frozen->change_count++] = *change;
	}
}

struct ctl_registry_frozen *ctl_registry_freeze(const struct ctl_registry *registry)
{
	size_t count = (size_t)registry->totals.services +
		       registry->totals.counts[CTL_INSTANCE_ANY] + registry->outcome_count;
	struct ctl_registry_frozen *frozen = ctl_heap_take(1, sizeof(*frozen));
	const struct registry_service *service;
	struct ctl_order_cursor cursor;

	frozen->head = registry->head;
	frozen->entries = ctl_heap_resize(NULL, count + 1, sizeof(frozen->entries[0]));
	ctl_order_begin(&cursor, registry->services, CTL_ORDER_ALL, (struct ctl_order_key){0});
	while ((service = ctl_order_next(&cursor)) != NULL) {
		ctl_registry_share(&service->references);
		frozen->entries[frozen->entry_count++] =
			(struct entry){KIND_SERVICE, service, service->shown.index};
		(void)ctl_registry_walk(&service->shown, CTL_INSTANCE_ANY, NULL, freeze_instance,
					frozen);
	}
	for (uint32_t i = 0; i < registry->outcome_count; i++) {
		const struct registry_outcome *outcome = ctl_registry_outcome_at(registry, i);

		ctl_registry_share(&outcome->references);
		frozen->entries[frozen->entry_count++] = (struct entry){KIND_OUTCOME, outcome, 0};
	}
	QR_ASSERT(frozen->entry_count == count);
	freeze_changes(frozen, registry);
	return frozen;
}

void ctl_registry_thaw(struct ctl_registry_frozen *frozen)
{
	if (frozen == NULL)
		return;
	for (size_t i = 0; i < frozen->entry_count; i++) {
		const struct registry_service *service = frozen->entries[i].thing;
		const struct registry_outcome *outcome = frozen->entries[i].thing;

		if (frozen->entries[i].kind == KIND_SERVICE) {
			ctl_registry_release(&service->references, service);
		} else if (frozen->entries[i].kind == KIND_OUTCOME) {
			ctl_registry_release(&outcome->references, outcome);
		} else {
			ctl_instance_drop(frozen->entries[i].thing);
		}
	}
	for (size_t i = 0; i < frozen->change_count; i++)
		ctl_registry_change_drop(&frozen->changes[i]);
	free(frozen->entries);
	free(frozen->changes);
	free(frozen);
}

/* ---- items, each without its closing bracket ---- */

static void write_nodes(struct ctl_registry_writer *writer, qr_nodes nodes)
{
	ctl_registry_write_raw(writer, ",[");
	for (const char *comma = ""; nodes != 0; comma = ",")
		ctl_registry_write_number(writer, comma, qr_nodes_take(&nodes));
	ctl_registry_write_raw(writer, "]");
}

static void write_head(struct ctl_registry_writer *writer, const struct ctl_registry_frozen *frozen)
{
	const struct registry_head *head = &frozen->head;

	ctl_registry_write_number(writer, "[\"registry\",", CTL_REGISTRY_VERSION);
	ctl_registry_write_number(writer, ",", head->next);
	ctl_registry_write_number(writer, ",", head->last);
	ctl_registry_write_number(writer, ",", head->skipped);
	ctl_registry_write_number(writer, ",", head->later);
	ctl_registry_write_number(writer, ",", head->index - frozen->change_count);
	ctl_registry_write_number(writer, ",", head->daemons.roster);
	write_nodes(writer, head->daemons.live);
	ctl_registry_write_raw(writer, ",[");
	for (unsigned node = 1, count = 0; node <= QR_NODE_MAX; node++) {
		if (head->daemons.reports[node] == 0)
			continue;
		ctl_registry_write_number(writer, count++ > 0 ? ",[" : "[", node);
		ctl_registry_write_number(writer, ",", head->daemons.reports[node]);
		ctl_registry_write_number(writer, ",", head->daemons.doubts[node]);
		ctl_registry_write_raw(writer, "]");
	}
	ctl_registry_write_raw(writer, "]");
}

static void write_entry(struct ctl_registry_writer *writer, const struct entry *entry)
{
	const struct ctl_registry_service *service = entry->thing;
	const struct registry_outcome *outcome = entry->thing;
	const struct ctl_instance *instance = entry->thing;

	switch (entry->kind) {
	case KIND_SERVICE:
		ctl_registry_write_string(writer, "[\"service\",", service->name);
		ctl_registry_write_string(writer, ",", service->owner);
		ctl_registry_write_number(writer, ",", service->created);
		ctl_registry_write_number(writer, ",", service->created_ms);
		ctl_registry_write_number(writer, ",", entry->number);
		break;
	case KIND_INSTANCE:
		ctl_registry_write_raw(writer, "[\"instance\",");
		ctl_registry_write(writer, instance->json, instance->json_bytes);
		write_nodes(writer, entry->number);
		break;
	case KIND_OUTCOME:
		ctl_registry_write_string(writer, "[\"outcome\",", outcome->id);
		ctl_registry_write_number(writer, ",", outcome->request);
		ctl_registry_write_number(writer, ",", outcome->offset);
		ctl_registry_write_string(writer, ",", outcome->problem);
		if (outcome->problem[0] != '\0') {
			ctl_registry_write_string(writer, ",", outcome->text);
		} else {
			ctl_registry_write_raw(writer, ",");
			ctl_registry_write_raw(writer, outcome->text);
		}
		break;
	}
}

static void write_change(struct ctl_registry_writer *writer,
			 const struct ctl_registry_change *change)
{
	ctl_registry_write_string(writer, "[\"change\",", ctl_registry_change_kinds[change->kind]);
	ctl_registry_write_number(writer, ",", change->at_ms);
	if (change->instance == NULL) {
		ctl_registry_write_string(writer, ",", change->service);
		return;
	}
	ctl_registry_write_raw(writer, ",");
	ctl_registry_write(writer, change->instance->json, change->instance->json_bytes);
}

/* ---- pieces ---- */

static size_t item_count(const struct ctl_registry_frozen *frozen)
{
	return 1 + frozen->entry_count + frozen->change_count + 1;
}

/* Add the next item behind a comma. False: it does not fit, and the writer is as before. */
static bool write_item(struct ctl_registry_writer *writer, struct ctl_registry_frozen *frozen)
{
	size_t before = writer->used;
	size_t at = frozen->written;
	bool is_end = at == item_count(frozen) - 1;
	char digest[17];

	ctl_registry_write_raw(writer, ",");
	if (at == 0) {
		write_head(writer, frozen);
	} else if (at <= frozen->entry_count) {
		write_entry(writer, &frozen->entries[at - 1]);
	} else if (!is_end) {
		write_change(writer, &frozen->changes[at - 1 - frozen->entry_count].shown);
	} else {
		(void)snprintf(digest, sizeof(digest), "%016" PRIx64, frozen->digest);
		ctl_registry_write_string(writer, "[\"end\",", digest);
	}
	ctl_registry_write_raw(writer, "]");
	if (writer->used > writer->room) {
		writer->used = before;
		return false;
	}
	if (!is_end) {
		frozen->digest =
			qr_crc64(frozen->digest, writer->bytes + before, writer->used - before);
	}
	frozen->written++;
	return true;
}

char *ctl_registry_piece(struct ctl_registry_frozen *frozen, size_t *ret_size_bytes)
{
	struct ctl_registry_writer writer = {.room = CTL_REGISTRY_PIECE_MAX - 1};
	size_t first = frozen->written;

	if (first == item_count(frozen))
		return NULL;
	writer.bytes = ctl_heap_resize(NULL, CTL_REGISTRY_PIECE_MAX + 1, 1);
	ctl_registry_write_number(&writer, "[", frozen->pieces++);
	while (frozen->written < item_count(frozen) && write_item(&writer, frozen))
		continue;
	QR_ASSERT(frozen->written > first);
	memcpy(writer.bytes + writer.used, "]", 2);
	*ret_size_bytes = writer.used + 1;
	return writer.bytes;
}

uint64_t ctl_registry_digest(const struct ctl_registry *registry)
{
	struct ctl_registry_frozen *frozen = ctl_registry_freeze(registry);
	size_t size_bytes;
	uint64_t digest;
	char *piece;

	while ((piece = ctl_registry_piece(frozen, &size_bytes)) != NULL)
		free(piece);
	digest = frozen->digest;
	ctl_registry_thaw(frozen);
	return digest;
}
