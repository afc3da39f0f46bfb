/*
 * What a stopped node has, as lines for `quorate recover`.
 *
 * list-nodes prints "NODE PORT ADDRESS" for each node that has joined or moved.
 *
 * list-records prints "# LOG/PARTITION" for each partition, then "FIRST END TIME" for each entry
 * with records. The tail is included, because it may have been acknowledged. A partition whose name
 * is unknown is "group N".
 */
#include "control/recovery/backup/names.h"
#include "control/recovery/tool.h"

#include "consensus/base/address.h"
#include "storage/io/nodes.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

int tool_list_nodes(const struct tool_options *options)
{
	static struct store_nodes nodes;
	struct store_problem problem;

	if (store_nodes_read(open(options->operands[0], O_RDONLY | O_DIRECTORY | O_CLOEXEC), &nodes,
			     &problem) != QR_OK)
		return TOOL_FAIL("only the configuration's nodes are asked: %s", problem.text);
	for (const struct store_node *node = nodes.list; node != nodes.list + nodes.count; node++) {
		char ip[INET6_ADDRSTRLEN];

		if (!node->is_gone) {
			(void)printf("%u %u %s\n", node->node, node->host_port,
				     qr_ip_print(node->host_ip, ip));
		}
	}
	return TOOL_OK;
}

static void list_group(const struct tool_directory *directory, qr_group group)
{
	struct store_problem problem;
	struct tool_replica replica;
	struct store_entry entry;
	struct qr_span bytes;
	bool has_records = false;
	enum qr_error error = tool_replica_open(directory, group, &replica, &problem);

	if (error == QR_OK) {
		while ((error = tool_replica_next(&replica, &entry, &bytes)) == QR_OK) {
			if (entry.record_count == 0)
				continue;
			(void)printf("%" PRIu64 " %" PRIu64 " %" PRIu64 "\n", entry.first_offset,
				     entry.first_offset + entry.record_count, entry.time_ns);
			has_records = true;
		}
		/* A compacted log may have all its records in its base. Their times are unknown. */
		if (!has_records && replica.last.offset != 0)
			(void)printf("0 %" PRIu64 " 0\n", replica.last.offset);
		tool_replica_close(&replica);
	}
	if (error != QR_NOT_FOUND) {
		tool_complain("group %u is not compared to its end: %s", group,
			      qr_error_text(error));
	}
}

int tool_list_records(const struct tool_options *options)
{
	static struct tool_directory directory;
	struct store_problem problem;
	struct tool_names names;

	if (tool_directory_open(options->operands[0], false, &directory, &problem) != QR_OK)
		return TOOL_FAIL("%s", problem.text);
	tool_names_init(&names, directory.directory.fd, directory.identity.cluster);
	for (uint32_t g = 0; g < directory.group_count; g++) {
		qr_group group = directory.groups[g];
		char name[TOOL_NAME_BYTES];

		tool_names_find(&names, group, name);
		if (name[0] == '\0')
			(void)snprintf(name, sizeof(name), "group %u", group);
		(void)printf("# %.*s\n", (int)strcspn(name, ","), name);
		list_group(&directory, group);
	}
	tool_names_fini(&names);
	tool_directory_close(&directory);
	return TOOL_OK;
}
