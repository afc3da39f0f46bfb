/*
 * The control state before records and snapshots that anybody wrote. The first byte says what the
 * rest is:
 *   c   choices: requests that are mostly sound, drawn by tests/unit/control/requests.c
 *   i   likewise, of users, roles and logins
 *   s   a snapshot, to which a right first line is written
 *   f   a file as it is
 *   any other: records, a line each
 * Whatever comes, the state holds what every state holds, a snapshot of it gives the same state
 * again, and the same records give the same digest.
 */
#include "consensus/base/assert.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/control/digest.h"
#include "tests/unit/control/requests.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define REQUESTS_MAX 64
#define HEAD_BYTES 59

static void check_outcome(const struct ctl_state *state, const struct ctl_outcome *outcome)
{
	QR_ASSERT(json_is_object(outcome->values));
	QR_ASSERT(outcome->accepted == (outcome->problem == NULL));
	QR_ASSERT(outcome->accepted == (outcome->detail == NULL));
	QR_ASSERT(outcome->accepted || outcome->detail[0] != '\0');
	QR_ASSERT(outcome->offset < ctl_state_next(state));
}

static void apply(struct ctl_state *state, const void *record, size_t size_bytes)
{
	struct ctl_outcome outcome;

	ctl_state_apply(state, ctl_state_next(state), record, size_bytes, &outcome);
	check_outcome(state, &outcome);
	QR_ASSERT(ctl_state_broken(state) == NULL);
}

/** It is what its snapshot says. */
static struct ctl_state *restarted(struct ctl_state *state)
{
	json_t *saved = ctl_state_save(state);
	struct ctl_state *again = NULL;
	enum qr_error error = ctl_state_restore(saved, &again);

	QR_ASSERT(error == QR_OK);
	QR_ASSERT(ctl_state_digest(again) == ctl_state_digest(state));
	json_decref(saved);
	ctl_state_destroy(state);
	return again;
}

/* ---- records ---- */

static struct ctl_state *apply_lines(const uint8_t *data, size_t size_bytes)
{
	struct ctl_state *state = ctl_state_create();

	while (size_bytes > 0) {
		const uint8_t *end = memchr(data, '\n', size_bytes);
		size_t length = end != NULL ? (size_t)(end - data) : size_bytes;

		apply(state, data, length);
		length += end != NULL;
		data += length;
		size_bytes -= length;
	}
	return state;
}

static void run_lines(const uint8_t *data, size_t size_bytes)
{
	struct ctl_state *first = apply_lines(data, size_bytes);
	struct ctl_state *second = apply_lines(data, size_bytes);

	QR_ASSERT(ctl_state_digest(first) == ctl_state_digest(second));
	ctl_state_destroy(second);
	ctl_state_destroy(restarted(first));
}

/** One daemon starts again and again, the other never does. */
static void run_choices(struct qr_reader *bytes, bool of_identity)
{
	struct control_choices choices = {.bytes = bytes};
	struct ctl_state *steady = ctl_state_create();
	struct ctl_state *restless = ctl_state_create();

	for (unsigned i = 0; i < REQUESTS_MAX && qr_reader_left(bytes) != 0; i++) {
		struct control_request request = {0};
		char *text;

		if (!of_identity)
			request = control_request_draw(&choices, steady);
		(void)snprintf(request.id, sizeof(request.id), "%u", control_choose(&choices, 40));
		text = of_identity ? control_identity_text(&choices, request.id, i * 5000ull)
				   : control_request_text(&request, "fuzz", i);
		apply(steady, text, strlen(text));
		apply(restless, text, strlen(text));
		free(text);
		if (control_choose(&choices, 8) == 0)
			restless = restarted(restless);
	}
	QR_ASSERT(ctl_state_digest(steady) == ctl_state_digest(restless));
	ctl_state_destroy(steady);
	ctl_state_destroy(restless);
}

/* ---- snapshots ---- */

/** What was read goes on as any other. */
static void go_on(struct ctl_state *state)
{
	static const char record[] = "{\"v\":1,\"type\":\"log.create\",\"id\":\"fuzz\",\"by\":\"\","
				     "\"at_ms\":0,\"args\":{\"name\":\"n\",\"placement\":[[1]]}}";

	QR_ASSERT(ctl_state_broken(state) == NULL);
	state = restarted(state);
	if (ctl_state_next(state) < INT64_MAX - 1)
		apply(state, record, sizeof(record) - 1);
	ctl_state_destroy(state);
}

static void run_file(const uint8_t *data, size_t size_bytes, bool mended)
{
	struct ctl_state *state = NULL;
	int fd = memfd_create("state", MFD_CLOEXEC);
	char head[HEAD_BYTES + 32];
	char path[32];
	bool written = fd >= 0;

	if (mended) {
		int length = snprintf(head, sizeof(head),
				      "quorate control state 1: %010zu bytes, CRC32C %08x\n",
				      size_bytes, qr_crc32c(0, data, size_bytes));

		QR_ASSERT(length == HEAD_BYTES);
		written = written && write(fd, head, HEAD_BYTES) == HEAD_BYTES;
	}
	written = written && write(fd, data, size_bytes) == (ssize_t)size_bytes;
	QR_ASSERT(written);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (ctl_state_read(path, &state) == QR_OK)
		go_on(state);
	(void)close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct qr_reader bytes;

	if (size_bytes == 0)
		return 0;
	switch (data[0]) {
	case 'c':
	case 'i':
		bytes = qr_reader_over(data + 1, size_bytes - 1);
		run_choices(&bytes, data[0] == 'i');
		break;
	case 's':
	case 'f':
		run_file(data + 1, size_bytes - 1, data[0] == 's');
		break;
	default:
		run_lines(data, size_bytes);
		break;
	}
	return 0;
}
