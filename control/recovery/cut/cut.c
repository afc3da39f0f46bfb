/*
 * The rule of the cut (cut.h). Wherever the prefixes keep one stage of a transaction and lack an
 * earlier stage, the log is cut before the kept entry. That repeats until nothing moves.
 *
 * Each stage was durable before the next began. So the logs at any real instant obey the rule, and
 * the cut never goes back beyond an instant whose transactions all copies show to the end.
 */
#include "consensus/base/search.h"
#include "control/recovery/cut/row.h"

/** One pass over all transactions, each transactor's in their order. */
struct pass {
	struct dp_cut *cut;
	struct dp_cut_transaction transaction;
	const struct dp_cut_row *lost; /* the latest part that the prefixes lack, or NULL */
	bool has_moved;
};

static bool is_kept(const struct dp_cut *cut, const struct dp_cut_row *part, qr_index index)
{
	return index != DP_CUT_NEVER && index <= dp_cut_find_log(cut, part->group)->last;
}

/** Returns false, and notes the tear, if the part's log must keep the entry `index`. */
static bool may_drop(const struct pass *pass, const struct dp_cut_row *part, qr_index index,
		     qr_group other)
{
	struct dp_cut_log *log = dp_cut_find_log(pass->cut, part->group);
	uint64_t commit_ns = pass->transaction.commit_ns;

	if (!is_kept(pass->cut, part, index) ||
	    (index > log->floor && commit_ns >= pass->cut->horizon_ns))
		return true;
	if (log->tear.cause != DP_CUT_FLOOR) {
		log->tear = (struct dp_cut_reason){index > log->floor ? DP_CUT_OLD : DP_CUT_FLOOR,
						   other, commit_ns};
	}
	return false;
}

/** Cut the part's log before the entry `index`. */
static void drop(struct pass *pass, const struct dp_cut_row *part, qr_index index,
		 enum dp_cut_cause cause, qr_group other)
{
	struct dp_cut_log *log = dp_cut_find_log(pass->cut, part->group);

	if (!is_kept(pass->cut, part, index) || !may_drop(pass, part, index, other))
		return;
	log->last = index - 1;
	log->cut = (struct dp_cut_reason){cause, other, pass->transaction.commit_ns};
	pass->has_moved = true;
}

/** A transaction that began too late, or whose predecessor is lost, loses its part at the home. */
static void check_beginning(struct pass *pass)
{
	const struct dp_cut_row *home = pass->transaction.home;

	if (home->opened_ns > pass->cut->until_ns &&
	    home->opened > dp_cut_find_log(pass->cut, home->group)->floor)
		drop(pass, home, home->opened, DP_CUT_TIME, home->group);
	/* The home of relayed transactions has them in order anyway. */
	if (pass->lost != NULL && pass->lost->key.transactor == home->key.transactor &&
	    !pass->transaction.is_relayed)
		drop(pass, home, home->ready, DP_CUT_ORDER, pass->lost->group);
}

/**
 * No commit takes effect unless all parts are ready. Returns false if one is not.
 * Resolvers cannot learn a deleted log's vote, so without the home's mark each part needs its own.
 */
static bool check_effects(struct pass *pass)
{
	const struct dp_cut_transaction *transaction = &pass->transaction;
	const struct dp_cut_row *home = transaction->home;
	const struct dp_cut_row *lacking = transaction->first;
	bool needs_marks = transaction->has_deleted_log &&
			   (home == NULL || !is_kept(pass->cut, home, home->marked));

	while (lacking != transaction->end &&
	       is_kept(pass->cut, lacking, needs_marks ? lacking->marked : lacking->ready))
		lacking++;
	if (lacking == transaction->end)
		return true;
	for (const struct dp_cut_row *part = transaction->first; part != transaction->end; part++) {
		if (!may_drop(pass, part, part->effect, lacking->group))
			return false; /* cutting the other logs would not mend the tear */
	}
	for (const struct dp_cut_row *part = transaction->first; part != transaction->end; part++)
		drop(pass, part, part->effect, DP_CUT_STAGE, lacking->group);
	pass->cut->left_out += transaction->commit_ns != DP_CUT_NEVER;
	pass->lost = lacking;
	return false;
}

/** The home answers for the parts that lack their marks, and they vouch for an unmarked home. */
static void check_marks(struct pass *pass)
{
	const struct dp_cut_transaction *transaction = &pass->transaction;
	const struct dp_cut_row *home = transaction->home;
	bool is_decided = is_kept(pass->cut, home, home->marked);

	for (const struct dp_cut_row *part = transaction->first; part != transaction->end; part++) {
		if (!is_decided) {
			drop(pass, part, transaction->is_relayed ? part->effect : part->forgotten,
			     DP_CUT_STAGE, home->group);
		} else if (!is_kept(pass->cut, part, part->marked)) {
			drop(pass, home, home->forgotten, DP_CUT_STAGE, part->group);
		}
	}
	pass->cut->left_out +=
		transaction->is_relayed && !is_decided && transaction->commit_ns != DP_CUT_NEVER;
}

void dp_cut_solve(struct dp_cut *cut)
{
	struct pass pass;

	dp_cut_match(cut);
	if (cut->keeps_all)
		return;
	do {
		pass = (struct pass){.cut = cut};
		cut->left_out = 0;
		for (size_t r = 0; r < cut->row_count;
		     r = (size_t)(pass.transaction.end - cut->rows)) {
			pass.transaction = dp_cut_transaction_at(cut, &cut->rows[r]);
			if (pass.transaction.home != NULL)
				check_beginning(&pass);
			if (check_effects(&pass) && pass.transaction.home != NULL)
				check_marks(&pass);
		}
	} while (pass.has_moved);
}

bool dp_cut_commits(const struct dp_cut *cut, qr_group group, const struct dp_transaction_key *key)
{
	size_t at = QR_BISECT(r, cut->row_count,
			      cut->rows[r].key.transactor != key->transactor
				      ? cut->rows[r].key.transactor < key->transactor
				      : cut->rows[r].key.number < key->number);
	bool is_ready = false; /* the group's own part */
	bool are_all_ready = true;
	bool is_marked = false;

	for (; at < cut->row_count; at++) {
		const struct dp_cut_row *part = &cut->rows[at];

		if (part->key.transactor != key->transactor || part->key.number != key->number)
			break;
		is_ready |= part->group == group && part->is_committed &&
			    is_kept(cut, part, part->ready);
		are_all_ready &= is_kept(cut, part, part->ready);
		is_marked |= is_kept(cut, part, part->marked);
	}
	return is_ready && (are_all_ready || is_marked);
}
