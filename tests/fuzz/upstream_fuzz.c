/*
 * Any bytes as the answer of an instance. The first byte says whether the request was a HEAD, and
 * in pieces of which size the body arrives.
 *
 * The body is the same however it is cut. What goes to the caller are well-formed headers, none of
 * which frames a body or sets a cookie, and a Location on the daemon stays below the prefix.
 */
#include "consensus/base/assert.h"
#include "control/daemon/services/proxy/headers.h"
#include "control/daemon/services/proxy/reply.h"
#include "control/daemon/services/proxy/target.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <sys/param.h>

#define PREFIX "/v1/services/s/call"

struct body {
	struct ctl_reply reply;
	const char *problem;
	char *bytes;
	size_t size_bytes;
};

static char *copy(const void *data, size_t size_bytes)
{
	char *bytes = malloc(MAX(size_bytes, 1));

	QR_ASSERT(bytes != NULL);
	return memcpy(bytes, data, size_bytes);
}

static void read_body(struct body *body, const char *data, size_t size_bytes, size_t step)
{
	body->bytes = copy(data, size_bytes);
	for (size_t at = 0; at < size_bytes && body->problem == NULL; at += step) {
		size_t given = MIN(step, size_bytes - at);
		size_t got = given;
		char *piece = copy(data + at, given);

		body->problem = ctl_reply_read_body(&body->reply, piece, &got);
		QR_ASSERT(got <= given);
		memcpy(body->bytes + body->size_bytes, piece, got);
		body->size_bytes += got;
		free(piece);
	}
}

static void judge_body(const struct ctl_reply *reply, const char *data, size_t size_bytes,
		       size_t step)
{
	struct body whole = {.reply = *reply};
	struct body cut = {.reply = *reply};

	read_body(&whole, data, size_bytes, MAX(size_bytes, 1));
	read_body(&cut, data, size_bytes, step);
	QR_ASSERT(whole.problem == cut.problem && whole.reply.stage == cut.reply.stage);
	QR_ASSERT(whole.reply.is_reusable == cut.reply.is_reusable);
	QR_ASSERT(whole.size_bytes == cut.size_bytes);
	QR_ASSERT(memcmp(whole.bytes, cut.bytes, cut.size_bytes) == 0);
	if (reply->stage == CTL_REPLY_COUNTED) {
		QR_ASSERT((cut.reply.stage == CTL_REPLY_COMPLETE) ==
			  (cut.size_bytes == reply->length));
	}
	free(whole.bytes);
	free(cut.bytes);
}

static void judge_location(const char *value)
{
	const struct ctl_target_place place = {PREFIX, "/a/b?c", "daemon:1", "instance:2"};
	char *location = ctl_target_relocate(&place, value);

	if (location != NULL && location[0] == '/' && location[1] != '/') {
		QR_ASSERT(strncmp(location, PREFIX "/", strlen(PREFIX "/")) == 0);
		QR_ASSERT(strncmp(location, PREFIX "/../", strlen(PREFIX "/../")) != 0);
	}
	if (ctl_target_problem(value) == NULL) {
		const char *climb = strstr(value, "/../");

		QR_ASSERT(climb == NULL || (size_t)(climb - value) > strcspn(value, "?"));
	}
	free(location);
}

/* What passes begins with the scheme Bearer, and passes again unchanged. */
static void judge_challenges(const struct ctl_reply *reply)
{
	char *once = ctl_headers_bearer_challenges(reply->fields, reply->field_count);
	char *twice;

	if (once == NULL)
		return;
	twice = ctl_headers_bearer_challenges(&(struct ctl_http_field){"WWW-Authenticate", once},
					      1);
	QR_ASSERT(strncasecmp(once, "Bearer", strlen("Bearer")) == 0);
	QR_ASSERT(twice != NULL && strcmp(once, twice) == 0);
	free(twice);
	free(once);
}

static void judge_headers(const struct ctl_reply *reply)
{
	struct ctl_http_field fields[CTL_HTTP_FIELDS_MAX + CTL_HEADERS_ADDED];
	unsigned count = ctl_headers_return(reply->fields, reply->field_count, fields);

	QR_ASSERT(reply->status >= 100 && reply->status <= 599);
	for (unsigned i = 0; i < count; i++) {
		QR_ASSERT(strpbrk(fields[i].name, "\r\n: ") == NULL);
		QR_ASSERT(strpbrk(fields[i].value, "\r\n") == NULL);
		QR_ASSERT(strcasecmp(fields[i].name, "Content-Length") != 0);
		QR_ASSERT(strcasecmp(fields[i].name, "Transfer-Encoding") != 0);
		QR_ASSERT(strcasecmp(fields[i].name, "Set-Cookie") != 0);
		judge_location(fields[i].value);
	}
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct ctl_reply reply;
	size_t head_bytes;
	char *bytes;

	if (size_bytes-- == 0)
		return 0;
	bytes = copy(data + 1, size_bytes);
	if (ctl_reply_read_head(bytes, size_bytes, data[0] >= 128, &reply, &head_bytes) == NULL &&
	    head_bytes > 0) {
		QR_ASSERT(head_bytes <= size_bytes);
		judge_headers(&reply);
		judge_challenges(&reply);
		judge_body(&reply, bytes + head_bytes, size_bytes - head_bytes, data[0] % 16u + 1);
	}
	free(bytes);
	return 0;
}
