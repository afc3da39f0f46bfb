/*
 * A node's journal: the production writer, writeback and replay between the core and its disk.
 *
 * The media always show what the disk has promised, and the oracle judges by them. While a block of
 * a file lags behind that promise, a *shadow* holds what the file really has. No read may meet such
 * a block. A crash replays the journal over the shadows at once, and must arrive at the promise.
 * A shadow also ends when the journal has read back a frame that holds the promised block.
 */
#ifndef QR_TEST_SIM_JOURNAL_H
#define QR_TEST_SIM_JOURNAL_H

#include "tests/sim/disk.h"

/** What the next crash does to the newest batches. */
enum sim_journal_damage {
	SIM_JOURNAL_SOUND,
	SIM_JOURNAL_BIT,
	SIM_JOURNAL_BLOCK,  /* one is unreadable */
	SIM_JOURNAL_BLOCKS, /* several neighbours are */
	SIM_JOURNAL_MISSING,
};

/** The node starts. Unless the plan gives it a journal, all other calls do nothing. */
void sim_journal_start(struct sim_world *world, qr_node node);
void sim_journal_fini(struct sim_disk *disk);
/** @return false: the operation goes to its file now. */
bool sim_journal_take(struct sim_world *world, qr_node node, struct sim_disk_op *op);
/** Carry out the journal's effects. @return its deadline on the node's clock. */
qr_ns sim_journal_poll(struct sim_world *world, qr_node node);
qr_block sim_journal_floor(const struct sim_disk *disk, qr_group group);
/** One of the journal's own writes ends. */
void sim_journal_finish(struct sim_world *world, qr_node node, struct sim_disk_op *op);
/** @return false: the group's files are still needed. */
bool sim_journal_release(struct sim_world *world, qr_node node, qr_group group);
/** After the disk's other operations have left their part. */
void sim_journal_crash(struct sim_world *world, qr_node node, bool power);
void sim_journal_plan_damage(struct sim_disk *disk, enum sim_journal_damage damage);

#endif
