/*
 * The file of the cluster's keys, which is their only place, and the passes that its holders make.
 * Its text: consensus/seal/keyring.h.
 *
 * No state; any thread. The calls block on the file system. A ring or a pass that is no longer
 * needed is given to seal_wipe.
 */
#ifndef DP_KEYS_KEYS_H
#define DP_KEYS_KEYS_H

#include "consensus/seal/ticket.h"

#define DP_KEYS_FILE_MAX 8192 /* bytes, comments included */

/** The file, the cause and the next step; never a part of what the file holds. */
struct dp_keys_problem {
	char text[768];
	size_t general_bytes; /* the rest of the text is advice for the cluster's key only */
};

/**
 * Errors, which leave the ring empty:
 *   QR_NOT_FOUND  there is no such file, or `path` is empty
 *   QR_DENIED     this user may not read it
 *   QR_CONFIG     it is no key file, or other users have access to it
 *   QR_IO; those of seal_start
 */
QR_MUST_USE enum qr_error dp_keys_load(const char *path, struct seal_keyring *ret_ring,
				       struct dp_keys_problem *ret_problem);
/**
 * Replace the file, or the one that it is a link to, in one step and durably. It keeps its owner;
 * a new one that root makes belongs to the owner of the directory. Errors: QR_DENIED, QR_IO.
 */
QR_MUST_USE enum qr_error dp_keys_store(const char *path, const struct seal_keyring *ring,
					struct dp_keys_problem *ret_problem);
/** The same, with lines after the keys that each begin with '#' and end with a newline. */
QR_MUST_USE enum qr_error dp_keys_store_with(const char *path, const struct seal_keyring *ring,
					     const char *comments,
					     struct dp_keys_problem *ret_problem);
/**
 * Make the file, with one new key. Of several that try at once, one does.
 * Errors, which leave the ring empty: QR_STALE  it is there already, and stays as it is; those of
 * dp_keys_store and seal_start.
 */
QR_MUST_USE enum qr_error dp_keys_create(const char *path, struct seal_keyring *ret_ring,
					 struct dp_keys_problem *ret_problem);
/**
 * Changes when the file, its mode or its owner does; 0: there is none to be seen. Take it before
 * dp_keys_load, so that no change is missed.
 */
uint64_t dp_keys_stamp(const char *path);

/**
 * For a program that keeps keys in memory: from now on it leaves no core dump, other processes of
 * its user cannot read its memory, and a dump that root takes with a debugger has none of it.
 */
void dp_keys_hide(void);

/** Bytes from the kernel's generator. */
void dp_keys_random(void *ret_bytes, size_t size_bytes);
/** A new key, behind the others. Errors: those of seal_keyring_add. */
QR_MUST_USE enum qr_error dp_keys_add(struct seal_keyring *ring);
/**
 * A pass under the key in use, from now on.
 * @param ring    not empty.
 * @param ticket  gets its expiry.
 */
struct seal_pass dp_keys_pass(const struct seal_keyring *ring, struct seal_ticket *ticket,
			      uint32_t life_ms);

#endif
