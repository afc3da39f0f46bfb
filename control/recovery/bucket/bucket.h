/*
 * Objects by name, in an S3-compatible bucket or in a directory. Names are relative to the URL, and
 * consist of letters, digits, '.', '_', '-' and '/'.
 *
 * Every call blocks for a bounded time, and repeats what failed for a passing reason. Several
 * threads may use one bucket at once.
 *
 * Errors of all calls, each with its cause and the next step in `ret_problem`:
 *   QR_DENIED    the credentials are wrong, have expired, or lack a right
 *   QR_CONFIG    the URL is wrong, or the bucket or the directory does not exist
 *   QR_NO_SPACE; QR_IO  the server is down, too slow or throttling, or its answer is damaged
 */
#ifndef CTL_RECOVERY_BUCKET_BUCKET_H
#define CTL_RECOVERY_BUCKET_BUCKET_H

#include "control/recovery/bucket/buffer.h"
#include "storage/io/io.h"

#define ARCHIVE_NAME_BYTES 256
#define ARCHIVE_OBJECT_MAX_BYTES ((size_t)1 << 30)
/* Objects that are read by ranges begin so, which tells a whole one from a proxy's page. */
#define ARCHIVE_RANGED_PREFIX "QRA"

struct archive_bucket;

/** All zeros: a whole object. */
struct archive_range {
	uint64_t at_bytes;
	uint64_t size_bytes;
};

struct archive_listing {
	const char *folder; /* "" or "a/b/". The listing has its objects, and its folders as "c/" */
	const char *after;  /* only later names, without the folder; NULL: all */
	uint32_t limit;	    /* 0: none */
	/**
	 * Gets names without the folder, in strcmp's order, and may use the bucket. False: stop.
	 */
	bool (*visit)(void *context, const char *name, uint64_t size_bytes);
	void *context;
};

/** Sends no request. @param credentials  a file; NULL: those of the environment. */
QR_MUST_USE enum qr_error archive_bucket_create(const char *url, const char *credentials,
						struct archive_bucket **ret_bucket,
						struct store_problem *ret_problem);
void archive_bucket_destroy(struct archive_bucket *bucket);
/** The requests so far, including repeats. */
uint64_t archive_bucket_requests(const struct archive_bucket *bucket);

/** Try every call that the archive relies on, with objects in the new folder `folder` ("a/"). */
QR_MUST_USE enum qr_error archive_bucket_probe(struct archive_bucket *bucket, const char *folder,
					       struct store_problem *ret_problem);

/** Create or replace an object in one step. Durability: the object is durable on QR_OK. */
QR_MUST_USE enum qr_error archive_bucket_put(struct archive_bucket *bucket, const char *name,
					     struct qr_span bytes,
					     struct store_problem *ret_problem);
/** Replace the content of `bytes`. Errors: QR_NOT_FOUND  only if the bucket lacks the object. */
QR_MUST_USE enum qr_error archive_bucket_get(struct archive_bucket *bucket, const char *name,
					     struct archive_buffer *bytes,
					     struct store_problem *ret_problem);
/** The same for a part, which is shorter where the object ends. */
QR_MUST_USE enum qr_error archive_bucket_get_range(struct archive_bucket *bucket, const char *name,
						   struct archive_range range,
						   struct archive_buffer *bytes,
						   struct store_problem *ret_problem);
/** A missing object is no error. */
QR_MUST_USE enum qr_error archive_bucket_delete(struct archive_bucket *bucket, const char *name,
						struct store_problem *ret_problem);
/** A missing folder is empty. */
QR_MUST_USE enum qr_error archive_bucket_list(struct archive_bucket *bucket,
					      const struct archive_listing *listing,
					      struct store_problem *ret_problem);

#endif
