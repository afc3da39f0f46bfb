/* A comparison for qsort(3) and tsearch(3). */
#ifndef CTL_BASE_COMPARE_H
#define CTL_BASE_COMPARE_H

#include <string.h>

/** Orders pointers to strings, or structs whose first member is such a pointer. */
static inline int ctl_compare_strings(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
