/*
 * The lanes of the audit. Owns their entries, which a crash loses.
 */
#include "control/daemon/gate/backlog.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/resource.h"

#include <stdlib.h>
#include <string.h>

#define HOLD (600 * QR_SECOND)

static const struct {
	uint32_t places;
	qr_ns pause; /* between two writes, once the burst is used up; 0: it is not folded */
	bool holds_repeats;
} limits[CTL_BACKLOG_LANES] = {
	[CTL_BACKLOG_CHANGES] = {4096, 0, false},
	[CTL_BACKLOG_DATA] = {1024, 5 * QR_SECOND, true},
	[CTL_BACKLOG_GRANTED] = {256, 5 * QR_SECOND, false},
	[CTL_BACKLOG_KNOWN] = {256, 5 * QR_SECOND, true},
	[CTL_BACKLOG_STRANGERS] = {64, 60 * QR_SECOND, true},
};

static const char *or_none(const char *text)
{
	return text[0] != '\0' ? text : NULL;
}

#define ENTRY(X)                                                                                   \
	X(WHOLE, time_ms, "Since 1970; of the first, if there were several", entry->time_ms)       \
	X(TEXT, subject, "The subject, real or claimed; null: anonymous", or_none(entry->subject), \
	  .none = true)                                                                            \
	X(TEXT, from, "An address, or a user at the Unix socket", or_none(entry->from),            \
	  .none = true)                                                                            \
	X(NODE, node, "Where it happened", entry->node)                                            \
	X(TEXT, action, "An operationId, a step of a login, or a request to a node",               \
	  entry->action)                                                                           \
	X(TEXT, object, "The target of the action", or_none(entry->object), .none = true)          \
	X(TEXT, result, "ok, or a word for what was wrong", entry->result)                         \
	X(WHOLE, count, "How often", entry->count)
#define RECORD(X) X(WHOLE, offset, "In the audit log", 0) ENTRY(X)
const struct ctl_resource ctl_audit_record = CTL_RESOURCE("AuditRecord", RECORD);

static bool is_alike(const struct ctl_audit_entry *one, const struct ctl_audit_entry *other)
{
	return one->node == other->node && strcmp(one->subject, other->subject) == 0 &&
	       strcmp(one->from, other->from) == 0 && strcmp(one->action, other->action) == 0 &&
	       strcmp(one->object, other->object) == 0 && strcmp(one->result, other->result) == 0;
}

static void count_overflow(struct ctl_backlog_queue *queue, enum ctl_backlog_lane lane,
			   const struct ctl_audit_entry *entry)
{
	static const struct ctl_audit_entry lost = {.action = "changes", .result = "lost"};
	static const struct ctl_audit_entry folded = {.action = "others", .result = "folded"};

	if (queue->overflow.count == 0) {
		queue->overflow = lane <= CTL_BACKLOG_DATA ? lost : folded;
		queue->overflow.time_ms = entry->time_ms;
		queue->overflow.node = entry->node;
	}
	queue->overflow.count += entry->count;
}

bool ctl_backlog_add(struct ctl_backlog *backlog, enum ctl_backlog_lane lane,
		     const struct ctl_audit_entry *entry)
{
	struct ctl_backlog_queue *queue = &backlog->lanes[lane];
	struct ctl_audit_entry *spare = NULL; /* the oldest entry without repeats */

	for (uint32_t i = 0; limits[lane].pause != 0 && i < queue->count; i++) {
		struct ctl_audit_entry *known = &queue->entries[i];

		if (is_alike(known, entry)) {
			if (known->count == 0)
				known->time_ms = entry->time_ms;
			known->count += entry->count;
			return true;
		}
		if (known->count == 0 && (spare == NULL || known->held_until < spare->held_until))
			spare = known;
	}
	if (queue->count == limits[lane].places) {
		if (spare != NULL) {
			*spare = *entry;
		} else {
			count_overflow(queue, lane, entry);
		}
		return spare != NULL;
	}
	queue->entries = ctl_heap_resize(queue->entries, queue->count + 1, sizeof(*entry));
	queue->entries[queue->count++] = *entry;
	return true;
}

/* When the first entry may be written. A lane that has overflowed holds nothing back. */
static qr_ns first_release(const struct ctl_backlog_queue *queue)
{
	qr_ns first = queue->overflow.count > 0 ? 0 : UINT64_MAX;

	for (uint32_t i = 0; first != 0 && i < queue->count; i++) {
		if (queue->entries[i].count > 0 && queue->entries[i].held_until < first)
			first = queue->entries[i].held_until;
	}
	return first;
}

static qr_ns due_of(const struct ctl_backlog *backlog, unsigned lane)
{
	const struct ctl_backlog_queue *queue = &backlog->lanes[lane];
	qr_ns credit = (CTL_BACKLOG_BURST - 1) * limits[lane].pause;
	qr_ns release = first_release(queue);
	qr_ns turn;

	if (limits[lane].pause == 0 || queue->taken == 0)
		return release;
	turn = queue->rested > queue->taken + QR_SECOND + credit ? queue->rested - credit
								 : queue->taken + QR_SECOND;
	return turn > release ? turn : release;
}

qr_ns ctl_backlog_due(const struct ctl_backlog *backlog)
{
	qr_ns due = UINT64_MAX;

	for (unsigned lane = 0; lane < CTL_BACKLOG_LANES; lane++)
		due = due_of(backlog, lane) < due ? due_of(backlog, lane) : due;
	return due;
}

/* Lanes are nearly in order, so the place is near the end. */
static void insert(json_t *records, const struct ctl_audit_entry *entry)
{
	size_t at = json_array_size(records);

	while (at > 0 &&
	       json_integer_value(json_object_get(json_array_get(records, at - 1), "time_ms")) >
		       (json_int_t)entry->time_ms)
		at--;
	(void)json_array_insert_new(records, at, CTL_OBJECT(ENTRY));
}

static void empty(struct ctl_backlog_queue *queue, bool takes_held, qr_ns now, json_t *records)
{
	for (uint32_t i = 0; i < queue->count; i++) {
		struct ctl_audit_entry *entry = &queue->entries[i];

		if (entry->count == 0 || (entry->held_until > now && !takes_held))
			continue;
		insert(records, entry);
		entry->count = 0;
		entry->held_until = now + HOLD;
	}
	if (queue->overflow.count > 0)
		insert(records, &queue->overflow);
	queue->overflow.count = 0;
}

json_t *ctl_backlog_take(struct ctl_backlog *backlog, qr_ns now)
{
	bool takes_all = now == UINT64_MAX || backlog->lanes[CTL_BACKLOG_CHANGES].count > 0;
	json_t *records = json_array();

	for (unsigned lane = CTL_BACKLOG_LANES; lane-- > 0;) {
		struct ctl_backlog_queue *queue = &backlog->lanes[lane];

		if (!takes_all && due_of(backlog, lane) > now)
			continue;
		if (!takes_all) {
			queue->taken = now;
			queue->rested =
				(queue->rested > now ? queue->rested : now) + limits[lane].pause;
		}
		empty(queue, takes_all || queue->overflow.count > 0, now, records);
		if (!limits[lane].holds_repeats)
			queue->count = 0;
	}
	return records;
}

void ctl_backlog_fini(struct ctl_backlog *backlog)
{
	for (unsigned lane = 0; lane < CTL_BACKLOG_LANES; lane++)
		free(backlog->lanes[lane].entries);
	*backlog = (struct ctl_backlog){0};
}
