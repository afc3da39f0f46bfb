/*
 * The Kafka gateway beside the own node, as it has last reported itself.
 */
#include "control/daemon/metrics/print.h"

static void put(struct ctl_page *page, const struct ctl_metrics_input *input,
		struct ctl_family family, uint64_t value)
{
	ctl_page_family(page, &family);
	ctl_page_sample(page, ctl_metrics_labels(input, input->node).text, (double)value);
}

void ctl_metrics_gateway(struct ctl_page *page, const struct ctl_metrics_input *input,
			 const struct ctl_tally *tally)
{
	const struct dp_node_config *node = dp_config_node(input->config, input->node);
	qr_ns heard_ns = tally->gateway_heard_ns;
	bool is_up = heard_ns != 0 && heard_ns + CTL_GATEWAY_SILENT_NS > input->now_ns;

	if (heard_ns == 0 && (node == NULL || node->kafka.port == 0))
		return;
	put(page, input,
	    (struct ctl_family){"quorate_kafka_up", CTL_FAMILY_GAUGE,
				"Whether the node's Kafka gateway has reported within 5 seconds."},
	    is_up);
	if (!is_up)
		return;
#define PUT(name, type, help)                                                                      \
	put(page, input, (struct ctl_family){"quorate_kafka_" #name, CTL_FAMILY_##type, help},     \
	    tally->gateway.name);
	CTL_GATEWAY_FIGURES(PUT)
}
