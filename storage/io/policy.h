/*
 * What a node remembers of the policy that its control daemon told it, so that a restart neither
 * opens a secured cluster nor brings revoked tickets back. It is kept as text, the line of
 * dataplane/lines/security.h, and holds no secret.
 *
 * DIR/policy and DIR/policy-2 hold the same (copies.c).
 *
 * Threads: the main thread.
 */
#ifndef QR_STORE_IO_POLICY_H
#define QR_STORE_IO_POLICY_H

#include "storage/io/io.h"

#define STORE_POLICY_MAX 8191 /* bytes of the text */

struct store_policy {
	uint64_t serial; /* of the latest store_policy_save; 0: none yet */
	char text[STORE_POLICY_MAX + 1];
};

/** Whether a data directory, which need not be open or exist, has one. */
bool store_policy_is_in(const char *path);
/**
 * Empty when the directory has none.
 * Errors: QR_CORRUPT  neither file can be read; QR_VERSION; QR_IO, QR_NO_MEMORY; told.
 */
QR_MUST_USE enum qr_error store_policy_load(struct store_directory *directory,
					    struct store_policy *ret_policy,
					    struct store_problem *ret_problem);
/** The same without writing, also beside a running node. */
QR_MUST_USE enum qr_error store_policy_read(int folder, struct store_policy *ret_policy,
					    struct store_problem *ret_problem);
/**
 * True if the directory was restored from a source without a mode. A stored policy overrides this.
 */
bool store_policy_is_awaited(int folder);
/**
 * Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE: the next start finds
 * the policy that was; QR_IO: it may find either.
 */
QR_MUST_USE enum qr_error store_policy_save(struct store_directory *directory,
					    struct store_policy *policy,
					    struct store_problem *ret_problem);

#endif
