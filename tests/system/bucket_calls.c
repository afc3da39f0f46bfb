/*
 * bucket_calls URL [CREDENTIALS]: calls recovery/bucket/bucket.h for each line of standard input.
 *
 *   put NAME SIZE; get NAME; delete NAME; list /FOLDER LIMIT [AFTER];
 *   race FOLDER ROUNDS; requests -
 *
 * It answers each with one line: the result, a tab, the error's name, a tab, and the problem.
 */
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "consensus/base/assert.h"
#include "control/recovery/bucket/bucket.h"

#define THREADS 4

static struct archive_bucket *bucket;
static char name[1024];
static size_t number;

/** The content follows from the size, so a reader notices a partial object. */
static enum qr_error put(const char *object, size_t size_bytes, struct store_problem *problem)
{
	struct archive_buffer bytes = {0};
	enum qr_error error;

	for (size_t i = 0; i < size_bytes; i++)
		archive_buffer_add(&bytes, &(uint8_t){(uint8_t)((i + size_bytes) % 251)}, 1);
	error = archive_bucket_put(bucket, object, archive_buffer_span(&bytes), problem);
	archive_buffer_fini(&bytes);
	return error;
}

static enum qr_error get(const char *object, size_t *ret_bytes, struct store_problem *problem)
{
	struct archive_buffer bytes = {0};
	enum qr_error error;

	archive_buffer_add(&bytes, "old", 3);
	error = archive_bucket_get(bucket, object, &bytes, problem);
	for (size_t i = 0; i < bytes.size_bytes; i++)
		QR_ASSERT(bytes.data[i] == (i + bytes.size_bytes) % 251);
	*ret_bytes = bytes.size_bytes;
	archive_buffer_fini(&bytes);
	return error;
}

static bool print(void *context, const char *object, uint64_t size_bytes)
{
	(void)context;
	(void)printf("%s=%" PRIu64 " ", object, size_bytes);
	return strcmp(object, "stop") != 0;
}

/** Fill and empty a folder, and replace an object, as the other threads do. `thread` is unique. */
static void *race(void *thread)
{
	struct store_problem problem;
	char own[2048];
	char shared[2048];
	size_t size_bytes;

	(void)snprintf(own, sizeof(own), "%s/a/b/%p", name, thread);
	(void)snprintf(shared, sizeof(shared), "%s/shared", name);
	for (size_t i = 1; i <= number; i++) {
		QR_ASSERT(put(own, i, &problem) == QR_OK);
		QR_ASSERT(get(own, &size_bytes, &problem) == QR_OK && size_bytes == i);
		QR_ASSERT(archive_bucket_delete(bucket, own, &problem) == QR_OK);
		QR_ASSERT(put(shared, 100 * i, &problem) == QR_OK);
		QR_ASSERT(get(shared, &size_bytes, &problem) == QR_OK && size_bytes > 0);
	}
	return NULL;
}

static enum qr_error call(const char *line, struct store_problem *problem)
{
	char verb[16];
	char digits[16] = "0";
	char after[256] = "";
	pthread_t threads[THREADS];
	enum qr_error error = QR_OK;

	QR_ASSERT(sscanf(line, "%15s %1023s %15s %255s", verb, name, digits, after) >= 2);
	number = strtoul(digits, NULL, 10);
	if (strcmp(verb, "put") == 0) {
		error = put(name, number, problem);
	} else if (strcmp(verb, "get") == 0) {
		error = get(name, &number, problem);
		(void)printf("%zu", number);
	} else if (strcmp(verb, "delete") == 0) {
		error = archive_bucket_delete(bucket, name, problem);
	} else if (strcmp(verb, "list") == 0) {
		const struct archive_listing listing = {name + 1, after[0] != '\0' ? after : NULL,
							(uint32_t)number, print, NULL};

		error = archive_bucket_list(bucket, &listing, problem);
	} else if (strcmp(verb, "race") == 0) {
		for (unsigned i = 0; i < THREADS; i++)
			QR_ASSERT(pthread_create(&threads[i], NULL, race, &name[i]) == 0);
		for (unsigned i = 0; i < THREADS; i++)
			QR_ASSERT(pthread_join(threads[i], NULL) == 0);
	} else {
		(void)printf("%" PRIu64, archive_bucket_requests(bucket));
	}
	return error;
}

int main(int argc, char **argv)
{
	struct store_problem problem;
	enum qr_error error;
	char line[2048];

	QR_ASSERT(argc >= 2);
	error = archive_bucket_create(argv[1], argv[2], &bucket, &problem);
	while (fgets(line, sizeof(line), stdin) != NULL) {
		if (bucket != NULL)
			error = call(line, &problem);
		(void)printf("\t%s\t%s\n", qr_error_name(error),
			     error != QR_OK ? problem.text : "");
		(void)fflush(stdout);
	}
	archive_bucket_destroy(bucket);
	return 0;
}
