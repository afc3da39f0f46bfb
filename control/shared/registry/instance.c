/*
 * An instance is one block: the struct, its two lists, its texts, and its JSON. Snapshots and the
 * digest contain that JSON, so a change to it is a new version of the format.
 */
#include "control/shared/registry/draft.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

/* Escaping makes a text at most six times as long; 1 KiB is for names and numbers. */
#define STATE_BYTES_MAX                                                                            \
	(6 * (CTL_SERVICE_OWNER_MAX + (CTL_INSTANCE_HISTORY_MAX + 1) * CTL_INSTANCE_CAUSE_MAX) +   \
	 1024)

const char *const ctl_instance_healths[] = {"passing", "critical", NULL};
const char *const ctl_instance_schemes[] = {"http", "https", NULL};
const char *const ctl_check_kinds[] = {"none", "ttl", "http", "tcp", NULL};

/* ---- as JSON ---- */

static void write_check(struct ctl_registry_writer *writer, const struct ctl_instance_check *check)
{
	if (check->kind == CTL_CHECK_NONE) {
		ctl_registry_write_raw(writer, ",\"check\":null");
		return;
	}
	ctl_registry_write_string(writer, ",\"check\":{\"kind\":", ctl_check_kinds[check->kind]);
	if (check->kind == CTL_CHECK_HTTP)
		ctl_registry_write_string(writer, ",\"path\":", check->path);
	if (check->kind == CTL_CHECK_TTL) {
		ctl_registry_write_number(writer, ",\"ttl_ms\":", check->ttl_ms);
	} else {
		ctl_registry_write_number(writer, ",\"interval_ms\":", check->interval_ms);
		ctl_registry_write_number(writer, ",\"timeout_ms\":", check->timeout_ms);
		ctl_registry_write_number(writer, ",\"failures\":", check->failures);
		ctl_registry_write_number(writer, ",\"passes\":", check->passes);
	}
	ctl_registry_write_raw(writer, "}");
}

void ctl_instance_write_registration(struct ctl_registry_writer *writer,
				     const struct ctl_instance *instance)
{
	ctl_registry_write_string(writer, "{\"service\":", instance->service);
	ctl_registry_write_string(writer, ",\"id\":", instance->id);
	ctl_registry_write_string(writer, ",\"address\":", instance->address);
	ctl_registry_write_number(writer, ",\"port\":", instance->port);
	ctl_registry_write_string(writer, ",\"scheme\":", ctl_instance_schemes[instance->scheme]);
	ctl_registry_write_number(writer, ",\"weight\":", instance->weight);
	ctl_registry_write_string(writer, ",\"zone\":", instance->zone);
	ctl_registry_write_raw(writer, ",\"tags\":[");
	for (uint32_t i = 0; i < instance->tag_count; i++)
		ctl_registry_write_string(writer, i > 0 ? "," : "", instance->tags[i]);
	ctl_registry_write_raw(writer, "],\"metadata\":{");
	for (uint32_t i = 0; i < instance->pair_count; i++) {
		ctl_registry_write_string(writer, i > 0 ? "," : "", instance->metadata[i].key);
		ctl_registry_write_string(writer, ":", instance->metadata[i].value);
	}
	ctl_registry_write_raw(writer, "}");
	write_check(writer, &instance->check);
	ctl_registry_write_number(writer, ",\"remove_after_ms\":", instance->remove_after_ms);
	if (instance->source[0] != '\0')
		ctl_registry_write_string(writer, ",\"source\":", instance->source);
}

static void write_state(struct ctl_registry_writer *writer, const struct ctl_instance *draft)
{
	const struct ctl_instance_transition *now = &draft->history[0];

	ctl_registry_write_string(writer, ",\"owner\":", draft->owner);
	ctl_registry_write_number(writer, ",\"index\":", draft->index);
	ctl_registry_write_number(writer, ",\"registered\":", draft->registered);
	ctl_registry_write_string(writer, ",\"health\":", ctl_instance_healths[now->health]);
	ctl_registry_write_string(writer, ",\"cause\":", now->cause);
	ctl_registry_write_number(writer, ",\"since_ms\":", now->at_ms);
}

static void write_history(struct ctl_registry_writer *writer, const struct ctl_instance *draft)
{
	ctl_registry_write_raw(writer, ",\"history\":[");
	for (uint32_t i = 0; i < draft->history_count; i++) {
		const struct ctl_instance_transition *transition = &draft->history[i];

		ctl_registry_write_string(writer, i > 0 ? "},{\"health\":" : "{\"health\":",
					  ctl_instance_healths[transition->health]);
		ctl_registry_write_number(writer, ",\"at_ms\":", transition->at_ms);
		ctl_registry_write_string(writer, ",\"cause\":", transition->cause);
	}
	ctl_registry_write_raw(writer, "}]}");
}

/* ---- making ---- */

bool ctl_instance_is_same_registration(const struct ctl_instance *a, const struct ctl_instance *b)
{
	return a->registration_bytes == b->registration_bytes &&
	       memcmp(a->json, b->json, a->registration_bytes) == 0;
}

void ctl_instance_set_health(struct ctl_instance *draft, struct ctl_instance_transition now)
{
	if (draft->history_count > 0 && draft->history[0].health == now.health) {
		draft->history[0].cause = now.cause;
		return;
	}
	memmove(draft->history + 1, draft->history, sizeof(draft->history) - sizeof(now));
	draft->history[0] = now;
	if (draft->history_count < CTL_INSTANCE_HISTORY_MAX)
		draft->history_count++;
}

struct ctl_instance ctl_instance_draft_of(const struct ctl_instance *instance)
{
	struct ctl_instance draft = {0};

	/* Other threads count references meanwhile. */
	memcpy(&draft, instance, offsetof(struct ctl_instance, references));
	return draft;
}

/* A writer without room only measures. */
static void move_text(struct ctl_registry_writer *writer, const char **text)
{
	size_t at = writer->used;

	ctl_registry_write(writer, *text, strlen(*text) + 1);
	if (writer->room != 0)
		*text = writer->bytes + at;
}

static void move_texts(struct ctl_registry_writer *writer, struct ctl_instance *instance)
{
	move_text(writer, &instance->id);
	move_text(writer, &instance->service);
	move_text(writer, &instance->owner);
	move_text(writer, &instance->address);
	move_text(writer, &instance->zone);
	move_text(writer, &instance->source);
	move_text(writer, &instance->check.path);
	for (uint32_t i = 0; i < instance->tag_count; i++)
		move_text(writer, (const char **)&instance->tags[i]);
	for (uint32_t i = 0; i < instance->pair_count; i++) {
		move_text(writer, (const char **)&instance->metadata[i].key);
		move_text(writer, (const char **)&instance->metadata[i].value);
	}
	for (uint32_t i = 0; i < instance->history_count; i++)
		move_text(writer, &instance->history[i].cause);
	move_text(writer, &instance->json);
}

static struct ctl_instance *copy(struct ctl_instance *from)
{
	size_t tags_bytes = from->tag_count * sizeof(from->tags[0]);
	size_t pairs_bytes = from->pair_count * sizeof(from->metadata[0]);
	struct ctl_registry_writer block = {.used = sizeof(*from) + tags_bytes + pairs_bytes};
	struct ctl_instance *instance;

	move_texts(&block, from);
	instance = ctl_heap_take(1, block.used);
	block = (struct ctl_registry_writer){(char *)instance, block.used, 0};
	ctl_registry_write(&block, (const char *)from, sizeof(*from));
	instance->tags = (const char *const *)(void *)(block.bytes + block.used);
	ctl_registry_write(&block, (const char *)from->tags, tags_bytes);
	instance->metadata = (const struct ctl_instance_pair *)(void *)(block.bytes + block.used);
	ctl_registry_write(&block, (const char *)from->metadata, pairs_bytes);
	move_texts(&block, instance);
	QR_ASSERT(block.used == block.room);
	return instance;
}

struct ctl_instance *ctl_instance_make(const struct ctl_instance *draft)
{
	char json[CTL_INSTANCE_BYTES_MAX + STATE_BYTES_MAX];
	struct ctl_registry_writer writer = {json, sizeof(json), 0};
	struct ctl_instance whole = ctl_instance_draft_of(draft);
	struct ctl_instance *instance;

	QR_ASSERT(draft->history_count > 0);
	ctl_registry_write(&writer, draft->json, draft->registration_bytes);
	write_state(&writer, draft);
	whole.brief_bytes = writer.used;
	write_history(&writer, draft);
	QR_ASSERT(writer.used < writer.room);
	json[writer.used] = '\0';
	whole.json = json;
	whole.json_bytes = writer.used;

	instance = copy(&whole);
	instance->health = instance->history[0].health;
	instance->cause = instance->history[0].cause;
	instance->since_ms = instance->history[0].at_ms;
	instance->hash = qr_crc64(qr_crc64(0, draft->service, strlen(draft->service) + 1),
				  draft->id, strlen(draft->id));
	atomic_init(&instance->references, 1);
	return instance;
}

/* ---- using ---- */

void ctl_registry_release(const atomic_uint *references, const void *block)
{
	/* Pairs with itself: the thread that frees the block has seen all others finish with it. */
	if (atomic_fetch_sub_explicit((atomic_uint *)references, 1, memory_order_acq_rel) == 1)
		free((void *)block);
}

const struct ctl_instance *ctl_instance_keep(const struct ctl_instance *instance)
{
	ctl_registry_share(&instance->references);
	return instance;
}

void ctl_instance_drop(const struct ctl_instance *instance)
{
	if (instance != NULL)
		ctl_registry_release(&instance->references, instance);
}

bool ctl_instance_has_tag(const struct ctl_instance *instance, const char *tag)
{
	for (uint32_t i = 0; i < instance->tag_count; i++) {
		if (strcmp(instance->tags[i], tag) == 0)
			return true;
	}
	return false;
}

/* Output number `node` of splitmix64, seeded with the hash. */
static uint64_t score(uint64_t hash, qr_node node)
{
	uint64_t mixed = hash + node * 0x9e3779b97f4a7c15u;

	mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9u;
	mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebu;
	return mixed ^ (mixed >> 31);
}

qr_node ctl_instance_assigned(const struct ctl_instance *instance, qr_nodes live)
{
	qr_node best = 0;

	while (live != 0) {
		qr_node node = qr_nodes_take(&live);

		if (best == 0 || score(instance->hash, node) > score(instance->hash, best))
			best = node;
	}
	return best;
}
