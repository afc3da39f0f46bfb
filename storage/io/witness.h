/*
 * A file outside the data directory that tells whether the directory is an older copy
 * (docs/formats/log.md#the-witness). It has a row for each directory that the node has run on
 * recently: how far that directory's *mark* had come, and the groups in which it had a vote.
 *
 * A directory is behind in a group if a row of its history has a higher mark and names the group.
 * Threads: one at a time, but store_directory_begin may run meanwhile.
 */
#ifndef QR_STORE_IO_WITNESS_H
#define QR_STORE_IO_WITNESS_H

#include "consensus/base/history.h"
#include "storage/io/io.h"

#define STORE_WITNESS_SET_BYTES 4032

struct store_witness_row {
	uint64_t mark; /* the incarnation in the upper half, and a count in the lower */
	uint64_t cluster;
	struct qr_history history;
	uint8_t groups[STORE_WITNESS_SET_BYTES]; /* a bit for each */
};

struct store_witness {
	int fd;
	uint32_t position; /* of `own` in the file */
	struct store_witness_row own;
	uint32_t incarnation; /* the highest of all rows; the node must start above it */
	bool is_behind;	      /* in at least one group */
	uint8_t behind[STORE_WITNESS_SET_BYTES];
};

/**
 * Open or create a node's witness, or return -1. `config` is a path, or empty (witness_place.c).
 */
int store_witness_create(const struct store_directory *directory, const char *data,
			 const char *config, struct store_problem *ret_problem);
/** Load the witness only to look, also beside a running node. Without one, nothing is behind. */
void store_witness_inspect(const struct store_directory *directory, const char *data,
			   const char *config, struct store_witness *ret_witness);
/** Compare the file with a directory, before store_directory_begin. Damaged rows are ignored. */
void store_witness_load(int fd, const struct store_directory *directory,
			const struct qr_history *history, struct store_witness *ret_witness);
/** May also be true of another group, once the cluster has had 32,256 partitions. */
bool store_witness_is_behind(const struct store_witness *witness, qr_group group);
/** The directory has a vote in this group. Returns true if the row lacked it. */
bool store_witness_add(struct store_witness *witness, qr_group group);
/**
 * Raise the directory's mark, and then store the row. Both are durable in that order.
 * Returns the errno if the witness cannot be written. A failure of the directory returns 0.
 */
int store_witness_advance(struct store_witness *witness, const struct store_directory *directory);

/** The directory's mark (starts.c). Returns 0 if it remembers no start. */
uint64_t store_directory_mark(const struct store_directory *directory);
/** Raise the mark by one. Returns it once it is durable, and 0 after a failure. */
uint64_t store_directory_advance(const struct store_directory *directory);
/** Note durably that a replica may have lost votes and entries. It keeps its log (replay.c). */
QR_MUST_USE enum qr_error store_directory_forget_votes(const struct store_directory *directory,
						       qr_group group,
						       struct store_problem *ret_problem);

#endif
