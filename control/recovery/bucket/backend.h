/* What bucket.c needs of a directory and of S3. The calls and errors are those of bucket.h. */
#ifndef CTL_RECOVERY_BUCKET_BACKEND_H
#define CTL_RECOVERY_BUCKET_BACKEND_H

#include "control/recovery/bucket/bucket.h"

#define ARCHIVE_LIST_ITEMS 1000 /* S3's largest page */
#define ARCHIVE_TOKEN_BYTES 2048
#define ARCHIVE_PLAIN "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ._-"

struct archive_item {
	char name[ARCHIVE_NAME_BYTES];
	uint64_t size_bytes;
};

struct archive_page {
	const char *folder;
	char after[ARCHIVE_NAME_BYTES];
	char token[ARCHIVE_TOKEN_BYTES]; /* S3's continuation token, from the previous page */
	uint32_t wanted;
	uint32_t count;
	bool has_more;
	struct archive_item items[2 * ARCHIVE_LIST_ITEMS]; /* a directory sorts in the spare half */
};

/** The first member of a backend's own struct, which comes from malloc. */
struct archive_bucket {
	__typeof__(archive_bucket_put) *put;
	__typeof__(archive_bucket_get_range) *get;
	__typeof__(archive_bucket_delete) *remove;
	/** Set `items` in ascending order, `count` and `has_more`. */
	enum qr_error (*list)(struct archive_bucket *bucket, struct archive_page *page,
			      struct store_problem *ret_problem);
	void (*fini)(struct archive_bucket *bucket); /* may be NULL */
	_Atomic uint64_t requests;
	bool is_server;
};

/** True for a name of bucket.h's characters, without an empty part, "." or "..". */
bool archive_name_is_valid(const char *name);
void archive_page_sort(struct archive_page *page);
/** Zeroed memory. Like a buffer, it ends the program if there is none. */
void *archive_allocate(size_t size_bytes);

struct archive_bucket *archive_directory_create(const char *path);
/** @param credentials  a file; empty: those of the environment. */
QR_MUST_USE enum qr_error archive_s3_create(const char *url, const char *credentials,
					    struct archive_bucket **ret_bucket,
					    struct store_problem *ret_problem);

#endif
