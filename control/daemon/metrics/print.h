/*
 * The parts of the page, each of what it is given: no socket, no clock, no lock. The families and
 * their meaning: docs/reference/metrics.md.
 */
#ifndef CTL_METRICS_PRINT_H
#define CTL_METRICS_PRINT_H

#include "control/daemon/metrics/figures.h"
#include "control/daemon/runtime/daemon.h"

/** Everything is borrowed. */
struct ctl_metrics_input {
	qr_node node; /* whose daemon tells */
	const struct dp_config *config;
	const struct ctl_picture *picture;
	const struct ctl_figures *figures; /* NULL: its quorated did not answer */
	qr_ns now_ns;			   /* when this scrape began */
	uint32_t archive_failures;	   /* added to the cluster's problems */
};

/** What a daemon is, beside what it sees. */
struct ctl_metrics_self {
	uint64_t started_ms;
	bool controller;
	struct ctl_ledger_health ledger;
	struct ctl_http_counts http;
	struct ctl_certificate_dates certificate;
	const struct ctl_tally *tally;
	uint32_t operations_running;
	uint32_t logs; /* made through the control plane */
	uint64_t skipped_records;
	qr_nodes draining;
	double allocated_bytes; /* NAN: the allocator does not say */
	double active_bytes;
	double resident_bytes;
	double cpu_s;
};

/** The page; self: NULL: not of a daemon. @return text for free(). */
char *ctl_metrics_print(const struct ctl_metrics_input *input, const struct ctl_metrics_self *self,
			bool open_metrics);

/** "cluster", which all have, and "node" unless 0. */
struct ctl_labels ctl_metrics_labels(const struct ctl_metrics_input *input, qr_node node);
/** The same, and the group's: "group", "log", "partition". */
struct ctl_labels ctl_metrics_group_labels(const struct ctl_metrics_input *input, qr_node node,
					   qr_group group);

/** The cores of the own node: counters, drops, times. */
void ctl_metrics_cores(struct ctl_page *page, const struct ctl_metrics_input *input);
/** The replicas of the own node, and the followers of those that lead. */
void ctl_metrics_replicas(struct ctl_page *page, const struct ctl_metrics_input *input);
/** Nodes, logs and groups, as this daemon sees them. */
void ctl_metrics_cluster(struct ctl_page *page, const struct ctl_metrics_input *input);
/** The own node's disk, and what it was told to do. */
void ctl_metrics_node(struct ctl_page *page, const struct ctl_metrics_input *input);
/** The lag of consumer groups. It also keeps the daemon's poll of them running. */
void ctl_metrics_consumer_groups(struct ctl_page *page, const struct ctl_metrics_input *input,
				 struct ctl_lag *lag);
void ctl_metrics_archive(struct ctl_page *page, const struct ctl_metrics_input *input,
			 const json_t *status);
/** The Kafka gateway of the own node, if it has one. */
void ctl_metrics_gateway(struct ctl_page *page, const struct ctl_metrics_input *input,
			 const struct ctl_tally *tally);
/** The daemon itself. */
void ctl_metrics_daemon(struct ctl_page *page, const struct ctl_metrics_input *input,
			const struct ctl_metrics_self *self);

#endif
