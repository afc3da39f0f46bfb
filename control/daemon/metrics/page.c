/*
 * Writing the exposition formats. They differ in little: OpenMetrics names a counter without _total
 * where it announces it, and ends with a mark.
 */
#include "control/daemon/metrics/page.h"
#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define END_MARK "# EOF\n"
#define EXACT_MAX 9007199254740992.0 /* 2^53: whole numbers up to it are exact */
#define BOUND_FIRST_BITS 12u
#define BOUND_LAST_BITS 32u

/* ---- labels ---- */

/* As much as fits. @return its length. */
static size_t escape(const char *value, char *escaped, size_t size_bytes)
{
	size_t length = 0;

	for (; *value != '\0' && length + 2 < size_bytes; value++) {
		if (strchr("\\\"\n", *value) != NULL)
			escaped[length++] = '\\';
		escaped[length++] = *value;
		if (*value == '\n')
			escaped[length - 1] = 'n';
	}
	escaped[length] = '\0';
	return length;
}

char *ctl_labels_with(const char *labels, const char *name, const char *value)
{
	size_t size_bytes = 2 * strlen(value) + 1;
	char *escaped = ctl_heap_take(size_bytes, 1);
	char *all;

	(void)escape(value, escaped, size_bytes);
	all = ctl_heap_print("%s%s%s=\"%s\"", labels, labels[0] != '\0' ? "," : "", name, escaped);
	free(escaped);
	return all;
}

void ctl_labels_add(struct ctl_labels *labels, const char *name, const char *value)
{
	size_t used = strlen(labels->text);
	char escaped[2 * 256 + 1];
	size_t length = escape(value, escaped, sizeof(escaped));

	if (used + length + strlen(name) + sizeof(",=\"\"") > sizeof(labels->text))
		return;
	(void)snprintf(labels->text + used, sizeof(labels->text) - used, "%s%s=\"%s\"",
		       used > 0 ? "," : "", name, escaped);
}

void ctl_labels_add_number(struct ctl_labels *labels, const char *name, uint64_t value)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%llu", (unsigned long long)value);
	ctl_labels_add(labels, name, text);
}

/* ---- samples ---- */

void ctl_page_family(struct ctl_page *page, const struct ctl_family *family)
{
	static const char *const types[] = {
		[CTL_FAMILY_GAUGE] = "gauge",
		[CTL_FAMILY_COUNTER] = "counter",
		[CTL_FAMILY_HISTOGRAM] = "histogram",
	};
	const char *suffix = family->type == CTL_FAMILY_COUNTER ? "_total" : "";
	const char *announced = page->open_metrics ? "" : suffix;

	page->family = family->name;
	page->suffix = suffix;
	fprintf(page->out, "# HELP %s%s %s\n# TYPE %s%s %s\n", family->name, announced,
		family->help, family->name, announced, types[family->type]);
}

static void put_number(struct ctl_page *page, double value)
{
	if (fabs(value) < EXACT_MAX && value == (double)(long long)value) {
		fprintf(page->out, " %lld\n", (long long)value);
	} else {
		fprintf(page->out, " %.12g\n", value);
	}
}

void ctl_page_sample(struct ctl_page *page, const char *labels, double value)
{
	if (isnan(value))
		return;
	fprintf(page->out, labels[0] != '\0' ? "%s%s{%s}" : "%s%s%s", page->family, page->suffix,
		labels);
	put_number(page, value);
}

void ctl_page_sample_with(struct ctl_page *page, const char *labels, const char *name,
			  const char *word, double value)
{
	char *all = ctl_labels_with(labels, name, word);

	ctl_page_sample(page, all, value);
	free(all);
}

void ctl_page_gauge(struct ctl_page *page, const char *labels, const char *name, const char *help,
		    double value)
{
	ctl_page_family(page, &(struct ctl_family){name, CTL_FAMILY_GAUGE, help});
	ctl_page_sample(page, labels, value);
}

void ctl_page_counter(struct ctl_page *page, const char *labels, const char *name, const char *help,
		      double value)
{
	ctl_page_family(page, &(struct ctl_family){name, CTL_FAMILY_COUNTER, help});
	ctl_page_sample(page, labels, value);
}

static void put_bucket(struct ctl_page *page, const char *labels, uint64_t bound_ns, uint64_t count)
{
	fprintf(page->out, "%s_bucket{%s%sle=\"%.10g\"} %llu\n", page->family, labels,
		labels[0] == '\0' ? "" : ",", (double)bound_ns / 1e9, (unsigned long long)count);
}

static void put_totals(struct ctl_page *page, const char *labels, double sum_s, uint64_t count)
{
	fprintf(page->out, "%s_bucket{%s%sle=\"+Inf\"} %llu\n", page->family, labels,
		labels[0] == '\0' ? "" : ",", (unsigned long long)count);
	fprintf(page->out, "%s_sum{%s} %.12g\n", page->family, labels, sum_s);
	fprintf(page->out, "%s_count{%s} %llu\n", page->family, labels, (unsigned long long)count);
}

void ctl_page_times(struct ctl_page *page, const char *labels, const struct ctl_times *times)
{
	uint64_t count = 0;
	uint32_t step = 0;

	for (unsigned half = 2 * BOUND_FIRST_BITS; half <= 2 * BOUND_LAST_BITS; half++) {
		uint64_t bound_ns = (2ull + half % 2) << (half / 2 - 1);

		while (step < times->step_count && times->steps[step].bound_ns <= bound_ns)
			count += times->steps[step++].count;
		put_bucket(page, labels, bound_ns, count);
	}
	while (step < times->step_count)
		count += times->steps[step++].count;
	put_totals(page, labels, times->sum_s, count);
}

void ctl_page_steps(struct ctl_page *page, const char *labels, const struct ctl_times *times)
{
	uint64_t count = 0;

	for (uint32_t step = 0; step < times->step_count; step++) {
		count += times->steps[step].count;
		if (times->steps[step].bound_ns != UINT64_MAX)
			put_bucket(page, labels, times->steps[step].bound_ns, count);
	}
	put_totals(page, labels, times->sum_s, count);
}

void ctl_page_rows(struct ctl_page *page, const struct ctl_family *families, unsigned family_count,
		   const struct ctl_row *rows, uint32_t row_count)
{
	QR_ASSERT(family_count <= CTL_ROW_VALUES_MAX);

	for (unsigned f = 0; f < family_count; f++) {
		ctl_page_family(page, &families[f]);
		for (uint32_t r = 0; r < row_count; r++)
			ctl_page_sample(page, rows[r].labels.text, rows[r].values[f]);
	}
}

void ctl_page_begin(struct ctl_page *page, bool open_metrics)
{
	*page = (struct ctl_page){.open_metrics = open_metrics};
	page->out = open_memstream(&page->text, &page->size_bytes);
	QR_ASSERT(page->out != NULL);
}

void ctl_page_resume(struct ctl_page *page, const char *text)
{
	(void)fwrite(text, 1, strlen(text) - (page->open_metrics ? strlen(END_MARK) : 0),
		     page->out);
}

char *ctl_page_end(struct ctl_page *page)
{
	bool failed =
		fputs(page->open_metrics ? END_MARK : "", page->out) < 0 || ferror(page->out) != 0;

	failed |= fclose(page->out) != 0;
	QR_ASSERT(!failed);
	return page->text;
}
