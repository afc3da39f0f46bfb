/* Chooses a bucket's backend, checks names, and joins pages into a listing. */
#include "control/recovery/bucket/backend.h"

#include <stdio.h>
#include <stdlib.h>

#define EMPTY_PAGES_MAX 10000 /* S3 sends empty pages while it skips deleted versions */

bool archive_name_is_valid(const char *name)
{
	if (strlen(name) >= ARCHIVE_NAME_BYTES)
		return false;
	while (*name != '\0') {
		size_t length = strspn(name, ARCHIVE_PLAIN);

		if (strspn(name, ".") == length)
			return false;
		name += length + (name[length] == '/');
	}
	return true;
}

static int compare_items(const void *a, const void *b)
{
	return strcmp(a, b); /* an item begins with its name */
}

void archive_page_sort(struct archive_page *page)
{
	qsort(page->items, page->count, sizeof(page->items[0]), compare_items);
}

void *archive_allocate(size_t size_bytes)
{
	return memset(archive_buffer_reserve(&(struct archive_buffer){0}, size_bytes), 0,
		      size_bytes);
}

enum qr_error archive_bucket_create(const char *url, const char *credentials,
				    struct archive_bucket **ret_bucket,
				    struct store_problem *ret_problem)
{
	if (strncmp(url, "file:///", strlen("file:///")) == 0)
		url += strlen("file://");
	if (url[0] != '/') {
		return archive_s3_create(url, credentials != NULL ? credentials : "", ret_bucket,
					 ret_problem);
	}
	*ret_bucket = archive_directory_create(url);
	return QR_OK;
}

void archive_bucket_destroy(struct archive_bucket *bucket)
{
	if (bucket != NULL && bucket->fini != NULL)
		bucket->fini(bucket);
	free(bucket);
}

uint64_t archive_bucket_requests(const struct archive_bucket *bucket)
{
	return bucket->requests;
}

static enum qr_error check_name(const char *name, bool is_folder, struct store_problem *problem)
{
	if (archive_name_is_valid(name) &&
	    is_folder == (name[0] == '\0' || name[strlen(name) - 1] == '/'))
		return QR_OK;
	return store_problem_set(problem, QR_CONFIG,
				 "invalid name in the archive: use at most 255 letters, digits, "
				 "'.', '_' and '-', with '/' between folders");
}

enum qr_error archive_bucket_put(struct archive_bucket *bucket, const char *name,
				 struct qr_span bytes, struct store_problem *ret_problem)
{
	enum qr_error error = check_name(name, false, ret_problem);

	if (error == QR_OK && bytes.size_bytes > ARCHIVE_OBJECT_MAX_BYTES)
		error = store_problem_set(ret_problem, QR_TOO_LARGE, "%s exceeds 1 GiB", name);
	return error != QR_OK ? error : bucket->put(bucket, name, bytes, ret_problem);
}

enum qr_error archive_bucket_get(struct archive_bucket *bucket, const char *name,
				 struct archive_buffer *bytes, struct store_problem *ret_problem)
{
	return archive_bucket_get_range(bucket, name, (struct archive_range){0}, bytes,
					ret_problem);
}

enum qr_error archive_bucket_get_range(struct archive_bucket *bucket, const char *name,
				       struct archive_range range, struct archive_buffer *bytes,
				       struct store_problem *ret_problem)
{
	enum qr_error error = check_name(name, false, ret_problem);

	bytes->size_bytes = 0;
	if (error == QR_OK)
		error = bucket->get(bucket, name, range, bytes, ret_problem);
	if (error != QR_OK)
		bytes->size_bytes = 0;
	if (error == QR_NOT_FOUND)
		return store_problem_set(ret_problem, error, "the archive has no object %s", name);
	return error;
}

enum qr_error archive_bucket_delete(struct archive_bucket *bucket, const char *name,
				    struct store_problem *ret_problem)
{
	enum qr_error error = check_name(name, false, ret_problem);

	if (error == QR_OK)
		error = bucket->remove(bucket, name, ret_problem);
	return error == QR_NOT_FOUND ? QR_OK : error;
}

enum qr_error archive_bucket_list(struct archive_bucket *bucket,
				  const struct archive_listing *listing,
				  struct store_problem *ret_problem)
{
	struct archive_page *page = archive_allocate(sizeof(*page));
	enum qr_error error = check_name(listing->folder, true, ret_problem);
	uint64_t left = listing->limit != 0 ? listing->limit : UINT64_MAX;
	unsigned empty_pages = 0;

	page->folder = listing->folder;
	if (listing->after != NULL)
		(void)snprintf(page->after, sizeof(page->after), "%s", listing->after);
	for (page->has_more = true; error == QR_OK && page->has_more && left > 0;) {
		bool is_short = left < ARCHIVE_LIST_ITEMS && empty_pages == 0;

		page->wanted = is_short ? (uint32_t)left : ARCHIVE_LIST_ITEMS;
		error = bucket->list(bucket, page, ret_problem);
		if (++empty_pages > EMPTY_PAGES_MAX) {
			error = store_problem_set(ret_problem, QR_IO,
						  "the bucket's listing does not end");
		}
		for (uint32_t i = 0; error == QR_OK && i < page->count && left > 0; i++) {
			const struct archive_item *item = &page->items[i];

			if (strcmp(item->name, page->after) <= 0)
				continue;
			memcpy(page->after, item->name, sizeof(page->after));
			empty_pages = 0;
			left--;
			if (!listing->visit(listing->context, item->name, item->size_bytes))
				left = 0;
		}
	}
	free(page);
	return error;
}
