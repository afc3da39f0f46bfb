/*
 * "Did you mean": the known word nearest to one that is not known.
 */
#ifndef CTL_BASE_SUGGEST_H
#define CTL_BASE_SUGGEST_H

#include <stddef.h>

/** The nearest of `words`, or NULL when none is near enough to be meant. */
const char *ctl_suggest(const char *word, const char *const *words, size_t word_count);

#endif
