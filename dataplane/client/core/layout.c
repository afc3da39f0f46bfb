/*
 * The public interface: accessors of a description. A layout is one allocation, which never changes
 * after it is made.
 */
#include "dataplane/client/core/client.h"

#include <stdlib.h>

struct quorate_layout {
	struct {
		uint8_t cores; /* 0: there is no such node */
		char address[QR_ADDRESS_BYTES];
	} nodes[QR_NODE_MAX + 1];
	size_t partition_count;
	struct quorate_partition partitions[];
};

struct quorate_layout *dp_layout_create(const struct quorate_client *client)
{
	size_t partitions_bytes = client->partition_count * sizeof(*client->partitions);
	struct quorate_layout *layout = calloc(1, sizeof(*layout) + partitions_bytes);

	if (layout == NULL)
		return NULL;
	for (size_t i = 0; i < client->node_count; i++) {
		const struct wire_endpoint *node =
			dp_client_node(client->machine, client->nodes[i].node);

		layout->nodes[node->node].cores = node->cores;
		(void)qr_address_print(node->ip, node->port, layout->nodes[node->node].address);
	}
	layout->partition_count = client->partition_count;
	memcpy(layout->partitions, client->partitions, partitions_bytes);
	return layout;
}

/*
 * Keys map to partitions by this count, so a missing partition does not lower it. Partitions that
 * were added together have consecutive groups, after a gap. A node opens them from the last to the
 * first, so they count only once the first one is there.
 */
size_t dp_count_partitions(const struct quorate_partition *partitions, size_t count,
			   const char *log)
{
	const char *name = SEAL_LOG_NAME(log);
	uint32_t base = 0;
	size_t found = 0;

	for (size_t i = 0; i < count; i++) {
		const struct quorate_partition *one = &partitions[i];

		if (one->partition < found || strcmp(one->log, name) != 0)
			continue;
		if (found == 0 || one->partition == found || one->group - one->partition == base) {
			found = (size_t)one->partition + 1;
			base = one->group - one->partition;
		}
	}
	return found;
}

size_t quorate_layout_partitions(const struct quorate_layout *layout, const char *log)
{
	return log != NULL ? dp_count_partitions(layout->partitions, layout->partition_count, log)
			   : layout->partition_count;
}

static const struct quorate_partition *at(const struct quorate_layout *layout, size_t index)
{
	static const struct quorate_partition none;

	return index < layout->partition_count ? &layout->partitions[index] : &none;
}

const char *quorate_layout_log(const struct quorate_layout *layout, size_t index)
{
	return index < layout->partition_count ? layout->partitions[index].log : NULL;
}

uint32_t quorate_layout_partition(const struct quorate_layout *layout, size_t index)
{
	return at(layout, index)->partition;
}

uint32_t quorate_layout_group(const struct quorate_layout *layout, size_t index)
{
	return at(layout, index)->group;
}

uint32_t quorate_layout_leader(const struct quorate_layout *layout, size_t index)
{
	return at(layout, index)->leader;
}

bool quorate_layout_is_durable(const struct quorate_layout *layout, size_t index)
{
	return at(layout, index)->durable;
}

bool quorate_layout_has_replica(const struct quorate_layout *layout, size_t index, uint32_t node)
{
	return node != 0 && node <= QR_NODE_MAX && (at(layout, index)->replicas >> node & 1) != 0;
}

uint32_t quorate_layout_cores(const struct quorate_layout *layout, uint32_t node)
{
	return node <= QR_NODE_MAX ? layout->nodes[node].cores : 0;
}

uint32_t quorate_layout_next_node(const struct quorate_layout *layout, uint32_t node)
{
	while (node < QR_NODE_MAX) {
		if (layout->nodes[++node].cores != 0)
			return node;
	}
	return 0;
}

const char *quorate_layout_address(const struct quorate_layout *layout, uint32_t node)
{
	return quorate_layout_cores(layout, node) != 0 ? layout->nodes[node].address : NULL;
}

int quorate_node_address(const struct quorate_client *client, uint8_t node, char *ret_text,
			 size_t size_bytes)
{
	const struct wire_endpoint *found =
		node != 0 && node <= QR_NODE_MAX ? dp_client_node(client->machine, node) : NULL;
	char text[QR_ADDRESS_BYTES];

	if (found == NULL || found->cores == 0) {
		return DP_REFUSE(QR_NOT_FOUND,
				 "node %u is unknown: quorate_describe lists the nodes", node);
	}
	(void)qr_address_print(found->ip, found->port, text);
	if (strlen(text) >= size_bytes) {
		return DP_REFUSE(QR_TOO_LARGE, "the address does not fit: provide 54 bytes");
	}
	memcpy(ret_text, text, strlen(text) + 1);
	return QUORATE_OK;
}
