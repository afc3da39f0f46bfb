/*
 * The consumers of --follow: one for each group, at its leader, with the client's default settings.
 * They share the thread and the clock of the group's producers, and tell each lane when its records
 * arrive. They check only the order of records; readback.c compares the content afterwards.
 */
#include "dataplane/bench/internal.h"

#include "consensus/base/assert.h"
#include "dataplane/bench/content.h"
#include "dataplane/lcore/host.h"

#include <inttypes.h>

static void deliver(struct dp_bench_group *group, struct qr_span record, qr_ns now)
{
	struct dp_bench_identity identity;
	uint32_t session;

	if (!dp_bench_content_identify(record, &identity))
		return;
	session = dp_bench_token_number(identity.token) - group->verify.first_number;
	if (session >= group->verify.stream_count || group->lanes[session].token != identity.token)
		return; /* another client appended this record */
	if (!dp_bench_lane_deliver(&group->lanes[session], identity.sequence, now)) {
		dp_bench_load_fail(group->load,
				   "group %u: the consumer received record %" PRIu64
				   " of producer %u out of order",
				   group->group, identity.sequence, session);
	}
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct qr_reader body = qr_reader_over(batch->body.data, batch->body.size_bytes);
	qr_ns now = dp_clock_now();

	for (uint32_t i = 0; batch->kind == WIRE_CHUNK_RECORDS && i < batch->count; i++) {
		struct qr_span record = {.size_bytes = qr_read_u32(&body)};

		record.data = qr_read_bytes(&body, record.size_bytes);
		deliver(context, record, now);
	}
}

struct dp_fetcher_config dp_bench_follow_config(const struct dp_bench_load *load)
{
	struct dp_fetcher_config config = dp_fetcher_config_default();

	if (load->config.options->record_bytes > config.record_max_bytes)
		config.record_max_bytes = load->config.options->record_bytes;
	config.follow = true;
	config.on_batch = on_batch;
	config.timeout_ns = DP_BENCH_TIMEOUT_NS;
	return config;
}

void dp_bench_follow_start(struct dp_bench_load *load)
{
	struct dp_fetcher_config config = dp_bench_follow_config(load);

	for (uint32_t i = 0; load->config.options->follow && i < load->group_count; i++) {
		struct dp_bench_group *group = &load->groups[i];

		config.group = group->group;
		config.replicas = group->replicas;
		config.prefer = group->leader;
		config.from = group->start;
		config.context = group;
		group->follower = dp_fetcher_create(&load->arena, load->client, &config);
		QR_ASSERT(group->follower != NULL);
	}
}

void dp_bench_follow_check(struct dp_bench_load *load)
{
	for (uint32_t i = 0; load->config.options->follow && i < load->group_count; i++) {
		const struct dp_bench_group *group = &load->groups[i];
		enum qr_error error = dp_fetcher_error(group->follower);

		if (error != QR_OK) {
			dp_bench_load_fail(load, "group %u: following at offset %" PRIu64 ": %s",
					   group->group, dp_fetcher_next(group->follower),
					   qr_error_text(error));
		}
	}
}

void dp_bench_follow_stop(struct dp_bench_load *load)
{
	for (uint32_t i = 0; load->config.options->follow && i < load->group_count; i++) {
		dp_fetcher_remove(load->groups[i].follower);
		load->groups[i].follower = NULL;
	}
}
