/* The observer of internal/machines.h. It owns nothing besides its handle. */
#include "dataplane/client/internal/machines.h"
#include "dataplane/client/records/machine.h"
#include "dataplane/client/state_machine/internal.h"

/** One blocking call. Its questions have this as their context. */
struct errand {
	struct dp_inquiry inquiry;
	struct quorate_machine *observer;
	enum qr_error (*attempt)(struct errand *errand); /* until it returns no QR_AGAIN */
	bool stops_at_load;
	struct wire_cursor cursor;
	struct dp_control control;
	struct dp_machine_view *view;
	uint64_t next_id; /* of the instances to list */
};

static int check_done(void *context)
{
	struct errand *errand = context;
	struct quorate_machine *observer = errand->observer;
	const struct quorate_event *event;
	int error;

	while ((error = quorate_machine_next(observer, 0, &event)) == QUORATE_OK) {
		if (event->kind == QUORATE_EVENT_LOAD && errand->stops_at_load)
			return QUORATE_OK;
		if (event->kind == QUORATE_EVENT_WARNING &&
		    observer->instance->trouble.activity != DP_SKIPPING &&
		    observer->instance->trouble.activity != DP_CHECKING)
			return dp_machine_explain(observer, &observer->instance->trouble);
	}
	if (error != QUORATE_AGAIN || observer->instance->feed.phase != DP_FEED_APPLYING)
		return error;
	return quorate_explain(observer->handle.client, (int)errand->attempt(errand), "manage",
			       observer->handle.log);
}

static int run(struct errand *errand, enum qr_error (*attempt)(struct errand *errand))
{
	int error;

	errand->inquiry.instance = errand->observer->instance;
	errand->attempt = attempt;
	error = dp_block(errand->observer->handle.client, check_done, errand);
	dp_inquiry_cancel(&errand->inquiry);
	return error;
}

static enum qr_error ask_catalog(struct errand *errand)
{
	return dp_inquiry_cursor(&errand->inquiry, DP_COMMANDS, WIRE_MACHINE_CURSOR,
				 errand->cursor);
}

static int read_catalog(struct errand *errand, struct dp_catalog *ret_catalog)
{
	int error = run(errand, ask_catalog);

	if (error != QUORATE_OK)
		return error;
	return dp_catalog_decode(&errand->inquiry.reply.cursor.note, ret_catalog) == QR_OK
		       ? QUORATE_OK
		       : dp_machine_explain(errand->observer,
					    &(struct dp_trouble){QR_UNSUPPORTED, DP_LOADING, 0});
}

/* ---- orders ---- */

static enum qr_error append_order(struct errand *errand)
{
	return dp_instance_append_control(errand->observer->instance, &errand->control);
}

static enum qr_error await_order(struct errand *errand)
{
	const struct dp_instance *instance = errand->observer->instance;

	return instance->attendance.is_appending || instance->saver.must_fence ||
			       instance->saver.candidate.campaign.op != WIRE_CAMPAIGN_OBSERVE
		       ? QR_AGAIN
		       : QR_OK;
}

int dp_admin_order_machine(struct quorate_machine *observer, enum wire_machine_op op,
			   uint64_t value)
{
	struct errand errand = {
		.observer = observer,
		.cursor = DP_READ_CATALOG,
		.control = {op, op == WIRE_MACHINE_CREATE ? DP_CONTROL_IS_NEW : 0, .first = value}};
	int error = run(&errand, ask_catalog);

	if (error == QUORATE_OK && errand.inquiry.reply.level < WIRE_LEVEL_0_6_0) {
		return DP_REFUSE(QR_UNSUPPORTED,
				 "the cluster's upgrade is not confirmed: upgrade all "
				 "nodes and instances, and run 'quorate cluster upgrade'");
	}
	if (error == QUORATE_OK)
		error = run(&errand, append_order);
	return error == QUORATE_OK ? run(&errand, await_order) : error;
}

int dp_admin_observe_machine(struct quorate_client *client, const char *log, bool creates,
			     struct quorate_machine **ret_observer)
{
	struct dp_machine_settings settings;
	int error = (int)dp_machine_settings_parse(QUORATE_LIST("candidate", "no", "digests", "no"),
						   &settings, quorate_own_reason());

	settings.instance.is_observer = true;
	settings.instance.creates = creates;
	return error == QUORATE_OK ? dp_machine_open(client, log, &settings, ret_observer) : error;
}

/* ---- views ---- */

static enum qr_error ask_end(struct errand *errand)
{
	return dp_inquiry_tail(&errand->inquiry, WIRE_CAMPAIGN_NONE);
}

static enum qr_error ask_outputs(struct errand *errand)
{
	return dp_inquiry_cursor(&errand->inquiry, DP_COMMANDS, WIRE_OUTPUTS_GROUP,
				 (struct wire_cursor){0});
}

static enum qr_error await_scan(struct errand *errand)
{
	const struct dp_fetcher *fetcher = errand->observer->instance->scanner.fetcher;

	return fetcher != NULL && dp_fetcher_next(fetcher) >= errand->view->end ? QR_OK : QR_AGAIN;
}

static void on_page(void *context, const struct dp_answer *answer)
{
	struct errand *errand = context;
	struct dp_machine_view *view = errand->view;
	struct qr_reader page;

	errand->inquiry.is_asking = false;
	errand->inquiry.error = answer->error;
	if (answer->error != QR_OK) {
		errand->inquiry.has_answer = true;
		return;
	}
	page = qr_reader_over(answer->check_in.presences.data,
			      answer->check_in.presences.size_bytes);
	while (view->instance_count < DP_VIEW_INSTANCES &&
	       wire_next_presence(&page, &view->instances[view->instance_count]))
		view->instance_count++;
	view->passed = qr_later(view->passed, answer->check_in.applied);
	errand->next_id = answer->check_in.last + 1;
	errand->inquiry.has_answer = errand->next_id == 0;
}

static enum qr_error ask_instances(struct errand *errand)
{
	const struct dp_instance *instance = errand->observer->instance;
	const struct dp_machine_place *place = &instance->config.places[DP_COMMANDS];
	const struct dp_question question = {.group = place->group,
					     .replicas = place->replicas,
					     .node = place->leader,
					     .timeout_ns = instance->config.candidacy.timeout_ns,
					     .on_answer = on_page,
					     .context = errand};

	if (!dp_inquiry_is_open(&errand->inquiry)) {
		errand->inquiry.is_asking =
			dp_client_ask_check_in(instance->client, &question,
					       &(struct wire_check_in){.first = errand->next_id}) ==
			QR_OK;
	}
	return errand->inquiry.has_answer ? errand->inquiry.error : QR_AGAIN;
}

int dp_admin_view_instances(struct quorate_machine *observer, struct dp_machine_view *ret_view)
{
	struct errand errand = {.observer = observer, .cursor = DP_READ_CATALOG, .view = ret_view};
	int error = run(&errand, ask_catalog);

	ret_view->instance_count = 0;
	return error == QUORATE_OK && errand.inquiry.reply.level >= WIRE_LEVEL_0_6_0
		       ? run(&errand, ask_instances)
		       : error;
}

static struct dp_viewed_step step_of(uint64_t step, bool is_present)
{
	return (struct dp_viewed_step){is_present, step == dp_timer_step(step / 2), step / 2};
}

int dp_admin_view_machine(struct quorate_machine *observer, struct dp_machine_view *ret_view)
{
	const struct dp_instance *instance = observer->instance;
	const struct dp_rules *rules = &instance->rules;
	struct errand errand = {.observer = observer, .cursor = DP_READ_CATALOG, .view = ret_view};
	const struct qr_cursor *outputs = &errand.inquiry.reply.cursor;
	struct dp_catalog catalog = {0};
	int error = run(&errand, ask_end);

	ret_view->end = errand.inquiry.end;
	ret_view->instance_count = 0;
	if (error == QUORATE_OK)
		error = run(&errand, await_scan);
	if (error == QUORATE_OK)
		error = run(&errand, ask_outputs);
	/* A record with some published outputs has applied too. */
	ret_view->passed =
		outputs->offset + (wire_output_counts_of(outputs->name, &outputs->note).until != 0);
	ret_view->passed = qr_later(ret_view->passed, instance->scanner.digested);
	if (error == QUORATE_OK)
		error = read_catalog(&errand, &catalog);
	if (error == QUORATE_OK && errand.inquiry.reply.level >= WIRE_LEVEL_0_6_0)
		error = run(&errand, ask_instances);
	ret_view->is_created = !instance->feed.is_marked;
	ret_view->start = errand.inquiry.reply.start;
	ret_view->passed =
		qr_later(ret_view->passed, qr_later(rules->passed / 2, catalog.latest.offset));
	ret_view->program = rules->program;
	ret_view->version = rules->version;
	ret_view->switching = step_of(rules->switched, dp_rules_is_open(rules, rules->switched));
	ret_view->keep_ns = rules->keep_ns;
	ret_view->failed = step_of(rules->failed, dp_rules_is_open(rules, rules->failed));
	ret_view->cause = rules->cause;
	ret_view->waived = step_of(rules->waived, dp_rules_is_open(rules, rules->waived));
	ret_view->skipped = step_of(instance->latest_skip, instance->latest_skip != DP_NO_STEP);
	ret_view->latest =
		(struct dp_viewed_snapshot){catalog.latest.offset, catalog.latest.size_bytes};
	ret_view->previous =
		(struct dp_viewed_snapshot){catalog.previous.offset, catalog.previous.size_bytes};
	return error;
}

/* ---- snapshots ---- */

int dp_admin_reject_snapshot(struct quorate_machine *observer, qr_offset offset)
{
	struct errand errand = {.observer = observer};
	const struct wire_cursor_reply *reply = &errand.inquiry.reply;
	struct dp_catalog catalog = {0};
	int error = read_catalog(&errand, &catalog);

	if (error == QUORATE_OK && catalog.latest.offset == offset) {
		if (catalog.previous.id == 0 && (reply->start != 0 || reply->cursor.offset != 0)) {
			return DP_REFUSE(
				QR_OUT_OF_RANGE,
				"only this snapshot holds the trimmed commands: take a new one "
				"from a sound instance, or restore the log");
		}
		catalog = (struct dp_catalog){catalog.previous, {.first = catalog.previous.first}};
		errand.cursor = (struct wire_cursor){.op = WIRE_CURSOR_SET,
						     .seen = reply->applied,
						     .offset = reply->cursor.offset,
						     .note = dp_catalog_encode(&catalog)};
		error = run(&errand, ask_catalog);
		if (error == QUORATE_OK && memcmp(&reply->cursor.note, &errand.cursor.note,
						  sizeof(errand.cursor.note)) == 0)
			return QUORATE_OK;
	}
	return error != QUORATE_OK
		       ? error
		       : DP_REFUSE(QR_CONFLICT,
				   "the snapshots have changed meanwhile: look at them again");
}

static enum qr_error find_nothing(struct errand *errand)
{
	(void)errand;
	return QR_OK;
}

int dp_admin_begin_export(struct quorate_machine *observer, const struct quorate_event **ret_event)
{
	struct errand errand = {.observer = observer, .stops_at_load = true};
	int error = run(&errand, find_nothing);

	if (error == QUORATE_OK && observer->instance->event.kind != QUORATE_EVENT_LOAD) {
		return DP_REFUSE(QR_NOT_FOUND,
				 "machine '%s' has no snapshot: run 'quorate machine save %s'",
				 observer->handle.log, observer->handle.log);
	}
	*ret_event = &observer->event;
	return error;
}
