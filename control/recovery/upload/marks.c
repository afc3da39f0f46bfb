/*
 * Proves marks. A leader deletes its entries up to a mark, so a mark covers only what the bucket
 * holds now: a point must claim the entries, they must have the replica's history, and a listing
 * must show their volumes. If readers will need those volumes, they are also read back.
 *
 * A round that finds a volume missing or damaged uploads it again, and a later round proves it.
 */
#include "control/recovery/upload/source.h"

#include "consensus/base/assert.h"
#include "control/recovery/archive/catalog.h"

struct proof {
	struct tool_source source;
	struct archive_buffer listed;
	struct archive_position from; /* the replica's start */
	qr_index until;		      /* the last entry that needs a proof */
};

/** Or about to be closed. */
static bool is_closed(const struct tool_partition *partition)
{
	return partition->wanted == TOOL_WANTS_ALL;
}

/** Lower `until` to the first gap in the listing. */
static enum qr_error prove_listed(struct proof *proof, const struct archive_row *row)
{
	struct tool_source *source = &proof->source;
	const struct archive_object from = {ARCHIVE_LOGS, row->group,
					    .rank = proof->from.index + 1};
	const struct archive_position end = {row->volumes.index, row->volumes.offset};
	size_t limit = is_closed(source->partition) ? SIZE_MAX : ARCHIVE_PAGE_OBJECTS;
	enum qr_error error = archive_list(&source->round->timeline, from, limit, &proof->listed,
					   &source->problem);
	struct archive_gap gap;

	if (error != QR_OK || !archive_next_gap(&proof->listed, proof->from, end, &gap))
		return error;
	proof->until = qr_earlier(proof->until, gap.from.index);
	if (proof->listed.size_bytes / sizeof(from) < limit || gap.to.index < end.index)
		(void)tool_source_repair(source, &gap);
	return QR_OK;
}

/** Download the next few volumes at once. Moves `last` if all are intact. */
static enum qr_error read_back(struct proof *proof, qr_index *last)
{
	struct tool_source *source = &proof->source;
	struct tool_writer reader = {.timeline = &source->round->timeline};
	qr_index reached = *last;
	enum qr_error error;

	for (uint32_t v = 0; v < TOOL_WRITES_MAX && reached < proof->until; v++) {
		const struct archive_object *volume =
			archive_find_volume(&proof->listed, reached + 1);

		QR_ASSERT(volume != NULL);
		tool_writer_check(&reader, *volume);
		reached = archive_last_taken(&proof->listed, volume, reached + 1).index;
	}
	error = tool_writer_flush(&reader);
	if (error == QR_OK) {
		*last = qr_earlier(reached, proof->until);
	} else if (tool_is_damage(error)) {
		struct archive_gap gap = archive_gap_of(&reader.failed);

		(void)tool_source_repair(source, &gap);
		return QR_AGAIN;
	}
	source->problem = reader.problem;
	return error;
}

/** The leader must know the digest, so a mark names one of its snapshots, or a closed log's end. */
static qr_index choose_mark(const struct proof *proof)
{
	const struct tool_source *source = &proof->source;
	const struct tool_partition *partition = source->partition;
	qr_index index = 0;

	if (is_closed(partition))
		return proof->until;
	for (uint32_t s = 0; s < STORE_SNAPSHOTS; s++) {
		const struct tool_snapshot *file = &source->snapshots[s];

		if (file->state == TOOL_SNAPSHOT_SOUND && file->header.base.index <= proof->until)
			index = qr_later(index, file->header.base.index);
	}
	/* A follower may have other snapshots than the leader. */
	if (partition->wanted <= proof->until &&
	    (partition->rank != 0 || index < partition->wanted))
		return partition->wanted;
	return index;
}

/** Lower `until` to what was read back. A long stretch takes several rounds. */
static void prove_intact(struct proof *proof)
{
	struct tool_source *source = &proof->source;
	const struct tool_partition *partition = source->partition;
	struct tool_round *round = source->round;
	qr_index last = qr_later(proof->from.index, partition->read_back);

	proof->until = qr_earlier(proof->until, partition->wanted);
	proof->until = choose_mark(proof);
	while (last < proof->until &&
	       tool_round_note(round, read_back(proof, &last), &source->problem)) {
		if (last < proof->until && !tool_round_has_time(round)) {
			round->is_behind = true;
			break;
		}
	}
	if (last < proof->until) {
		proof->until = last;
		archive_buffer_add(&round->read_back,
				   &(struct tool_mark){partition->group, .index = last},
				   sizeof(struct tool_mark));
	}
}

static enum qr_error prove(struct proof *proof, const struct archive_row *row)
{
	struct tool_source *source = &proof->source;
	const struct tool_partition *partition = source->partition;
	const struct store_start *start = &source->replica.slot.start;
	enum qr_error error = tool_source_open(source);
	struct store_prefix mark = {0};

	if (error == QR_OK)
		error = tool_source_check_history(source, &row->volumes);
	if (error != QR_OK || row->volumes.index <= start->before)
		return error;
	tool_source_load_snapshots(source);
	proof->from = (struct archive_position){start->before, start->offset};
	proof->until = qr_earlier(row->volumes.index, partition->local);
	error = prove_listed(proof, row);
	if (error == QR_OK && !partition->stays_local && !is_closed(partition))
		prove_intact(proof);
	if (error != QR_OK || choose_mark(proof) <= start->before)
		return error;
	error = tool_source_seek(source, choose_mark(proof), &mark);
	if (error == QR_OK) {
		QR_ASSERT(mark.index <= proof->until);
		QR_ASSERT(archive_find_volume(&proof->listed, mark.index) != NULL);
		archive_buffer_add(&source->round->marks,
				   &(struct tool_mark){row->group, mark.index, mark.chain,
						       is_closed(partition)},
				   sizeof(struct tool_mark));
	}
	return error;
}

void tool_round_prove_marks(struct tool_round *round)
{
	const struct tool_partition *served = (void *)round->served.data;
	size_t count = round->served.size_bytes / sizeof(*served);

	tool_round_begin_step(round, round->interval_ns / 2);
	for (size_t s = 0; s < count; s++) {
		/* Time may run out, so each round begins elsewhere. */
		const struct tool_partition *partition =
			&served[(tool_round_pick(round, 0, count) + s) % count];
		const struct archive_row *row = archive_point_find(&round->point, partition->group);

		if (partition->wanted == 0 || row == NULL || row->volumes.index == 0)
			continue;
		if (!tool_round_has_time(round)) {
			round->is_behind = true;
			archive_buffer_add(&round->read_back,
					   &(struct tool_mark){partition->group,
							       .index = partition->read_back},
					   sizeof(struct tool_mark));
		} else {
			struct proof proof = {.source = {round, .partition = partition}};

			(void)tool_round_note(round, prove(&proof, row), &proof.source.problem);
			tool_replica_close(&proof.source.replica);
			archive_buffer_fini(&proof.listed);
		}
	}
}
