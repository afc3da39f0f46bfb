/*
 * The reports of daemons: what they saw of instances, and of each other. A report can reach the log
 * long after its daemon wrote it, or twice, so it says what it relied on, and counts only as far as
 * that is still true:
 *
 *   `after`       no other report of this daemon came in between
 *   `roster`      the live daemons, and so all assignments, are the same
 *   `registered`  the instance is the one that the daemon watched
 *
 * A daemon that goes down keeps its holds. If it lost them, another holder's lapse could make an
 * instance critical that was renewing at the dead daemon a moment ago.
 */
#include "control/shared/registry/internal.h"

#include "control/shared/base/fields.h"
#include "control/shared/base/json.h"

#include <inttypes.h>
#include <string.h>

struct report {
	struct ctl_registry *registry;
	const struct registry_request *request;
	qr_node daemon;
	uint64_t after;
	uint64_t roster;
};

/** @return whether the item was true, and applied. */
typedef bool apply_item(const struct report *report, const json_t *item);

/* ---- instances ---- */

/* NULL: it is gone, or was registered anew. */
static struct ctl_instance *find(const struct report *report, const json_t *item)
{
	const struct ctl_instance *instance = ctl_registry_instance(
		report->registry, ctl_json_word(item, "service"), ctl_json_word(item, "id"));

	if (instance == NULL || instance->registered != ctl_json_number(item, "registered"))
		return NULL;
	return (struct ctl_instance *)instance;
}

static bool is_assigned(const struct report *report, const struct ctl_instance *instance)
{
	const struct ctl_registry_daemons *daemons = &report->registry->head.daemons;

	return report->roster == daemons->roster &&
	       ctl_instance_assigned(instance, daemons->live) == report->daemon;
}

static void set_health(const struct report *report, const struct ctl_instance *instance,
		       enum ctl_instance_health health, const char *cause)
{
	uint64_t at_ms = report->request->at_ms;
	struct ctl_instance draft;

	if (instance->health == health && strcmp(instance->cause, cause) == 0)
		return;
	draft = ctl_instance_draft_of(instance);
	draft.index = report->registry->head.index + 1;
	ctl_instance_set_health(&draft, (struct ctl_instance_transition){health, at_ms, cause});
	ctl_registry_put(report->registry, ctl_instance_make(&draft), CTL_REGISTRY_HEALTH, at_ms);
}

static bool hold(const struct report *report, const json_t *item)
{
	struct ctl_instance *instance = find(report, item);

	if (instance == NULL || instance->check.kind != CTL_CHECK_TTL)
		return false;
	instance->holders |= qr_nodes_of(report->daemon);
	set_health(report, instance, CTL_INSTANCE_PASSING, "");
	return true;
}

static bool may_lapse(const struct report *report, const struct ctl_instance *instance,
		      uint64_t holder)
{
	if (holder == 0)
		return instance->holders == 0 && is_assigned(report, instance);
	if (holder > QR_NODE_MAX || !qr_nodes_has(instance->holders, (qr_node)holder))
		return false;
	return holder == report->daemon ||
	       (!qr_nodes_has(report->registry->head.daemons.live, (qr_node)holder) &&
		is_assigned(report, instance));
}

static bool lapse(const struct report *report, const json_t *item)
{
	struct ctl_instance *instance = find(report, item);
	uint64_t holder = ctl_json_number(item, "holder");
	char cause[64];

	if (instance == NULL || instance->check.kind != CTL_CHECK_TTL ||
	    !may_lapse(report, instance, holder))
		return false;
	instance->holders &= ~qr_nodes_of((qr_node)holder);
	if (instance->holders == 0) {
		uint32_t ttl_ms = instance->check.ttl_ms;
		bool is_seconds = ttl_ms % 1000 == 0;

		(void)snprintf(cause, sizeof(cause), "no renewal within its TTL of %u %s",
			       is_seconds ? ttl_ms / 1000 : ttl_ms, is_seconds ? "s" : "ms");
		set_health(report, instance, CTL_INSTANCE_CRITICAL, cause);
	}
	return true;
}

static bool judge(const struct report *report, const json_t *item)
{
	static const struct ctl_field field = CTL_FIELD(WORD, "health", struct ctl_instance, health,
							.words = ctl_instance_healths);
	const struct ctl_instance *instance = find(report, item);
	char cause[CTL_INSTANCE_CAUSE_MAX + 1];
	enum ctl_instance_health health;

	if (instance == NULL || !is_assigned(report, instance) ||
	    (instance->check.kind != CTL_CHECK_HTTP && instance->check.kind != CTL_CHECK_TCP) ||
	    !ctl_field_read(&field, json_object_get(item, "health"), &health))
		return false;
	ctl_registry_cut(cause, sizeof(cause), ctl_json_word(item, "cause"));
	set_health(report, instance, health, cause);
	return true;
}

static bool expire(const struct report *report, const json_t *item)
{
	const struct ctl_instance *instance = find(report, item);

	if (instance == NULL || !is_assigned(report, instance) ||
	    instance->health != CTL_INSTANCE_CRITICAL || instance->remove_after_ms == 0 ||
	    instance->index != ctl_json_number(item, "index"))
		return false;
	ctl_registry_remove(report->registry, instance, CTL_REGISTRY_EXPIRED,
			    report->request->at_ms);
	return true;
}

/* ---- daemons ---- */

static void set_live(struct ctl_registry_daemons *daemons, qr_node node, bool is_live)
{
	if (qr_nodes_has(daemons->live, node) != is_live) {
		daemons->live ^= qr_nodes_of(node);
		daemons->roster++;
	}
	daemons->doubted &= ~qr_nodes_of(node);
	daemons->doubts[node] = 0;
}

/* The live daemon that the item is about; 0: none. */
static qr_node subject_of(const struct report *report, const json_t *item)
{
	uint64_t node = ctl_json_number(item, "of");

	if (node > QR_NODE_MAX || !qr_nodes_has(report->registry->head.daemons.live, (qr_node)node))
		return 0;
	return (qr_node)node;
}

static bool doubt(const struct report *report, const json_t *item)
{
	struct ctl_registry_daemons *daemons = &report->registry->head.daemons;
	qr_node node = subject_of(report, item);

	if (node == 0 || node == report->daemon)
		return false;
	if (!qr_nodes_has(daemons->doubted, node))
		daemons->doubts[node] = report->request->offset;
	daemons->doubted |= qr_nodes_of(node);
	return true;
}

static bool put_down(const struct report *report, const json_t *item)
{
	struct ctl_registry_daemons *daemons = &report->registry->head.daemons;
	qr_node node = subject_of(report, item);

	if (!qr_nodes_has(daemons->doubted, node) ||
	    daemons->doubts[node] != ctl_json_number(item, "doubt"))
		return false;
	set_live(daemons, node, false);
	return true;
}

/* ---- the record ---- */

#define FIELD_COUNT 3

static const struct ctl_field fields[FIELD_COUNT] = {
	CTL_FIELD(NODE, "daemon", struct report, daemon),
	CTL_FIELD(WHOLE, "after", struct report, after),
	CTL_FIELD(WHOLE, "roster", struct report, roster),
};
static const char *const arguments[] = {"daemon",   "after",	"roster", "holds", "lapses",
					"verdicts", "removals", "doubts", "downs", NULL};
static const char *const *const lists = arguments + FIELD_COUNT;
static apply_item *const appliers[] = {hold, lapse, judge, expire, doubt, put_down};

static bool read_report(struct report *report)
{
	const struct registry_request *request = report->request;

	if (!ctl_registry_has_only(request->args, arguments, CTL_RECORD_REPORT, request->refusal))
		return false;
	for (size_t i = 0; i < FIELD_COUNT; i++) {
		if (!ctl_field_read(&fields[i], json_object_get(request->args, fields[i].name),
				    (char *)report + fields[i].offset)) {
			return ctl_registry_refuse(request->refusal, "bad-argument",
						   "'%s' is missing or out of range: correct it",
						   fields[i].name);
		}
	}
	for (size_t i = 0; lists[i] != NULL; i++) {
		const json_t *list = ctl_registry_member(request->args, lists[i]);

		if (list != NULL &&
		    (!json_is_array(list) || json_array_size(list) > CTL_REGISTRY_BATCH_MAX)) {
			return ctl_registry_refuse(request->refusal, "bad-argument",
						   "'%s' must list at most %d items: correct it",
						   lists[i], CTL_REGISTRY_BATCH_MAX);
		}
	}
	return true;
}

bool ctl_registry_report(struct ctl_registry *registry, const struct registry_request *request)
{
	struct ctl_registry_daemons *daemons = &registry->head.daemons;
	struct report report = {.registry = registry, .request = request};
	uint64_t counts[2] = {0}; /* ignored, applied */

	if (!read_report(&report))
		return false;
	if (report.after != daemons->reports[report.daemon]) {
		return ctl_registry_refuse(
			request->refusal, "stale-report",
			"node %u wrote this after %" PRIu64 " reports, and has made %" PRIu64
			" now: it reports again what is still true",
			report.daemon, report.after, daemons->reports[report.daemon]);
	}
	daemons->reports[report.daemon]++;
	set_live(daemons, report.daemon, true);
	for (size_t i = 0; lists[i] != NULL; i++) {
		const json_t *list = json_object_get(request->args, lists[i]);

		for (size_t at = 0; at < json_array_size(list); at++)
			counts[appliers[i](&report, json_array_get(list, at))]++;
	}
	ctl_json_set(request->values, "index", ctl_json_whole(registry->head.index));
	ctl_json_set(request->values, "applied", ctl_json_whole(counts[true]));
	ctl_json_set(request->values, "ignored", ctl_json_whole(counts[false]));
	return true;
}
