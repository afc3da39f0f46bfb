/* Completes a joining node's section from the other sections. Owns nothing. */
#include "control/cli/config/inherit.h"

#include "control/cli/config/own.h"
#include "control/shared/base/heap.h"

#include "dataplane/config/keys.h"

#include <stdlib.h>

/* A text with an error gives the sections before that error; the node's start reports it. */
static struct dp_config *parse(const char *text)
{
	struct dp_config *config = ctl_heap_take(1, sizeof(*config));

	dp_config_defaults(config);
	(void)!dp_config_parse(config, text, "", &(struct dp_config_problem){""});
	return config;
}

static void copy_key(char **text, qr_node node, const char *key, const struct dp_node_config *from)
{
	char *section = ctl_heap_print("node %u", node);
	char value[DP_CONFIG_PATH_MAX];

	dp_config_value_format(dp_config_key_find("node", key), from, value, sizeof(value));
	ctl_own_set(text, section, key, value);
	free(section);
}

static void copy_card(char **text, const struct dp_node_config *own,
		      const struct dp_node_config *model)
{
	if (model->bond != DP_BOND_DEFAULT && dp_config_devices(own->device).count > 1)
		copy_key(text, own->node, "bond", model);
	if (model->prefix_bits != own->prefix_bits ||
	    !qr_ip_shares_prefix(model->ip, own->ip, own->prefix_bits))
		return;
	if (model->vlan != 0)
		copy_key(text, own->node, "vlan", model);
	if (!qr_ip_is_none(model->gateway))
		copy_key(text, own->node, "gateway", model);
}

/* Gateways that share an address are as many ports apart as their nodes. */
static void copy_kafka(char **text, const struct dp_node_config *own, struct dp_node_config model)
{
	if (model.node != own->node && qr_ip_is_same(model.host_ip, own->host_ip))
		model.kafka.port = (uint16_t)(model.kafka.port + own->host_port - model.host_port);
	if (!qr_ip_is_loopback(model.kafka.ip) || qr_ip_is_loopback(own->host_ip))
		model.kafka.ip = own->host_ip;
	model.named = qr_ip_is_none(model.kafka.ip) ? DP_NAMED_KAFKA : 0;
	memcpy(model.host_name, own->host_name, sizeof(model.host_name));
	copy_key(text, own->node, "kafka", &model);
}

void ctl_inherit(char **text, const char *before, qr_node node)
{
	struct dp_config *models = parse(before);
	struct dp_config *config = parse(*text);
	const struct dp_node_config *earlier = dp_config_node(models, node);
	const struct dp_node_config *own = dp_config_node(config, node);
	bool is_new = earlier == NULL || earlier->data[0] == '\0';

	for (uint32_t i = 0; own != NULL && is_new && i < models->node_count; i++) {
		copy_card(text, own, &models->nodes[i]);
		if (models->nodes[i].kafka.port != 0)
			copy_kafka(text, own, models->nodes[i]);
	}
	if (own != NULL && !is_new && earlier->kafka.port != 0 &&
	    qr_ip_is_same(earlier->kafka.ip, earlier->host_ip))
		copy_kafka(text, own, *earlier);
	free(config);
	free(models);
}

void ctl_inherit_add_kafka(char **text, qr_node node)
{
	struct dp_config *config = parse(*text);
	const struct dp_node_config *own = dp_config_node(config, node);

	if (own != NULL) {
		struct dp_node_config model = *own;

		model.kafka.ip = own->host_ip;
		model.kafka.port = own->kafka.port != 0 ? own->kafka.port : CTL_OWN_KAFKA_PORT;
		copy_kafka(text, own, model);
	}
	free(config);
}

bool ctl_inherit_has_kafka(const char *text, qr_node node)
{
	struct dp_config *config = parse(text);
	const struct dp_node_config *own = dp_config_node(config, node);
	bool has_kafka = own != NULL && own->kafka.port != 0;

	free(config);
	return has_kafka;
}
