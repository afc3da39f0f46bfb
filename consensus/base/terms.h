/*
 * The term of each entry of a log. Terms never fall along a log, so a log is a short list of runs,
 * and the cost of everything here grows with elections, never with the length of the log.
 *
 * A full list forgets its oldest run. A forgotten term is answered by 0, which no entry has, so
 * what is not known never matches.
 */
#ifndef QR_BASE_TERMS_H
#define QR_BASE_TERMS_H

#include "consensus/base/types.h"

#define QR_TERM_RUNS_MAX 1024

/** The entries from `first` to the start of the next run have this term. */
struct qr_term_run {
	qr_index first;
	qr_term term;
};

/** Oldest first; both the indexes and the terms rise strictly. */
struct qr_terms {
	uint32_t count;
	struct qr_term_run runs[QR_TERM_RUNS_MAX];
};

/** The entry at `index`, above all known ones, has `term`. */
void qr_terms_append(struct qr_terms *terms, qr_index index, qr_term term);
/** The number of runs that start at or before `index`; a truncation to `index` keeps those. */
uint32_t qr_terms_upto(const struct qr_terms *terms, qr_index index);
/** The term at `index`, which the caller knows to be in the log or 0. */
qr_term qr_terms_at(const struct qr_terms *terms, qr_index index);
/** The highest index up to `index` whose term is at most `term`, or is forgotten. */
qr_index qr_terms_find_at_most(const struct qr_terms *terms, qr_index index, qr_term term);

#endif
