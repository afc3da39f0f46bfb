/*
 * The own node beside its cores: whether its quorated answers, the file system of its data, and the
 * paces that it was given.
 */
#include "control/daemon/metrics/print.h"

#include <math.h>
#include <sys/statvfs.h>

void ctl_metrics_node(struct ctl_page *page, const struct ctl_metrics_input *input)
{
	const struct dp_node_config *node = dp_config_node(input->config, input->node);
	const struct ctl_labels labels = ctl_metrics_labels(input, input->node);
	struct statvfs disk = {0};
	double block_bytes =
		node != NULL && statvfs(node->data, &disk) == 0 ? (double)disk.f_frsize : NAN;

	ctl_page_gauge(page, labels.text, "quorate_quorated_up",
		       "Whether the quorated of this daemon's node answers at its administration "
		       "socket.",
		       input->figures != NULL);
	ctl_page_gauge(page, labels.text, "quorate_data_size_bytes",
		       "Size of the file system that the node's data directory is on.",
		       (double)disk.f_blocks * block_bytes);
	ctl_page_gauge(page, labels.text, "quorate_data_free_bytes",
		       "Free space for the node on that file system.",
		       (double)disk.f_bavail * block_bytes);
	ctl_page_gauge(page, labels.text, "quorate_fill_limit_bytes_per_second",
		       "The pace at which a core fills followers that lag; 0: no limit.",
		       (double)input->config->fill_bytes);
	ctl_page_gauge(page, labels.text, "quorate_scrub_limit_bytes_per_second",
		       "The pace at which a core verifies its logs; 0: it does not.",
		       input->config->scrub_bytes);
}
