/*
 * A page in Prometheus' text format 0.0.4, or OpenMetrics 1.0: families of samples, each announced
 * once, with its samples behind it.
 */
#ifndef CTL_METRICS_PAGE_H
#define CTL_METRICS_PAGE_H

#include "consensus/base/types.h"

#include <stdio.h>

struct ctl_page {
	bool open_metrics;
	FILE *out; /* a stream into `text` */
	char *text;
	size_t size_bytes;
	const char *family;
	const char *suffix; /* of the family's samples */
};

enum ctl_family_type { CTL_FAMILY_GAUGE, CTL_FAMILY_COUNTER, CTL_FAMILY_HISTOGRAM };

struct ctl_family {
	const char *name; /* base unit last; a counter's without _total */
	enum ctl_family_type type;
	const char *help;
};

/** Labels as they stand between the braces: cluster="demo",node="1" */
struct ctl_labels {
	char text[1024];
};

/** The value may be anything; one that does not fit any more is left out. */
void ctl_labels_add(struct ctl_labels *labels, const char *name, const char *value);
void ctl_labels_add_number(struct ctl_labels *labels, const char *name, uint64_t value);
/** The same for a value of any length, which is never cut. @return all labels, for free(). */
char *ctl_labels_with(const char *labels, const char *name, const char *value);

void ctl_page_family(struct ctl_page *page, const struct ctl_family *family);
/** @param value  NAN: not known, no sample. */
void ctl_page_sample(struct ctl_page *page, const char *labels, double value);
/** Likewise, with one more label. */
void ctl_page_sample_with(struct ctl_page *page, const char *labels, const char *name,
			  const char *word, double value);
/** A family with a single sample, or none if `value` is NAN. */
void ctl_page_gauge(struct ctl_page *page, const char *labels, const char *name, const char *help,
		    double value);
void ctl_page_counter(struct ctl_page *page, const char *labels, const char *name, const char *help,
		      double value);

/** Durations, counted by how long they were: `count` below `bound_ns` and not below the last. */
struct ctl_times {
	double sum_s;
	uint32_t step_count;
	struct {
		uint64_t bound_ns;
		uint64_t count;
	} steps[80];
};

/**
 * The samples of a histogram. Its buckets are bounded by powers of two and one and a half times
 * that, from 4.096 us to 4.3 s: so they are exact, since durations were counted in these steps.
 */
void ctl_page_times(struct ctl_page *page, const char *labels, const struct ctl_times *times);

/** The samples of a histogram with one bucket for each step; a last bound of UINT64_MAX is +Inf. */
void ctl_page_steps(struct ctl_page *page, const char *labels, const struct ctl_times *times);

#define CTL_ROW_VALUES_MAX 24

/** What is told of one subject, in the order of a table of families. */
struct ctl_row {
	struct ctl_labels labels;
	double values[CTL_ROW_VALUES_MAX]; /* NAN: not known */
};

/** One family after the other, of all subjects. */
void ctl_page_rows(struct ctl_page *page, const struct ctl_family *families, unsigned family_count,
		   const struct ctl_row *rows, uint32_t row_count);

/** The page must stay at its address until ctl_page_end. */
void ctl_page_begin(struct ctl_page *page, bool open_metrics);
/** Begin with the text of a page in the same format that was ended, to add more. */
void ctl_page_resume(struct ctl_page *page, const char *text);
/** Returns the text, for free(). */
char *ctl_page_end(struct ctl_page *page);

#endif
