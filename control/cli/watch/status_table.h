/*
 * The status of a cluster as tables, for a person.
 */
#ifndef CTL_CLI_STATUS_TABLE_H
#define CTL_CLI_STATUS_TABLE_H

#include "control/shared/base/terminal.h"
#include "control/shared/cluster/health.h"

#include <jansson.h>

/** @param cells  width to keep within; 0: any. */
void ctl_status_table_print(const struct ctl_cluster *cluster, FILE *stream, unsigned cells);
/** How long each stage takes, by core, or by node with its slowest core. @return lines. */
unsigned ctl_status_print_stages(const struct ctl_cluster *cluster, bool by_core, FILE *stream,
				 unsigned cells);
/** What the cores of a node have done, together. */
struct ctl_traffic {
	uint64_t rx_bytes;
	uint64_t tx_bytes;
	uint64_t acked;
	uint64_t busy;
	uint64_t drops;
	qr_ns uptime;
};
struct ctl_traffic ctl_status_traffic(const struct ctl_member *member);
/** "up", "1/2 cores", "away", "not started": a new reference. */
json_t *ctl_status_node_state(const struct ctl_cluster *cluster, const struct ctl_member *member);
/** "cluster demo: healthy", without its end of line. */
void ctl_status_print_heading(const char *cluster, bool healthy, FILE *stream);
/** What is wrong, or weak: a line each. */
void ctl_status_print_findings(const struct ctl_findings *findings, FILE *stream,
			       enum ctl_style style);
/** The same for a JSON array of texts, as a daemon sends them. */
void ctl_status_print_texts(const json_t *texts, FILE *stream, enum ctl_style style);
/** Who could control the cluster, and nodes with other keys. */
void ctl_status_print_exposure(const struct ctl_cluster *cluster, FILE *stream);

#endif
