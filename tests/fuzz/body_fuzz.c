/*
 * Any bytes as the body of an append over HTTP. As JSON, the records must be exactly the elements
 * that jansson finds in the whole body, and a broken array gives none. As lines, they add up to it.
 */
#include "consensus/base/assert.h"
#include "consensus/seal/alias.h"
#include "control/daemon/api/records/body.h"
#include "control/daemon/http/media.h"
#include "control/shared/base/json_size.h"
#include "control/shared/base/surrogates.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/text.h"

#include <stdlib.h>
#include <string.h>

#define FLAGS (JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL)
#define INPUT_MAX 2000 /* too short to reach a limit, or jansson's depth */

/* Replacing touches no text that jansson accepts, and leaves no lone surrogate. */
static json_t *load(struct qr_span text)
{
	json_t *strict = json_loadb((const char *)text.data, text.size_bytes, FLAGS, NULL);
	uint8_t *copy = ctl_json_replace_surrogates(&text);
	json_error_t error;
	json_t *value = json_loadb((const char *)text.data, text.size_bytes, FLAGS, &error);

	QR_ASSERT(strict == NULL || copy == NULL);
	QR_ASSERT(value != NULL || strstr(error.text, "invalid Unicode '") != error.text);
	json_decref(strict);
	free(copy);
	return value;
}

static void as_media_type(struct qr_span bytes)
{
	char *header = fuzz_text(bytes);

	QR_ASSERT(ctl_http_preference_for(header, "text/plain").position <= strlen(header));
	QR_ASSERT(!ctl_http_is_json(header) || strcasestr(header, "json") != NULL);
	free(header);
}

static void as_json(struct qr_span bytes)
{
	struct ctl_body body = {.type = CTL_BODY_JSON, .record_max_bytes = INPUT_MAX};
	json_t *whole = load(bytes);
	size_t count = json_is_array(whole) ? json_array_size(whole) : 1;
	bool is_taken = ctl_body_parse(&body, bytes) == QR_OK;
	size_t at = 0;

	while (at < bytes.size_bytes && strchr(" \t\r\n", bytes.data[at]) != NULL)
		at++;
	if (whole == NULL && at < bytes.size_bytes && bytes.data[at] == '[')
		QR_ASSERT(!is_taken);
	if (whole != NULL)
		QR_ASSERT(is_taken == (count > 0) && body.batch.count == count);
	for (size_t i = 0; is_taken && i < body.batch.count; i++) {
		const struct quorate_record *record = &body.batch.records[i];
		json_t *value = load((struct qr_span){record->value, record->value_bytes});

		QR_ASSERT(value != NULL &&
			  memchr(record->value, '\n', record->value_bytes) == NULL);
		if (whole != NULL) {
			QR_ASSERT(json_equal(value, json_is_array(whole) ? json_array_get(whole, i)
									 : whole));
		}
		json_decref(value);
	}
	json_decref(whole);
	ctl_batch_fini(&body.batch);
}

static void expect_same(const json_t *whole, const json_t *sparse)
{
	QR_ASSERT((whole == NULL) == (sparse == NULL));
	if (whole == NULL)
		return;
	QR_ASSERT(json_typeof(whole) == json_typeof(sparse));
	QR_ASSERT(json_is_object(whole) || json_is_array(whole) || json_equal(whole, sparse));
	QR_ASSERT(json_array_size(sparse) == 0 && json_object_size(sparse) <= 2);
}

/* The sparse reader accepts what jansson accepts, and keeps the members on its path. */
static void as_sparse(struct qr_span bytes)
{
	json_t *whole = json_loadb((const char *)bytes.data, bytes.size_bytes, FLAGS, NULL);
	json_error_t error;
	json_t *sparse = ctl_json_load_sparse(bytes, FLAGS, "a.b", &error);

	expect_same(whole, sparse);
	expect_same(json_object_get(whole, "a.b"), json_object_get(sparse, "a.b"));
	expect_same(json_object_get(json_object_get(whole, "a"), "b"),
		    json_object_get(json_object_get(sparse, "a"), "b"));
	json_decref(whole);
	json_decref(sparse);
}

static void as_lines(struct qr_span bytes)
{
	struct ctl_body body = {.type = CTL_BODY_LINES, .record_max_bytes = INPUT_MAX};

	if (ctl_body_parse(&body, bytes) == QR_OK) {
		bool is_cut = bytes.data[bytes.size_bytes - 1] != '\n';

		QR_ASSERT(body.batch.size_bytes + body.batch.count == bytes.size_bytes + is_cut);
	}
	ctl_batch_fini(&body.batch);
}

static void as_envelopes(struct qr_span bytes)
{
	struct ctl_body body = {
		.type = CTL_BODY_NDJSON, .record_max_bytes = 64, .choices.is_json = true};

	QR_ASSERT((ctl_body_parse(&body, bytes) == QR_OK) == (body.problem[0] == '\0'));
	ctl_batch_fini(&body.batch);
}

/* Each line has a log of its own, and either a value or a complete condition. */
static void as_transaction(struct qr_span bytes)
{
	struct ctl_body body = {.type = CTL_BODY_NDJSON,
				.record_max_bytes = 64,
				.choices = {.is_json = true, .names_logs = true},
				.logs = json_array()};

	QR_ASSERT((ctl_body_parse(&body, bytes) == QR_OK) == (body.problem[0] == '\0'));
	QR_ASSERT(json_array_size(body.logs) == body.batch.count);
	for (size_t i = 0; i < body.batch.count; i++) {
		const struct quorate_record *record = &body.batch.records[i];
		const json_t *log = json_array_get(body.logs, i);

		QR_ASSERT(strlen(json_string_value(log)) == json_string_length(log));
		QR_ASSERT(SEAL_LOG_NAME(json_string_value(log))[0] != '_' &&
			  record->offset <= INT64_MAX);
		QR_ASSERT(record->value != NULL ||
			  record->flags == (QUORATE_RECORD_PARTITION | QUORATE_RECORD_OFFSET));
	}
	json_decref(body.logs);
	ctl_batch_fini(&body.batch);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	const struct qr_span bytes = {data, size_bytes < INPUT_MAX ? size_bytes : INPUT_MAX};

	/* jansson takes a NUL after a number for the end of its input. */
	if (bytes.size_bytes == 0 || memchr(data, '\0', bytes.size_bytes) == NULL) {
		as_json(bytes);
		as_sparse(bytes);
	}
	as_media_type(bytes);
	as_lines(bytes);
	as_envelopes(bytes);
	as_transaction(bytes);
	return 0;
}
