/*
 * The own node beside its cores: whether its quorated answers, the file system of its data, and the
 * paces that it was given.
 */
#include "control/daemon/metrics/print.h"

#include <math.h>
#include <sys/statvfs.h>

enum node_value { QUORATED, SIZE, FREE, FILL, SCRUB, NODE_VALUES };

static const struct ctl_family families[NODE_VALUES] = {
	[QUORATED] = {"quorate_quorated_up", CTL_FAMILY_GAUGE,
		      "Whether the quorated of this daemon's node answers at its administration "
		      "socket."},
	[SIZE] = {"quorate_data_size_bytes", CTL_FAMILY_GAUGE,
		  "Size of the file system that the node's data directory is on."},
	[FREE] = {"quorate_data_free_bytes", CTL_FAMILY_GAUGE,
		  "Free space for the node on that file system."},
	[FILL] = {"quorate_fill_limit_bytes_per_second", CTL_FAMILY_GAUGE,
		  "The pace at which a core fills followers that lag; 0: no limit."},
	[SCRUB] = {"quorate_scrub_limit_bytes_per_second", CTL_FAMILY_GAUGE,
		   "The pace at which a core verifies its logs; 0: it does not."},
};

void ctl_metrics_node(struct ctl_page *page, const struct ctl_metrics_input *input)
{
	const struct dp_node_config *node = dp_config_node(input->config, input->node);
	struct ctl_row row = {
		.labels = ctl_metrics_labels(input, input->node),
		.values = {[QUORATED] = input->figures != NULL,
			   [SIZE] = NAN,
			   [FREE] = NAN,
			   [FILL] = (double)input->config->fill_bytes,
			   [SCRUB] = input->config->scrub_bytes},
	};
	struct statvfs disk;

	if (node != NULL && statvfs(node->data, &disk) == 0) {
		row.values[SIZE] = (double)disk.f_blocks * (double)disk.f_frsize;
		row.values[FREE] = (double)disk.f_bavail * (double)disk.f_frsize;
	}
	ctl_page_rows(page, families, NODE_VALUES, &row, 1);
}
