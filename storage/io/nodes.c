/*
 * The list of nodes as bytes, for the two files that hold it. Behind their header (copies.c), whose
 * own word is the number of nodes, each takes 40 bytes, little-endian:
 *
 *   0 node u8, 1 flags u8, 2 port for clients u16, 4 advertised port u16, 6 advertised port of the
 *   daemon u16, 8 IP address for clients, 24 IP address between nodes
 *
 * For each advertised port that is not 0, its IP address follows in 16 more bytes. IPv4 addresses
 * are mapped into IPv6. With FLAG_REUSED, the generation u32 comes last.
 */
#include "storage/io/nodes.h"

#include "consensus/base/assert.h"
#include "storage/format/put.h"
#include "storage/io/copies.h"
#include "storage/io/internal.h"

#include <string.h>

#define NODE_BYTES 40
#define FLAG_GONE 1
#define FLAG_REUSED 2
#define BYTES_MAX                                                                                  \
	(IO_COPIES_HEADER_BYTES + QR_NODE_MAX * (NODE_BYTES + 2 * sizeof(struct qr_ip) + 4))

static const struct io_copies files = {
	.names = {"nodes", "nodes-2"},
	.magic = 0x314e5251u, /* "QRN1" */
	.bytes_max = BYTES_MAX,
	.what = "the nodes that came, moved or left while the node ran",
};

/* ---- the list ---- */

struct store_node *store_nodes_find(struct store_nodes *nodes, qr_node node)
{
	for (uint32_t n = 0; n < nodes->count; n++) {
		if (nodes->list[n].node == node)
			return &nodes->list[n];
	}
	return NULL;
}

void store_nodes_set(struct store_nodes *nodes, const struct store_node *node)
{
	struct store_node *known = store_nodes_find(nodes, node->node);
	uint32_t at = nodes->count;

	if (known != NULL) {
		*known = *node;
		return;
	}
	QR_ASSERT(nodes->count < QR_NODE_MAX);
	for (; at > 0 && nodes->list[at - 1].node > node->node; at--)
		nodes->list[at] = nodes->list[at - 1];
	nodes->list[at] = *node;
	nodes->count++;
}

/* ---- bytes ---- */

static size_t encode(const struct store_nodes *nodes, uint8_t *bytes)
{
	struct qr_writer writer = qr_writer_over(bytes, BYTES_MAX);

	qr_write_zeros(&writer, IO_COPIES_HEADER_BYTES);
	store_put_u32(bytes + IO_COPIES_WORD, nodes->count);
	for (uint32_t n = 0; n < nodes->count; n++) {
		const struct store_node *node = &nodes->list[n];

		qr_write_u8(&writer, node->node);
		qr_write_u8(&writer, (node->is_gone ? FLAG_GONE : 0) |
					     (node->generation != 0 ? FLAG_REUSED : 0));
		qr_write_u16(&writer, node->host_port);
		qr_write_u16(&writer, node->advertise.port);
		qr_write_u16(&writer, node->advertise_control.port);
		qr_write_bytes(&writer, node->host_ip.bytes, sizeof(struct qr_ip));
		qr_write_bytes(&writer, node->ip.bytes, sizeof(struct qr_ip));
		if (node->advertise.port != 0)
			qr_write_bytes(&writer, node->advertise.ip.bytes, sizeof(struct qr_ip));
		if (node->advertise_control.port != 0) {
			qr_write_bytes(&writer, node->advertise_control.ip.bytes,
				       sizeof(struct qr_ip));
		}
		if (node->generation != 0)
			qr_write_u32(&writer, node->generation);
	}
	return qr_writer_size(&writer);
}

static void read_ip(struct qr_reader *reader, struct qr_ip *ip)
{
	const uint8_t *bytes = qr_read_bytes(reader, sizeof(ip->bytes));

	if (bytes != NULL)
		memcpy(ip->bytes, bytes, sizeof(ip->bytes));
}

static bool decode(const struct io_copy *copy, struct store_nodes *nodes)
{
	struct qr_reader reader = qr_reader_over(copy->bytes, copy->size_bytes);
	qr_node last = 0;

	memset(nodes, 0, sizeof(*nodes));
	(void)qr_read_bytes(&reader, IO_COPIES_WORD);
	nodes->count = qr_read_u32(&reader);
	nodes->serial = qr_read_u64(&reader);
	if (nodes->count > QR_NODE_MAX)
		return false;
	for (uint32_t n = 0; n < nodes->count; n++) {
		struct store_node *node = &nodes->list[n];
		uint8_t flags;

		node->node = qr_read_u8(&reader);
		flags = qr_read_u8(&reader);
		node->is_gone = (flags & FLAG_GONE) != 0;
		node->host_port = qr_read_u16(&reader);
		node->advertise.port = qr_read_u16(&reader);
		node->advertise_control.port = qr_read_u16(&reader);
		read_ip(&reader, &node->host_ip);
		read_ip(&reader, &node->ip);
		if (node->advertise.port != 0)
			read_ip(&reader, &node->advertise.ip);
		if (node->advertise_control.port != 0)
			read_ip(&reader, &node->advertise_control.ip);
		if ((flags & FLAG_REUSED) != 0)
			node->generation = qr_read_u32(&reader);
		if (node->node <= last || node->node > QR_NODE_MAX)
			return false;
		last = node->node;
	}
	return !reader.failed && qr_reader_left(&reader) == 0;
}

/* ---- files ---- */

/** @param get  io_copies_load, or io_copies_read. */
static enum qr_error load(int folder, typeof(io_copies_load) get, struct store_nodes *ret_nodes,
			  struct store_problem *ret_problem)
{
	uint8_t bytes[BYTES_MAX + 1];
	struct io_copy copy = {.bytes = bytes};
	enum qr_error error = get(folder, &files, &copy, ret_problem);

	if (error == QR_OK && !decode(&copy, ret_nodes)) {
		error = store_problem_set(ret_problem, QR_CORRUPT, "%s is no list of nodes",
					  files.names[0]);
	}
	if (error == QR_OK)
		return QR_OK;
	memset(ret_nodes, 0, sizeof(*ret_nodes));
	return error == QR_NOT_FOUND ? QR_OK : error;
}

enum qr_error store_nodes_load(struct store_directory *directory, struct store_nodes *ret_nodes,
			       struct store_problem *ret_problem)
{
	return load(directory->fd, io_copies_load, ret_nodes, ret_problem);
}

enum qr_error store_nodes_read(int folder, struct store_nodes *ret_nodes,
			       struct store_problem *ret_problem)
{
	return load(folder, io_copies_read, ret_nodes, ret_problem);
}

enum qr_error store_nodes_save(struct store_directory *directory, struct store_nodes *nodes,
			       struct store_problem *ret_problem)
{
	uint8_t bytes[BYTES_MAX];
	const struct io_copy copy = {
		.bytes = bytes, .size_bytes = encode(nodes, bytes), .serial = ++nodes->serial};

	return io_copies_save(directory->fd, &files, &copy, ret_problem);
}
