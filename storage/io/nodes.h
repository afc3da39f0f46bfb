/*
 * What a node remembers of the cluster's nodes that came, moved or left since the configuration was
 * written. With it a node finds all others after a restart, and takes no removed node back.
 *
 * DIR/nodes and DIR/nodes-2 hold the same (copies.c).
 *
 * Threads: the main thread.
 */
#ifndef QR_STORE_IO_NODES_H
#define QR_STORE_IO_NODES_H

#include "storage/format/roster.h"
#include "storage/io/io.h"

struct store_nodes {
	uint64_t serial; /* of the latest store_nodes_save; 0: none yet */
	uint32_t count;
	struct store_node list[QR_NODE_MAX]; /* ascending */
};

/** NULL: nothing is remembered of it. */
struct store_node *store_nodes_find(struct store_nodes *nodes, qr_node node);
/** In the place of what was remembered of this node. */
void store_nodes_set(struct store_nodes *nodes, const struct store_node *node);

/**
 * Empty when the directory has none.
 * Errors: QR_CORRUPT  neither file can be read; QR_VERSION; QR_IO, QR_NO_MEMORY; told.
 */
QR_MUST_USE enum qr_error store_nodes_load(struct store_directory *directory,
					   struct store_nodes *ret_nodes,
					   struct store_problem *ret_problem);
/** The same without writing. */
QR_MUST_USE enum qr_error store_nodes_read(int folder, struct store_nodes *ret_nodes,
					   struct store_problem *ret_problem);
/**
 * Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE: the next start finds
 * the list that was; QR_IO: it may find either.
 */
QR_MUST_USE enum qr_error store_nodes_save(struct store_directory *directory,
					   struct store_nodes *nodes,
					   struct store_problem *ret_problem);

#endif
