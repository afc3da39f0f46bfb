/*
 * What a node remembers of the logs that were made while it ran: which there are, and which numbers
 * are used up, the newest of them. A number comes once; a node that was away must not take an old
 * replica for a new one.
 *
 * DIR/roster and DIR/roster-2 hold the same (copies.c), and both are written again at each start.
 *
 * Threads: the main thread.
 */
#ifndef QR_STORE_IO_ROSTER_H
#define QR_STORE_IO_ROSTER_H

#include "storage/format/roster.h"
#include "storage/io/io.h"

struct store_roster {
	uint64_t serial;     /* of the latest store_roster_save; 0: none yet */
	qr_group lost_below; /* what is missing of these was lost with the node's data */
	uint64_t timeline;   /* of the cluster's archive; 0: that is off */
	uint32_t log_count;
	uint32_t closed_count;
	struct store_roster_log *logs;	   /* ascending; room for STORE_ROSTER_LOGS_MAX */
	struct store_roster_range *closed; /* ascending, apart; room for STORE_ROSTER_CLOSED_MAX */
};

/**
 * @param roster  with its room; empty when the directory has none.
 * Errors: QR_CORRUPT  neither file can be read; QR_VERSION; QR_IO; ret_problem then names the cause
 *         and the next step.
 */
QR_MUST_USE enum qr_error store_roster_load(struct store_directory *directory,
					    struct store_roster *roster,
					    struct store_problem *ret_problem);
/**
 * Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE, QR_NO_MEMORY: the next
 * start finds the list that was; QR_IO: it may find either.
 */
QR_MUST_USE enum qr_error store_roster_save(struct store_directory *directory,
					    struct store_roster *roster,
					    struct store_problem *ret_problem);

/** NULL: it does not stand in `logs`. */
struct store_roster_log *store_roster_log_of(const struct store_roster *roster, qr_group group);
bool store_roster_is_closed(const struct store_roster *roster, qr_group group);
/** It stands in `logs` in order. There is room. */
void store_roster_add(struct store_roster *roster, const struct store_roster_log *log);
/** `to` has room for everything. */
void store_roster_copy(struct store_roster *to, const struct store_roster *from);
/** Its number is used up, whether it stands in `logs` or not. The lowest may be forgotten for it.
 */
void store_roster_close(struct store_roster *roster, qr_group group);
/** The same for a range of groups. @return whether the roster has changed. */
bool store_roster_close_range(struct store_roster *roster, struct store_roster_range range);

/** The version of the layout that the roster holds. It is the upper 48 bits of the serial. */
uint64_t store_roster_version(const struct store_roster *roster);
/** A version that is not higher changes nothing. @return whether it was higher. */
bool store_roster_raise_version(struct store_roster *roster, uint64_t version);

/** Remove folders of groups from `first` on that are not to be kept. */
void store_directory_sweep(struct store_directory *directory, qr_group first,
			   bool (*is_kept)(const void *context, qr_group group),
			   const void *context);

#endif
