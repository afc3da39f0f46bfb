/*
 * The registry before any bytes. The first byte says what the rest is:
 *   r   a client's registration: its normal form is accepted, and is its own normal form
 *   s   a snapshot, a piece a line
 *   any other: records, a line each
 * Whatever comes, the invariants hold, and a snapshot of the registry gives the same one again.
 */
#include "consensus/base/assert.h"
#include "control/shared/base/json.h"
#include "control/shared/registry/registry.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

/* Restoring checks the digest. */
static void finish(struct ctl_registry *registry)
{
	struct ctl_registry_frozen *frozen = ctl_registry_freeze(registry);
	struct ctl_registry *again = ctl_registry_create();
	bool is_whole = false;
	size_t size_bytes;
	char *piece;

	ctl_registry_destroy(registry);
	while ((piece = ctl_registry_piece(frozen, &size_bytes)) != NULL) {
		enum qr_error error = ctl_registry_restore(again, piece, size_bytes, &is_whole);

		QR_ASSERT(error == QR_OK);
		free(piece);
	}
	QR_ASSERT(is_whole);
	ctl_registry_thaw(frozen);
	ctl_registry_destroy(again);
}

static bool apply(struct ctl_registry *registry, const void *record, size_t size_bytes)
{
	uint64_t index = ctl_registry_index(registry);
	struct ctl_outcome outcome;

	ctl_registry_apply(registry, ctl_registry_next(registry), record, size_bytes, &outcome);
	QR_ASSERT(json_is_object(outcome.values));
	QR_ASSERT(outcome.accepted == (outcome.problem == NULL));
	QR_ASSERT(outcome.accepted || ctl_json_is_clean(outcome.detail));
	QR_ASSERT((outcome.accepted && !outcome.repeated) || ctl_registry_index(registry) == index);
	QR_ASSERT(ctl_registry_broken(registry) == NULL);
	return outcome.accepted;
}

static void run_lines(const uint8_t *data, size_t size_bytes, bool are_pieces)
{
	struct ctl_registry *registry = ctl_registry_create();
	bool is_whole = !are_pieces;

	for (size_t at = 0, length; at < size_bytes; at += length + 1) {
		const uint8_t *end = memchr(data + at, '\n', size_bytes - at);

		length = end != NULL ? (size_t)(end - data) - at : size_bytes - at;
		if (is_whole) {
			(void)apply(registry, data + at, length);
		} else if (ctl_registry_restore(registry, data + at, length, &is_whole) != QR_OK) {
			break;
		}
	}
	if (is_whole) {
		finish(registry);
	} else {
		ctl_registry_destroy(registry);
	}
}

static void register_normal(json_t *normal)
{
	json_t *record = json_pack("{si ss ss ss si s{s[O]}}", "v", 1, "type", CTL_RECORD_REGISTER,
				   "id", "1", "by", "", "at_ms", 0, "args", "instances", normal);
	char *text = json_dumps(record, JSON_COMPACT);
	struct ctl_registry *registry = ctl_registry_create();
	bool is_accepted = apply(registry, text, strlen(text));
	struct ctl_registry_refusal refusal;
	json_t *again = ctl_registration_check(normal, NULL, NULL, &refusal);

	QR_ASSERT(is_accepted && json_equal(again, normal));
	QR_ASSERT(ctl_registration_is_same(normal, ctl_registry_change(registry, 1)->instance));
	finish(registry);
	json_decref(again);
	json_decref(record);
	free(text);
}

static void run_registration(const uint8_t *data, size_t size_bytes)
{
	json_t *given = json_loadb((const char *)data, size_bytes, JSON_DECODE_ANY, NULL);
	struct ctl_registry_refusal refusal;
	json_t *normal = ctl_registration_check(given, NULL, NULL, &refusal);

	if (normal != NULL) {
		register_normal(normal);
	} else {
		QR_ASSERT(refusal.detail[0] != '\0' && ctl_json_is_clean(refusal.detail));
	}
	json_decref(normal);
	json_decref(given);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	if (size_bytes == 0)
		return 0;
	if (data[0] == 'r') {
		run_registration(data + 1, size_bytes - 1);
	} else if (data[0] == 's') {
		run_lines(data + 1, size_bytes - 1, true);
	} else {
		run_lines(data, size_bytes, false);
	}
	return 0;
}
