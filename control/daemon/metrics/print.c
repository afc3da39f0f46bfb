/*
 * The page as a whole, in its order: what runs, the cluster, the own node, the daemon.
 */
#include "control/daemon/metrics/print.h"
#include "control/shared/base/clock.h"

static void put_build(struct ctl_page *page, const struct ctl_metrics_input *input)
{
	static const struct ctl_family family = {
		"quorate_build_info", CTL_FAMILY_GAUGE,
		"Always 1; the labels describe the running build."};
	struct ctl_labels labels = ctl_metrics_labels(input, input->node);

	ctl_labels_add(&labels, "version", QUORATE_VERSION);
	ctl_page_family(page, &family);
	ctl_page_sample(page, labels.text, 1);
}

static void put_duration(struct ctl_page *page, const struct ctl_metrics_input *input)
{
	static const struct ctl_family family = {"quorate_control_metrics_seconds",
						 CTL_FAMILY_GAUGE,
						 "How long it took to generate this page."};

	ctl_page_family(page, &family);
	ctl_page_sample(page, ctl_metrics_labels(input, input->node).text,
			(double)(ctl_clock_now() - input->now_ns) / 1e9);
}

char *ctl_metrics_print(const struct ctl_metrics_input *input, const struct ctl_metrics_self *self,
			bool open_metrics)
{
	struct ctl_page page = {.open_metrics = open_metrics};

	put_build(&page, input);
	ctl_metrics_cluster(&page, input);
	ctl_metrics_node(&page, input);
	ctl_metrics_replicas(&page, input);
	ctl_metrics_cores(&page, input);
	if (self != NULL)
		ctl_metrics_daemon(&page, input, self);
	put_duration(&page, input);
	ctl_page_end(&page);
	return page.text;
}
