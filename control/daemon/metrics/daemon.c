/*
 * The daemon itself: how it follows the control log, whom it answers, what memory it takes.
 */
#include "control/daemon/metrics/print.h"

#include "control/shared/tls/client_ca.h"

#include <math.h>
#include <stdio.h>

static void put_answers(struct ctl_page *page, const char *labels,
			const struct ctl_http_counts *http)
{
	static const struct ctl_family family = {"quorate_control_http_answers", CTL_FAMILY_COUNTER,
						 "Requests that were answered, by class."};

	ctl_page_family(page, &family);
	for (unsigned class = 1; class < sizeof(http->answered) / sizeof(http->answered[0]);
	     class ++) {
		char code[] = {(char)('0' + class), 'x', 'x', '\0'};

		ctl_page_sample_with(page, labels, "code", code, (double)http->answered[class]);
	}
}

static void put_denials(struct ctl_page *page, const char *labels,
			const _Atomic uint64_t refused[CTL_REFUSALS])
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
	for (unsigned i = 0; i < CTL_REFUSALS; i++)
		ctl_page_sample_with(page, labels, "reason", reasons[i], (double)refused[i]);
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

static void put_control(struct ctl_page *page, const char *labels,
			const struct ctl_metrics_self *self)
{
	const struct ctl_ledger_health *ledger = &self->ledger;

	ctl_page_gauge(page, labels, "quorate_control_start_time_seconds",
		       "When the daemon started, since 1970.", (double)self->started_ms / 1e3);
	ctl_page_counter(page, labels, "quorate_control_cpu_seconds",
			 "Processor time that the daemon has taken.", self->cpu_s);
	ctl_page_gauge(page, labels, "quorate_control_is_controller",
		       "1 if this daemon carries out operations: its node leads the control log.",
		       self->controller);
	ctl_page_gauge(page, labels, "quorate_control_log_following",
		       "Whether the daemon receives the records of the control log.",
		       ledger->following);
	ctl_page_gauge(page, labels, "quorate_control_log_applied_offset",
		       "The next record of the control log that the daemon will apply.",
		       (double)ledger->applied);
	ctl_page_gauge(page, labels, "quorate_control_log_behind_records",
		       "Records of the control log that it has heard of and not yet applied.",
		       ledger->end > ledger->applied ? (double)(ledger->end - ledger->applied) : 0);
	ctl_page_counter(page, labels, "quorate_control_log_skipped_records",
			 "Records of the control log that it does not understand.",
			 (double)self->skipped_records);
	ctl_page_gauge(page, labels, "quorate_control_logs",
		       "Logs that were created through the control plane.", self->logs);
	ctl_page_gauge(page, labels, "quorate_control_operations_running",
		       "Changes of members and drains that are under way.",
		       self->operations_running);
}

static void put_server(struct ctl_page *page, const char *labels,
		       const struct ctl_metrics_self *self)
{
	bool has_tls = self->certificate.expiry_s != 0;

	ctl_page_gauge(page, labels, "quorate_control_http_connections",
		       "Connections that are open now.", (double)self->http.connections);
	ctl_page_counter(page, labels, "quorate_control_http_refusals",
			 "Requests and connections that were over a limit.",
			 (double)self->http.refused);
	ctl_page_counter(page, labels, "quorate_control_http_handling_seconds",
			 "Time that requests took, all together.",
			 (double)self->http.seconds_ns / 1e9);
	ctl_page_counter(page, labels, "quorate_control_http_throttled_seconds",
			 "Time that requests and streams waited for quotas, all together.",
			 (double)self->tally->throttled_ns / 1e9);
	ctl_page_gauge(page, labels, "quorate_control_certificate_expiry_time_seconds",
		       "When the daemon's certificate expires, since 1970.",
		       has_tls ? (double)self->certificate.expiry_s : NAN);
	ctl_page_gauge(page, labels, "quorate_control_certificate_warning_time_seconds",
		       "When the warnings of that expiry begin, since 1970.",
		       has_tls ? (double)self->certificate.warning_s : NAN);
	ctl_page_gauge(page, labels, "quorate_control_client_ca_refused",
		       "1 while the daemon refuses its file of --client-ca.",
		       ctl_client_ca_is_refused());
}

void ctl_metrics_daemon(struct ctl_page *page, const struct ctl_metrics_input *input,
			const struct ctl_metrics_self *self)
{
	const struct ctl_labels own = ctl_metrics_labels(input, input->node);
	const char *labels = own.text;

	put_control(page, labels, self);
	put_server(page, labels, self);
	ctl_page_counter(page, labels, "quorate_control_audit_records",
			 "Records that this daemon has written to the audit log.",
			 (double)self->tally->audit_written);
	ctl_page_gauge(page, labels, "quorate_control_audit_waiting_records",
		       "Records that the audit log has not accepted; they are tried again.",
		       (double)self->tally->audit_waiting);
	ctl_page_counter(page, labels, "quorate_control_audit_lost_records",
			 "Changes that were only counted, since too many waited.",
			 (double)self->tally->audit_lost);
	ctl_page_counter(page, labels, "quorate_control_compactions",
			 "Rounds of compaction that this daemon has completed.",
			 (double)self->tally->compactions);
	ctl_page_counter(page, labels, "quorate_control_failed_compactions",
			 "Rounds that failed or stopped early; the daemon prints why.",
			 (double)self->tally->failed_compactions);
	ctl_page_gauge(page, labels, "quorate_control_heap_allocated_bytes",
		       "Memory that the daemon asked for.", self->allocated_bytes);
	ctl_page_gauge(page, labels, "quorate_control_heap_active_bytes",
		       "Pages that hold the daemon's allocated memory.", self->active_bytes);
	ctl_page_gauge(page, labels, "quorate_control_heap_resident_bytes",
		       "Memory that the allocator keeps from the system.", self->resident_bytes);
	put_answers(page, labels, &self->http);
	put_denials(page, labels, self->tally->refused);
	put_draining(page, input, self->draining);
}
