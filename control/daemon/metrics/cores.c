/*
 * The cores of the own node: what quorated counts, under the names that Prometheus knows it by. A
 * figure that quorated does not report has no sample.
 */
#include "control/daemon/metrics/print.h"

#include "dataplane/node/counters.h"

#include <math.h>
#include <stddef.h>

struct core_family {
	const char *figure; /* in quorated's answer */
	double scale;	    /* to the base unit */
	struct ctl_family family;
};

#define COUNTER(figure, name, scale, help)                                                         \
	{#figure, scale, {"quorate_" name, CTL_FAMILY_COUNTER, help}},
#define FITS(figure, ...)                                                                          \
	_Static_assert(sizeof(#figure) <= CTL_FIGURES_NAME_BYTES,                                  \
		       "a daemon passes longer names over");

DP_COUNTERS(FITS, FITS, FITS)

static const struct core_family families[] = {
	{"recovered",
	 1,
	 {"quorate_core_recovered", CTL_FAMILY_GAUGE,
	  "Whether all logs of the core have been read after its start, or are known to be "
	  "damaged."}},
	DP_COUNTERS(COUNTER, COUNTER, COUNTER)};

_Static_assert(sizeof(families) / sizeof(families[0]) <= CTL_FIGURES_VALUES_MAX,
	       "a daemon reads all of them");

static struct ctl_labels core_labels(const struct ctl_metrics_input *input, unsigned core)
{
	struct ctl_labels labels = ctl_metrics_labels(input, input->node);

	ctl_labels_add_number(&labels, "core", core);
	return labels;
}

static void put_counters(struct ctl_page *page, const struct ctl_metrics_input *input,
			 const struct core_family *family)
{
	ctl_page_family(page, &family->family);
	for (unsigned c = 0; c < CTL_FIGURES_CORES_MAX; c++) {
		const struct ctl_core_figures *core = input->figures->cores[c];
		const struct ctl_figure *figure;

		if (core == NULL)
			continue;
		figure = ctl_figure_find(&core->counters, family->figure);
		if (figure != NULL) {
			ctl_page_sample(page, core_labels(input, c).text,
					(double)figure->value * family->scale);
		}
	}
}

static void put_drops(struct ctl_page *page, const struct ctl_metrics_input *input)
{
	static const struct ctl_family family = {
		"quorate_dropped_datagrams", CTL_FAMILY_COUNTER,
		"Datagrams and messages that were dropped, by reason."};

	ctl_page_family(page, &family);
	for (unsigned c = 0; c < CTL_FIGURES_CORES_MAX; c++) {
		const struct ctl_core_figures *core = input->figures->cores[c];

		for (uint32_t i = 0; core != NULL && i < core->drops.count; i++) {
			const struct ctl_figure *drop = &core->drops.figures[i];

			ctl_page_sample_with(page, core_labels(input, c).text, "reason", drop->name,
					     (double)drop->value);
		}
	}
}

static void put_times(struct ctl_page *page, const struct ctl_metrics_input *input,
		      enum ctl_times_kind kind)
{
	for (unsigned c = 0; c < CTL_FIGURES_CORES_MAX; c++) {
		struct ctl_labels labels;

		if (input->figures->cores[c] == NULL)
			continue;
		labels = core_labels(input, c);
		if (kind <= CTL_TIMES_ACK)
			ctl_labels_add(&labels, "stage", ctl_times_name(kind));
		ctl_page_times(page, labels.text, &input->figures->cores[c]->times[kind]);
	}
}

void ctl_metrics_cores(struct ctl_page *page, const struct ctl_metrics_input *input)
{
	static const struct ctl_family stages = {
		"quorate_stage_duration_seconds", CTL_FAMILY_HISTOGRAM,
		"Where the time of an append goes. rx: before the poll loop; batch: in the open "
		"entry; disk: from its close to durable here; quorum: from its close to committed; "
		"ack: from there to the answer."};
	static const struct ctl_family writes = {"quorate_device_write_duration_seconds",
						 CTL_FAMILY_HISTOGRAM,
						 "How long the device took for a durable write."};
	static const struct ctl_family reads = {"quorate_device_read_duration_seconds",
						CTL_FAMILY_HISTOGRAM,
						"How long the device took for a read of a log."};

	if (input->figures == NULL)
		return;
	for (size_t f = 0; f < sizeof(families) / sizeof(families[0]); f++)
		put_counters(page, input, &families[f]);
	put_drops(page, input);
	ctl_page_family(page, &stages);
	for (enum ctl_times_kind kind = CTL_TIMES_RX; kind <= CTL_TIMES_ACK; kind++)
		put_times(page, input, kind);
	ctl_page_family(page, &writes);
	put_times(page, input, CTL_TIMES_DEVICE_WRITE);
	ctl_page_family(page, &reads);
	put_times(page, input, CTL_TIMES_DEVICE_READ);
}
