/*
 * A rival guesses the end of its log from the oracle, now and then wrongly, and pipelines batches
 * from there. A conflict or a fence ends its client, whose successor chooses anew.
 */
#include "tests/sim/rivals.h"

#include "consensus/base/assert.h"

#include <inttypes.h>

#define BATCH_MAX 4

struct dp_fence_claim sim_rivals_choose(struct sim_world *world, struct sim_producer *producer)
{
	static const enum wire_fencing choices[] = {WIRE_FENCING_NONE, WIRE_FENCING_NONE,
						    WIRE_FENCING_TAKE, WIRE_FENCING_LIFT,
						    WIRE_FENCING_LIFT};
	bool is_rival = producer->client->is_rival;

	producer->is_conditional = is_rival && sim_percent(world, 70);
	producer->expected = UINT64_MAX;
	return (struct dp_fence_claim){.fencing = is_rival ? choices[sim_between(world, 0, 4)]
							   : WIRE_FENCING_LIFT};
}

bool sim_rivals_append(struct sim_world *world, struct sim_producer *producer)
{
	const struct sim_log *log = &world->oracle.logs[producer->group];
	uint32_t count = (uint32_t)sim_between(world, 1, BATCH_MAX);
	uint32_t most = sim_plan_inline_max(world->plan) / BATCH_MAX - WIRE_RECORD_PREFIX_BYTES;
	uint32_t size_bytes = (uint32_t)sim_between(world, SIM_RECORD_MIN_BYTES,
						    sim_percent(world, 3) ? most : 100);
	bool is_idle = producer->answered == producer->appended;
	enum qr_error error;

	if (is_idle) {
		producer->expected =
			log->record_count + (sim_percent(world, 3) ? sim_between(world, 1, 4) : 0);
		producer->acked_end = log->acked_end;
	}
	error = dp_producer_begin_batch(producer->machine, producer->expected, WIRE_CHUNK_RECORDS,
					count * (size_bytes + WIRE_RECORD_PREFIX_BYTES));
	producer->ended = producer->ended || (error != QR_OK && error != QR_AGAIN);
	for (uint32_t r = 0; r < count && error == QR_OK; r++) {
		uint8_t bytes[65536];
		uint32_t number = sim_oracle_append(world, producer->group, bytes, size_bytes);
		uint64_t sequence;

		world->oracle.records[number].expected = producer->expected++;
		world->oracle.records[number].is_inner = r + 1 < count;
		error = dp_producer_append(producer->machine, bytes, size_bytes, &sequence);
		QR_ASSERT(error == QR_OK && sequence == producer->appended);
		sim_producer_note(producer, number);
		world->count.appended++;
	}
	return error == QR_OK;
}

void sim_rivals_committed(struct sim_world *world, uint32_t number)
{
	struct sim_record *record = &world->oracle.records[number];
	const struct sim_log *log = &world->oracle.logs[record->group];

	if (record->is_refused)
		sim_fail(world, 27, "record %u was refused for good, and is committed", number);
	if (record->expected != UINT64_MAX && record->expected != record->offset) {
		sim_fail(world, 27, "record %u expects offset %" PRIu64 ", and is at %" PRIu64,
			 number, record->expected, record->offset);
	}
	record->holder = log->is_fenced ? log->epoch : 0;
	world->count.conditional += record->expected != UINT64_MAX;
}

void sim_rivals_acked(struct sim_world *world, const struct sim_producer *producer, uint32_t number)
{
	struct dp_fence_claim claim = dp_producer_fence(producer->machine);
	qr_index held = claim.fencing == WIRE_FENCING_HOLD ? claim.epoch : 0;

	if (world->oracle.records[number].holder != held) {
		sim_fail(world, 28,
			 "record %u of a writer with epoch %" PRIu64
			 " is committed under epoch %" PRIu64,
			 number, held, world->oracle.records[number].holder);
	}
}

static void check_conflict(struct sim_world *world, const struct sim_producer *producer)
{
	qr_offset expected = world->oracle.records[producer->records[producer->answered]].expected;
	qr_offset end = dp_producer_known_end(producer->machine);

	if (end == expected || end > world->oracle.logs[producer->group].record_count ||
	    (end < expected && end < producer->acked_end)) {
		sim_fail(world, 27,
			 "a batch for offset %" PRIu64 " is told that the log ends at %" PRIu64,
			 expected, end);
	}
	world->count.conflicts++;
}

void sim_rivals_failed(struct sim_world *world, const struct sim_producer *producer,
		       enum qr_error error)
{
	if (error != QR_CONFLICT && error != QR_FENCED)
		return;
	if (error == QR_CONFLICT) {
		check_conflict(world, producer);
	} else if (world->oracle.logs[producer->group].epoch == 0) {
		sim_fail(world, 28, "a writer is refused by a fence that is not committed");
	}
	world->count.fenced += error == QR_FENCED;
	QR_ASSERT(dp_producer_doubt_end(producer->machine) == producer->answered);
	for (uint64_t sequence = producer->answered; sequence < producer->appended; sequence++) {
		struct sim_record *record = &world->oracle.records[producer->records[sequence]];

		if (record->offset != UINT64_MAX) {
			sim_fail(world, 27, "record %u is committed, and refused for good",
				 producer->records[sequence]);
		}
		record->is_refused = true;
	}
}
