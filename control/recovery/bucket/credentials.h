/* Credentials for S3: from a file in AWS's format, its credential_process, or the environment. */
#ifndef CTL_RECOVERY_BUCKET_CREDENTIALS_H
#define CTL_RECOVERY_BUCKET_CREDENTIALS_H

#include "control/recovery/bucket/s3.h"

#include <pthread.h>

#define ARCHIVE_CREDENTIALS_BYTES 65536 /* bounds a file, and the output of a process */

/** The latest valid output of a credential process. */
struct archive_credential_cache {
	uint32_t checksum; /* of the rest, because another program may be writing it */
	qr_ns fresh_until_ns;
	char command[ARCHIVE_CREDENTIALS_BYTES]; /* that has printed the output */
	char output[ARCHIVE_CREDENTIALS_BYTES];
};

/** Set `path` and `place`, and zero the rest. */
struct archive_credential_source {
	const char *path; /* of the file; empty: use the environment */
	const struct archive_s3_place *place;

	_Atomic bool is_refused; /* the server has refused the cached credentials */
	pthread_mutex_t lock;	 /* of the cache; held while the process runs */
	struct archive_credential_cache cache;
};

/** The credentials for one request. The caller wipes them. */
struct archive_credentials {
	const char *values[ARCHIVE_CREDENTIALS]; /* each may be empty */
	char file[ARCHIVE_CREDENTIALS_BYTES + 1];
	char output[ARCHIVE_CREDENTIALS_BYTES];
};

/** Share the cache with other programs through this file in memory. Call it before any thread. */
void archive_credentials_share(int fd);

/**
 * Read the file again, so that a long restore outlives a session token. Any thread may call.
 * Errors: QR_DENIED; QR_IO  the credential process has failed, and may succeed later.
 */
QR_MUST_USE enum qr_error archive_credentials_read(struct archive_credential_source *source,
						   struct archive_credentials *credentials,
						   struct store_problem *ret_problem);

#endif
