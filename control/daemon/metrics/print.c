/*
 * The page as a whole, in its order: what runs, the cluster, the own node, the daemon.
 */
#include "control/daemon/metrics/print.h"
#include "control/shared/base/clock.h"

char *ctl_metrics_print(const struct ctl_metrics_input *input, const struct ctl_metrics_self *self,
			bool open_metrics)
{
	struct ctl_page page;
	const struct ctl_labels own = ctl_metrics_labels(input, input->node);
	struct ctl_labels build = own;

	ctl_page_begin(&page, open_metrics);
	ctl_labels_add(&build, "version", QUORATE_VERSION);
	ctl_page_gauge(&page, build.text, "quorate_build_info",
		       "Always 1; the labels describe the running build.", 1);
	ctl_metrics_cluster(&page, input);
	ctl_metrics_node(&page, input);
	ctl_metrics_replicas(&page, input);
	ctl_metrics_cores(&page, input);
	if (self != NULL)
		ctl_metrics_daemon(&page, input, self);
	ctl_page_gauge(&page, own.text, "quorate_control_metrics_seconds",
		       "How long it took to generate this page.",
		       (double)(ctl_clock_now() - input->now_ns) / 1e9);
	return ctl_page_end(&page);
}
