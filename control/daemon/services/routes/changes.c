/*
 * /v1/service-events: the changes of the registry, as a stream or a page. Owns a stream's source.
 *
 * A stream never leaves a change out silently: where the ring does not have the next one, it sends
 * `reset`, every instance as `present`, and `synced`. `reset` has an id that no change has, so a
 * client that is cut off before `synced` gets another reset.
 *
 * A log that was lost or restored gives the same indexes to other changes. So an event's id is its
 * index plus a mark of its time, the same on every daemon, and counts only while the ring has that
 * change. A bare index is an id without a mark. `next` and `from` are an id plus one.
 */
#include "control/daemon/services/routes/internal.h"

#include "control/daemon/api/feed.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PORTION 64    /* events that are taken or written at a time */
#define PROGRESS 1024 /* changes that a stream skips before it moves the client's id on */
#define SPAN UINT64_C(100000000000) /* the digits of an id that hold the index */
#define MARKS 90000 /* keeps ids below 2^53, which every reader of JSON holds exactly */

struct event {
	uint64_t id; /* or its bare index */
	const char *type;
	uint64_t at_ms;
	char service[CTL_SERVICE_NAME_MAX + 1]; /* "": none */
	const struct ctl_instance *instance;	/* or NULL */
};

/** Changes with a reference to each instance. */
struct portion {
	struct event events[PORTION];
	size_t count;
};

static void print_data(FILE *out, const struct event *event)
{
	(void)fprintf(out,
		      "{\"index\":%" PRIu64 ",\"type\":\"%s\",\"time_ms\":%" PRIu64 ",\"service\":",
		      event->id % SPAN, event->type, event->at_ms);
	ctl_services_print_text(out, event->service[0] != '\0' ? event->service : NULL);
	(void)fputs(",\"id\":", out);
	ctl_services_print_text(out, event->instance != NULL ? event->instance->id : NULL);
	(void)fputs(",\"instance\":", out);
	if (event->instance != NULL) {
		ctl_services_print_instance(out, event->instance);
	} else {
		(void)fputs("null", out);
	}
	(void)fputc('}', out);
}

static bool is_about(const struct ctl_registry_change *change, const char *service)
{
	return service == NULL || strcmp(change->service, service) == 0;
}

static uint64_t id_of(const struct ctl_registry *registry, uint64_t index)
{
	const struct ctl_registry_change *change = ctl_registry_change(registry, index);

	return change != NULL ? (1 + change->at_ms % MARKS) * SPAN + index : index;
}

/* The index to continue at. 0: `next` is too old, or of another log. */
static uint64_t locate(const struct ctl_registry *registry, const char *service, uint64_t next)
{
	const struct ctl_registry_service *known =
		service != NULL ? ctl_registry_find(registry, service) : NULL;
	uint64_t newest = ctl_registry_index(registry);
	uint64_t seen = (next - 1) % SPAN;

	if (seen > newest || (next - 1 != seen && next - 1 != id_of(registry, seen)))
		return 0;
	if (known != NULL && known->index <= seen)
		return newest + 1; /* a quiet service needs no ring */
	return seen + 1 >= ctl_registry_oldest(registry) ? seen + 1 : 0;
}

/* The next changes of a service, or of all; `next` moves behind them. False: they are gone. */
static bool take(struct ctl_catalog *catalog, const char *service, uint64_t *next, size_t max,
		 struct portion *ret_portion)
{
	const struct ctl_registry *registry = ctl_catalog_lock(catalog);
	const struct ctl_registry_change *change;
	uint64_t index = locate(registry, service, *next);
	size_t count = 0;

	for (; count < max && (change = ctl_registry_change(registry, index)) != NULL; index++) {
		struct event *event = &ret_portion->events[count];

		if (!is_about(change, service))
			continue;
		event->id = id_of(registry, index);
		event->type = ctl_registry_change_kinds[change->kind];
		event->at_ms = change->at_ms;
		event->instance =
			change->instance != NULL ? ctl_instance_keep(change->instance) : NULL;
		(void)snprintf(event->service, sizeof(event->service), "%s", change->service);
		count++;
	}
	if (index != 0)
		*next = id_of(registry, index - 1) + 1;
	ctl_catalog_unlock(catalog);
	ret_portion->count = count;
	return index != 0;
}

static void portion_fini(struct portion *portion)
{
	for (size_t i = 0; i < portion->count; i++)
		ctl_instance_drop(portion->events[i].instance);
}

/* ---- a page ---- */

/* The index of the first of the newest changes. */
static uint64_t find_newest(struct ctl_catalog *catalog, const char *service, uint64_t count)
{
	const struct ctl_registry *registry = ctl_catalog_lock(catalog);
	uint64_t first = ctl_registry_index(registry) + 1;
	const struct ctl_registry_change *change;

	for (; count > 0 && (change = ctl_registry_change(registry, first - 1)) != NULL; first--)
		count -= is_about(change, service);
	ctl_catalog_unlock(catalog);
	return first;
}

/* False: the ring does not have the first change. One that leaves it meanwhile ends the page. */
static bool print_page(const struct ctl_http_call *call, const struct ctl_lookup_query *lookup,
		       uint64_t next, FILE *out)
{
	struct ctl_services_sieve sieve = {.gate = call->daemon->gate,
					   .caller = &call->request->caller};
	uint64_t left = lookup->limit;
	uint64_t first = next;
	struct portion portion;

	(void)fputs("{\"events\":[", out);
	do {
		if (!take(call->daemon->catalog, lookup->service, &next,
			  left < PORTION ? left : PORTION, &portion) &&
		    next == first)
			return false;
		for (size_t i = 0; i < portion.count; i++) {
			if (!ctl_services_may_read(&sieve, portion.events[i].service))
				continue;
			if (left-- < lookup->limit)
				(void)fputc(',', out);
			print_data(out, &portion.events[i]);
		}
		portion_fini(&portion);
	} while (left > 0 && portion.count > 0);
	(void)fprintf(out, "],\"next\":%" PRIu64 "}\n", next);
	return true;
}

static void answer_page(const struct ctl_http_call *call, const struct ctl_lookup_query *lookup,
			uint64_t from)
{
	struct ctl_http_answer *answer = call->answer;
	bool has_page;

	do { /* the newest ones may reach back to the ring's end, which moves */
		uint64_t first = from != UINT64_MAX ? from
						    : find_newest(call->daemon->catalog,
								  lookup->service, lookup->limit);
		FILE *out;

		free(answer->text);
		out = ctl_api_text_open(&answer->text, &answer->text_bytes);
		has_page = print_page(call, lookup, first, out);
		ctl_api_text_close(out);
	} while (!has_page && from == UINT64_MAX);
	answer->type = "application/json";
	if (!has_page) {
		ctl_http_problem(
			answer, 410, "changes-gone",
			"look the services up again, and continue after that answer's index",
			"the registry no longer has the changes from %" PRIu64
			" on: they are too old, or its log was recreated",
			from);
	}
}

/* ---- a stream ---- */

struct source {
	char *service; /* NULL: all */
	enum { FOLLOWING, RESETTING, PRESENTING } phase;
	uint64_t told;			       /* the last id that the client got */
	struct ctl_services_selection present; /* as of the id before the feed's `next` */
	size_t presented;
};

static void print_event(FILE *out, const struct event *event)
{
	(void)fprintf(out, "event: %s\ndata: ", event->type);
	print_data(out, event);
	(void)fputs("\n\n", out);
}

static void print_id(FILE *out, struct source *source, uint64_t id)
{
	(void)fprintf(out, "id: %" PRIu64 "\n", id);
	source->told = id;
}

/*
 * Each step asks after it has taken its events, so it sends none that came after a loss of rights.
 */
static bool may_follow(struct ctl_api_feed *feed)
{
	const struct source *source = feed->source;

	return ctl_services_may_still_read(feed->daemon->gate, &feed->caller, source->service);
}

static void reset(struct ctl_api_feed *feed, FILE *out)
{
	struct source *source = feed->source;
	const struct ctl_lookup_query all = {.service = source->service};
	const struct ctl_registry *registry = ctl_catalog_lock(feed->daemon->catalog);

	source->present = ctl_services_select(registry, &all, SIZE_MAX);
	feed->next = id_of(registry, ctl_registry_index(registry)) + 1;
	ctl_catalog_unlock(feed->daemon->catalog);
	source->presented = 0;
	source->phase = PRESENTING;
	print_id(out, source, SPAN); /* a mark with the index 0 */
	print_event(out, &(struct event){.type = "reset", .at_ms = ctl_clock_wall_ms()});
}

static bool present(struct ctl_api_feed *feed, FILE *out)
{
	struct ctl_services_sieve sieve = {.gate = feed->daemon->gate, .caller = &feed->caller};
	struct event event = {
		.id = feed->next - 1, .type = "present", .at_ms = ctl_clock_wall_ms()};
	struct source *source = feed->source;

	if (!may_follow(feed))
		return false;
	for (size_t count = 0; count < PORTION && source->presented < source->present.count;) {
		event.instance = source->present.instances[source->presented++];
		if (!ctl_services_may_read(&sieve, event.instance->service))
			continue;
		(void)snprintf(event.service, sizeof(event.service), "%s", event.instance->service);
		print_event(out, &event);
		count++;
	}
	if (source->presented == source->present.count) {
		ctl_services_selection_fini(&source->present);
		source->phase = FOLLOWING;
		print_id(out, source, event.id);
		print_event(out, &(struct event){
					 .id = event.id, .type = "synced", .at_ms = event.at_ms});
	}
	return true;
}

static bool follow(struct ctl_api_feed *feed, FILE *out)
{
	struct ctl_services_sieve sieve = {.gate = feed->daemon->gate, .caller = &feed->caller};
	struct ctl_catalog *catalog = feed->daemon->catalog;
	struct source *source = feed->source;
	struct portion portion;
	bool continues;

	/*
	 * The first round does not wait: its id lets a client resume before it has seen an event.
	 */
	if (source->told != UINT64_MAX) {
		(void)!ctl_catalog_wait_for(catalog, source->service, (feed->next - 1) % SPAN,
					    QR_SECOND);
	}
	if (!take(catalog, source->service, &feed->next, PORTION, &portion)) {
		/* A daemon that reads its log anew must not present half a registry. */
		source->phase = RESETTING;
		return ctl_catalog_catch_up(catalog, QR_SECOND) == QR_OK;
	}
	continues = may_follow(feed) && (portion.count > 0 || ctl_services_is_in_touch(catalog));
	for (size_t i = 0; continues && i < portion.count; i++) {
		if (!ctl_services_may_read(&sieve, portion.events[i].service))
			continue;
		print_id(out, source, portion.events[i].id);
		print_event(out, &portion.events[i]);
	}
	if (source->told == UINT64_MAX ||
	    (feed->next - 1) % SPAN >= source->told % SPAN + PROGRESS) {
		print_id(out, source, feed->next - 1);
		(void)fputc('\n', out);
	}
	portion_fini(&portion);
	return continues;
}

static bool print_more(struct ctl_api_feed *feed, FILE *out)
{
	const struct source *source = feed->source;

	if (source->phase == FOLLOWING && !follow(feed, out))
		return false;
	if (source->phase == RESETTING)
		reset(feed, out);
	return source->phase == FOLLOWING || present(feed, out);
}

static void close_source(void *context)
{
	struct source *source = context;

	ctl_services_selection_fini(&source->present);
	free(source->service);
	free(source);
}

static void answer_stream(const struct ctl_http_call *call, const char *service, uint64_t from)
{
	struct source *source = ctl_heap_take(1, sizeof(*source));
	struct ctl_api_feed feed = {
		.next = from, .print = print_more, .source = source, .close = close_source};

	source->service = service != NULL ? ctl_heap_print("%s", service) : NULL;
	source->told = UINT64_MAX;
	if (from == UINT64_MAX) {
		feed.next = find_newest(call->daemon->catalog, NULL, 0);
		source->phase = ctl_http_flag(call->request, "present") ? RESETTING : FOLLOWING;
	}
	ctl_api_feed_answer(call, &feed);
}

/* ---- both ---- */

void ctl_services_get_changes(const struct ctl_http_call *call)
{
	struct ctl_services_view view;
	struct ctl_api_window window;
	struct ctl_lookup_query lookup;

	if (!ctl_services_query(call, &lookup) || !ctl_api_feed_window(call, &window) ||
	    !ctl_services_view(call, &lookup, &view))
		return;
	if (window.from == 0)
		window.from = 1; /* indexes count from there */
	if (window.is_page) {
		answer_page(call, &lookup, window.from);
	} else {
		answer_stream(call, lookup.service, window.from);
	}
}
