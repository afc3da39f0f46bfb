/*
 * Reading back: one group after the other, each record is held against its ledger as it comes, and
 * nothing is kept.
 */
#include "dataplane/bench/internal.h"

#include "dataplane/bench/content.h"

#define READ_BYTES (1u << 20)

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct dp_bench_group *group = context;
	struct dp_bench_load *load = group->load;
	struct qr_reader body = qr_reader_over(batch->body.data, batch->body.size_bytes);
	bool held = true;

	if (load->problem[0] != '\0')
		return;
	for (uint32_t i = 0; i < batch->count && held; i++) {
		/* Records of others in an opaque chunk stay empty: only their offsets count. */
		struct qr_span record = {0};

		if (batch->kind == WIRE_CHUNK_RECORDS) {
			record.size_bytes = qr_read_u32(&body);
			record.data = qr_read_bytes(&body, record.size_bytes);
		}
		if (record.data == NULL)
			record.size_bytes = 0;
		held = dp_bench_verify_record(&group->verify, batch->offset + i, record);
	}
	if (!held)
		dp_bench_load_fail(load, "group %u: %s", group->group, group->verify.problem);
	__atomic_store_n(&load->records_read, load->records_read + batch->count, __ATOMIC_RELAXED);
}

struct dp_fetcher_config dp_bench_readback_config(const struct dp_bench_load *load)
{
	struct dp_fetcher_config consumer = dp_fetcher_config_default();

	consumer.read_bytes = consumer.first_bytes = consumer.reorder_bytes = READ_BYTES;
	if (load->config.options->record_bytes > consumer.record_max_bytes)
		consumer.record_max_bytes = load->config.options->record_bytes;
	consumer.on_batch = on_batch;
	consumer.timeout_ns = DP_BENCH_TIMEOUT_NS;
	return consumer;
}

/** Read from where the check stands. One reader lives at a time, so all have the same memory. */
static void open_reader(struct dp_bench_load *load, struct dp_bench_group *group)
{
	struct dp_fetcher_config config = dp_bench_readback_config(load);
	struct qr_arena arena = load->arena;

	if (group->verify.next >= group->tail)
		return;
	config.group = group->group;
	config.replicas = group->replicas;
	config.prefer = group->leader;
	config.from = group->verify.next;
	config.until = group->tail;
	config.context = group;
	group->consumer = dp_fetcher_create(&arena, load->client, &config);
	if (group->consumer == NULL)
		dp_bench_load_fail(load, "group %u: no reader for it", group->group);
}

static bool begin(struct dp_bench_load *load, struct dp_bench_group *group)
{
	if (dp_bench_verify_begin(&group->verify, group->start)) {
		open_reader(load, group);
	} else {
		dp_bench_load_fail(load, "group %u: %s", group->group, group->verify.problem);
	}
	return load->problem[0] == '\0';
}

/** Retention has deleted what was to be read next: go on where the log begins, if it may do so. */
static void follow_retention(struct dp_bench_load *load, struct dp_bench_group *group)
{
	qr_offset start = dp_fetcher_start(group->consumer);

	if (!load->config.may_give_up || dp_fetcher_error(group->consumer) != QR_OUT_OF_RANGE ||
	    start <= group->verify.next)
		return;
	dp_fetcher_remove(group->consumer);
	group->consumer = NULL;
	dp_bench_verify_skip(&group->verify, start);
	open_reader(load, group);
}

/** @return whether the group is through. */
static bool read_on(struct dp_bench_load *load, struct dp_bench_group *group)
{
	enum qr_error error;

	if (group->consumer == NULL && !begin(load, group))
		return false;
	if (group->consumer != NULL)
		follow_retention(load, group);
	if (group->consumer != NULL) {
		error = dp_fetcher_error(group->consumer);
		if (error != QR_OK) {
			dp_bench_load_fail(
				load, "group %u: reading back at offset %llu: %s%s", group->group,
				(unsigned long long)dp_fetcher_next(group->consumer),
				qr_error_text(error),
				error == QR_OUT_OF_RANGE
					? "; if the log has retention, add --log-state steady"
					: "");
		}
		if (error != QR_OK || !dp_fetcher_is_done(group->consumer))
			return false;
		dp_fetcher_remove(group->consumer);
		group->consumer = NULL;
	}
	if (!dp_bench_verify_end(&group->verify))
		dp_bench_load_fail(load, "group %u: %s", group->group, group->verify.problem);
	return true;
}

bool dp_bench_readback_turn(struct dp_bench_load *load)
{
	while (load->problem[0] == '\0' && load->reading < load->group_count &&
	       read_on(load, &load->groups[load->reading]))
		load->reading++;
	return load->problem[0] != '\0' || load->reading == load->group_count;
}
