/* The terms of a log's entries, as runs: terms.h. */
#include "consensus/base/terms.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"

#include <string.h>

void qr_terms_append(struct qr_terms *terms, qr_index index, qr_term term)
{
	QR_ASSERT(term > 0);
	if (terms->count > 0) {
		const struct qr_term_run *newest = &terms->runs[terms->count - 1];

		if (newest->term == term)
			return;
		QR_ASSERT(term > newest->term && index > newest->first);
	}
	if (terms->count == QR_TERM_RUNS_MAX)
		memmove(terms->runs, terms->runs + 1, --terms->count * sizeof(terms->runs[0]));
	terms->runs[terms->count++] = (struct qr_term_run){index, term};
}

uint32_t qr_terms_upto(const struct qr_terms *terms, qr_index index)
{
	if (terms->count > 0 && terms->runs[terms->count - 1].first <= index)
		return terms->count; /* almost every question is about the newest run */
	return QR_BISECT(i, terms->count, terms->runs[i].first <= index);
}

qr_term qr_terms_at(const struct qr_terms *terms, qr_index index)
{
	uint32_t count = qr_terms_upto(terms, index);

	return count == 0 ? 0 : terms->runs[count - 1].term;
}

qr_index qr_terms_find_at_most(const struct qr_terms *terms, qr_index index, qr_term term)
{
	for (uint32_t r = qr_terms_upto(terms, index); r > 0 && terms->runs[r - 1].term > term; r--)
		index = terms->runs[r - 1].first - 1;
	return index;
}
