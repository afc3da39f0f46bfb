/*
 * Two looks at each replica: at its slots, for the longest prefix that is committed for certain,
 * and at what it has behind that. So the logs are not read twice, only their ends.
 *
 * Behind the settled prefix a log is what one directory has, and where that is damaged or ends,
 * what another one has that follows it. The same steps, in the same order, lead to the same entries
 * when they are read for the backup.
 */
#include "control/recovery/backup/survivors.h"

#include <stdio.h>

/** A node that has forgotten what it promised may lack what it had. */
static bool has_all(const struct store_slot *slot)
{
	return !slot->state.amnesia && !slot->reset;
}

static void note_known(struct tool_survivors *survivors, uint32_t directory,
		       const struct store_slot *slot)
{
	qr_index settled = has_all(slot) ? slot->settled.index : 0;
	uint32_t at = survivors->known_count++;

	for (; at > 0 && survivors->known[at - 1].settled < settled; at--)
		survivors->known[at] = survivors->known[at - 1];
	survivors->known[at] = (struct tool_known){directory, settled};
	if (at == 0)
		survivors->settled = slot->settled;
}

/** Errors: QR_NOT_FOUND  nobody has used the group; or what one replica cannot be read for. */
static enum qr_error look_at_slots(struct tool_survivors *survivors, bool up_to_damage,
				   struct store_problem *problem)
{
	enum qr_error found = QR_NOT_FOUND;

	for (uint32_t d = 0; d < survivors->count; d++) {
		const struct tool_directory *directory = &survivors->directories[d];
		struct tool_replica replica;
		enum qr_error error;

		if (!tool_directory_has(directory, survivors->group))
			continue;
		error = tool_replica_look(directory, survivors->group, &replica, problem);
		if (error != QR_OK && error != QR_NOT_FOUND) {
			found = survivors->known_count > 0 ? found : error;
			if (up_to_damage)
				continue;
			return error;
		}
		if (error == QR_NOT_FOUND || tool_survivors_has_all(&replica.slot))
			survivors->nodes |= qr_nodes_of(directory->identity.node);
		if (error == QR_NOT_FOUND)
			continue;
		if (survivors->term < replica.slot.state.term)
			survivors->term = replica.slot.state.term;
		note_known(survivors, d, &replica.slot);
		found = QR_OK;
		tool_replica_close(&replica);
	}
	return found;
}

void tool_survivors_tell_loss(const struct store_problem *problem)
{
	tool_complain("%s: WHAT THIS DIRECTORY HAD FROM THERE ON IS LOST", problem->text);
}

enum qr_error tool_survivors_go_on(const struct tool_survivors *survivors,
				   struct tool_source *ret_source)
{
	enum qr_error error = tool_source_look(ret_source, survivors->directories, survivors->count,
					       survivors->best, survivors->group);

	if (error != QR_OK)
		return error;
	ret_source->joins = true;
	error = tool_source_begin(ret_source, &survivors->settled);
	if (error != QR_OK)
		tool_source_close(ret_source);
	return error;
}

/** Where the log ends that begins with what the best one has behind the settled prefix. */
static enum qr_error follow(struct tool_survivors *survivors, struct store_problem *problem)
{
	struct tool_source source;
	struct store_entry entry;
	struct qr_span bytes;
	enum qr_error error = tool_survivors_go_on(survivors, &source);

	if (error == QR_OK) {
		while ((error = tool_source_next(&source, &entry, &bytes)) == QR_OK)
			;
		survivors->end = source.last;
		tool_source_close(&source);
	}
	*problem = source.problem;
	return error;
}

enum qr_error tool_survivors_find(struct tool_survivors *survivors, bool up_to_damage,
				  struct store_problem *ret_problem)
{
	enum qr_error error = look_at_slots(survivors, up_to_damage, ret_problem);
	bool whole = true;

	if (error != QR_OK)
		return error;
	survivors->best = survivors->known[0].directory;
	survivors->end = survivors->settled;
	for (uint32_t d = 0; d < survivors->count; d++) {
		struct tool_survivors tried = *survivors;

		if (!tool_directory_has(&survivors->directories[d], survivors->group))
			continue;
		tried.best = d;
		error = follow(&tried, ret_problem);
		if (error != QR_NOT_FOUND && !up_to_damage)
			return error;
		if (error != QR_NOT_FOUND) {
			tool_survivors_tell_loss(ret_problem);
			whole = false;
		}
		if (tool_is_further(&tried.end, &survivors->end))
			*survivors = tried;
	}
	if (!whole)
		survivors->nodes = 0;
	return QR_OK;
}
