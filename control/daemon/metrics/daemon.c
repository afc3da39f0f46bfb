/*
 * The daemon itself: how it follows the control log, whom it answers, what memory it takes.
 */
#include "control/daemon/metrics/print.h"

#include "control/shared/tls/client_ca.h"

#include <math.h>
#include <stdio.h>

enum daemon_value {
	STARTED,
	CPU,
	CONTROLLER,
	FOLLOWING,
	APPLIED,
	BEHIND,
	SKIPPED,
	LOGS,
	OPERATIONS,
	CONNECTIONS,
	REFUSED,
	HANDLING,
	THROTTLED,
	CERTIFICATE_EXPIRY,
	CERTIFICATE_WARNING,
	CLIENT_CA_REFUSED,
	AUDIT_WRITTEN,
	AUDIT_WAITING,
	AUDIT_LOST,
	COMPACTIONS,
	FAILED_COMPACTIONS,
	ALLOCATED,
	ACTIVE,
	RESIDENT,
	DAEMON_VALUES
};

static const struct ctl_family families[DAEMON_VALUES] = {
	[STARTED] = {"quorate_control_start_time_seconds", CTL_FAMILY_GAUGE,
		     "When the daemon started, since 1970."},
	[CPU] = {"quorate_control_cpu_seconds", CTL_FAMILY_COUNTER,
		 "Processor time that the daemon has taken."},
	[CONTROLLER] = {"quorate_control_is_controller", CTL_FAMILY_GAUGE,
			"1 if this daemon carries out operations: its node leads the control log."},
	[FOLLOWING] = {"quorate_control_log_following", CTL_FAMILY_GAUGE,
		       "Whether the daemon receives the records of the control log."},
	[APPLIED] = {"quorate_control_log_applied_offset", CTL_FAMILY_GAUGE,
		     "The next record of the control log that the daemon will apply."},
	[BEHIND] = {"quorate_control_log_behind_records", CTL_FAMILY_GAUGE,
		    "Records of the control log that it has heard of and not yet applied."},
	[SKIPPED] = {"quorate_control_log_skipped_records", CTL_FAMILY_COUNTER,
		     "Records of the control log that it does not understand."},
	[LOGS] = {"quorate_control_logs", CTL_FAMILY_GAUGE,
		  "Logs that were created through the control plane."},
	[OPERATIONS] = {"quorate_control_operations_running", CTL_FAMILY_GAUGE,
			"Changes of members and drains that are under way."},
	[CONNECTIONS] = {"quorate_control_http_connections", CTL_FAMILY_GAUGE,
			 "Connections that are open now."},
	[REFUSED] = {"quorate_control_http_refusals", CTL_FAMILY_COUNTER,
		     "Requests and connections that were over a limit."},
	[HANDLING] = {"quorate_control_http_handling_seconds", CTL_FAMILY_COUNTER,
		      "Time that requests took, all together."},
	[THROTTLED] = {"quorate_control_http_throttled_seconds", CTL_FAMILY_COUNTER,
		       "Time that requests and streams waited for quotas, all together."},
	[CERTIFICATE_EXPIRY] = {"quorate_control_certificate_expiry_time_seconds", CTL_FAMILY_GAUGE,
				"When the daemon's certificate expires, since 1970."},
	[CERTIFICATE_WARNING] = {"quorate_control_certificate_warning_time_seconds",
				 CTL_FAMILY_GAUGE,
				 "When the warnings of that expiry begin, since 1970."},
	[CLIENT_CA_REFUSED] = {"quorate_control_client_ca_refused", CTL_FAMILY_GAUGE,
			       "1 while the daemon refuses its file of --client-ca."},
	[AUDIT_WRITTEN] = {"quorate_control_audit_records", CTL_FAMILY_COUNTER,
			   "Records that this daemon has written to the audit log."},
	[AUDIT_WAITING] = {"quorate_control_audit_waiting_records", CTL_FAMILY_GAUGE,
			   "Records that the audit log has not accepted; they are tried again."},
	[AUDIT_LOST] = {"quorate_control_audit_lost_records", CTL_FAMILY_COUNTER,
			"Changes that were only counted, since too many waited."},
	[COMPACTIONS] = {"quorate_control_compactions", CTL_FAMILY_COUNTER,
			 "Rounds of compaction that this daemon has completed."},
	[FAILED_COMPACTIONS] = {"quorate_control_failed_compactions", CTL_FAMILY_COUNTER,
				"Rounds that failed or stopped early; the daemon prints why."},
	[ALLOCATED] = {"quorate_control_heap_allocated_bytes", CTL_FAMILY_GAUGE,
		       "Memory that the daemon asked for."},
	[ACTIVE] = {"quorate_control_heap_active_bytes", CTL_FAMILY_GAUGE,
		    "Pages that hold the daemon's allocated memory."},
	[RESIDENT] = {"quorate_control_heap_resident_bytes", CTL_FAMILY_GAUGE,
		      "Memory that the allocator keeps from the system."},
};

static void put_answers(struct ctl_page *page, const struct ctl_metrics_input *input,
			const struct ctl_http_counts *http)
{
	static const struct ctl_family family = {"quorate_control_http_answers", CTL_FAMILY_COUNTER,
						 "Requests that were answered, by class."};

	ctl_page_family(page, &family);
	for (unsigned class = 1; class < sizeof(http->answered) / sizeof(http->answered[0]);
	     class ++) {
		struct ctl_labels labels = ctl_metrics_labels(input, input->node);
		char code[] = {(char)('0' + class), 'x', 'x', '\0'};

		ctl_labels_add(&labels, "code", code);
		ctl_page_sample(page, labels.text, (double)http->answered[class]);
	}
}

static void put_denials(struct ctl_page *page, const struct ctl_metrics_input *input,
			const uint64_t refused[CTL_REFUSALS])
{
	static const struct ctl_family family = {"quorate_control_denials", CTL_FAMILY_COUNTER,
						 "Callers that were refused, by reason."};
	static const char *const reasons[CTL_REFUSALS] = {
		[CTL_REFUSAL_NO_CREDENTIALS] = "no_credentials",
		[CTL_REFUSAL_BAD_CREDENTIALS] = "bad_credentials",
		[CTL_REFUSAL_FORBIDDEN] = "forbidden",
		[CTL_REFUSAL_ORIGIN] = "origin",
		[CTL_REFUSAL_UNSURE] = "unsure",
		[CTL_REFUSAL_LOGIN] = "login",
	};

	ctl_page_family(page, &family);
	for (unsigned i = 0; i < CTL_REFUSALS; i++) {
		struct ctl_labels labels = ctl_metrics_labels(input, input->node);

		ctl_labels_add(&labels, "reason", reasons[i]);
		ctl_page_sample(page, labels.text, (double)refused[i]);
	}
}

static void put_draining(struct ctl_page *page, const struct ctl_metrics_input *input,
			 qr_nodes draining)
{
	static const struct ctl_family family = {"quorate_node_draining", CTL_FAMILY_GAUGE,
						 "1 if the node is drained: it leads nothing, and "
						 "hosts nothing that another node can host."};

	ctl_page_family(page, &family);
	for (uint32_t i = 0; i < input->picture->cluster->member_count; i++) {
		qr_node node = input->picture->cluster->members[i].endpoint.node;
		struct ctl_labels labels = ctl_metrics_labels(input, node);

		ctl_page_sample(page, labels.text, qr_nodes_has(draining, node));
	}
}

void ctl_metrics_daemon(struct ctl_page *page, const struct ctl_metrics_input *input,
			const struct ctl_metrics_self *self)
{
	const struct ctl_ledger_health *ledger = &self->ledger;
	bool has_tls = self->certificate.expiry_s != 0;
	struct ctl_row row = {
		.labels = ctl_metrics_labels(input, input->node),
		.values = {
			[STARTED] = (double)self->started_ms / 1e3,
			[CPU] = self->cpu_s,
			[CONTROLLER] = self->controller,
			[FOLLOWING] = ledger->following,
			[APPLIED] = (double)ledger->applied,
			[BEHIND] = ledger->end > ledger->applied
					   ? (double)(ledger->end - ledger->applied)
					   : 0,
			[SKIPPED] = (double)self->skipped_records,
			[LOGS] = self->logs,
			[OPERATIONS] = self->operations_running,
			[CONNECTIONS] = (double)self->http.connections,
			[REFUSED] = (double)self->http.refused,
			[HANDLING] = (double)self->http.seconds_ns / 1e9,
			[THROTTLED] = (double)self->throttled_ns / 1e9,
			[CERTIFICATE_EXPIRY] = has_tls ? (double)self->certificate.expiry_s : NAN,
			[CERTIFICATE_WARNING] = has_tls ? (double)self->certificate.warning_s : NAN,
			[CLIENT_CA_REFUSED] = ctl_client_ca_is_refused(),
			[AUDIT_WRITTEN] = (double)self->audit_written,
			[AUDIT_WAITING] = (double)self->audit_waiting,
			[AUDIT_LOST] = (double)self->audit_lost,
			[COMPACTIONS] = (double)self->compactions,
			[FAILED_COMPACTIONS] = (double)self->failed_compactions,
			[ALLOCATED] = self->allocated_bytes,
			[ACTIVE] = self->active_bytes,
			[RESIDENT] = self->resident_bytes,
		}};

	ctl_page_rows(page, families, DAEMON_VALUES, &row, 1);
	put_answers(page, input, &self->http);
	put_denials(page, input, self->refused);
	put_draining(page, input, self->draining);
}
