/*
 * The lanes of the audit. Owns their entries, which a crash loses.
 */
#include "control/gate/backlog.h"

#include "control/base/heap.h"
#include "control/base/resource.h"

#include <stdlib.h>
#include <string.h>

#define SECOND 1000000000ull

static const struct {
	uint32_t places;
	qr_ns pause; /* between two writes, once the burst is used up; 0: it is not folded */
} limits[CTL_BACKLOG_LANES] = {
	[CTL_BACKLOG_CHANGES] = {4096, 0},
	[CTL_BACKLOG_GRANTED] = {256, 5 * SECOND},
	[CTL_BACKLOG_KNOWN] = {256, 5 * SECOND},
	[CTL_BACKLOG_STRANGERS] = {64, 60 * SECOND},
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
		queue->overflow = lane == CTL_BACKLOG_CHANGES ? lost : folded;
		queue->overflow.time_ms = entry->time_ms;
		queue->overflow.node = entry->node;
	}
	queue->overflow.count += entry->count;
}

bool ctl_backlog_add(struct ctl_backlog *backlog, enum ctl_backlog_lane lane,
		     const struct ctl_audit_entry *entry)
{
	struct ctl_backlog_queue *queue = &backlog->lanes[lane];

	for (uint32_t i = 0; limits[lane].pause != 0 && i < queue->count; i++) {
		if (is_alike(&queue->entries[i], entry)) {
			queue->entries[i].count += entry->count;
			return true;
		}
	}
	if (queue->count == limits[lane].places) {
		count_overflow(queue, lane, entry);
		return false;
	}
	queue->entries = ctl_heap_resize(queue->entries, queue->count + 1, sizeof(*entry));
	queue->entries[queue->count++] = *entry;
	return true;
}

static qr_ns due_of(const struct ctl_backlog *backlog, unsigned lane)
{
	const struct ctl_backlog_queue *queue = &backlog->lanes[lane];
	qr_ns credit = (CTL_BACKLOG_BURST - 1) * limits[lane].pause;

	if (queue->count == 0)
		return UINT64_MAX;
	if (limits[lane].pause == 0 || queue->taken == 0)
		return 0;
	return queue->rested > queue->taken + SECOND + credit ? queue->rested - credit
							      : queue->taken + SECOND;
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

static void empty(struct ctl_backlog_queue *queue, json_t *records)
{
	for (uint32_t i = 0; i < queue->count; i++)
		insert(records, &queue->entries[i]);
	if (queue->overflow.count > 0)
		insert(records, &queue->overflow);
	queue->count = 0;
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
		empty(queue, records);
	}
	return records;
}

void ctl_backlog_fini(struct ctl_backlog *backlog)
{
	for (unsigned lane = 0; lane < CTL_BACKLOG_LANES; lane++)
		free(backlog->lanes[lane].entries);
	*backlog = (struct ctl_backlog){0};
}
