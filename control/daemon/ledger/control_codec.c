/*
 * The pieces are consecutive slices of the snapshot's JSON, each as a JSON string.
 *
 * Each string begins with U+0000, which the format requires. A piece may hold password hashes, and
 * that character keeps a parser of ordinary records from accepting and showing it.
 */
#include "control/daemon/ledger/control_codec.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define FRAME_BYTES 256 /* of a record, beside its slice */

struct image {
	char *text; /* ASCII, so a slice may end anywhere, and escaping at most doubles it */
	size_t size_bytes;
	size_t done_bytes;
	size_t slice_bytes;
};

struct draft {
	char *text;
	size_t size_bytes;
	struct ctl_state *state; /* after the last piece */
};

void *ctl_control_freeze(const struct ctl_state *state, size_t record_max_bytes)
{
	struct image *image = ctl_heap_take(1, sizeof(*image));
	json_t *saved = ctl_state_save(state);

	QR_ASSERT(record_max_bytes >= CTL_CONTROL_PIECE_MIN);
	image->text = json_dumps(saved, JSON_COMPACT | JSON_ENSURE_ASCII);
	QR_ASSERT(image->text != NULL);
	image->size_bytes = strlen(image->text);
	image->slice_bytes = (record_max_bytes - FRAME_BYTES) / 2;
	json_decref(saved);
	return image;
}

static char *next_piece(void *context)
{
	struct image *image = context;
	size_t left_bytes = image->size_bytes - image->done_bytes;
	size_t size_bytes = left_bytes < image->slice_bytes ? left_bytes : image->slice_bytes;
	json_t *slice;
	char *text;

	if (size_bytes == 0)
		return NULL;
	slice = json_pack("s%+%", "", (size_t)1, image->text + image->done_bytes, size_bytes);
	text = json_dumps(slice, JSON_ENCODE_ANY);
	QR_ASSERT(text != NULL);
	image->done_bytes += size_bytes;
	json_decref(slice);
	return text;
}

static void release(void *context)
{
	struct image *image = context;

	free(image->text);
	free(image);
}

static enum qr_error restore(struct draft *draft, uint64_t next)
{
	json_t *saved = json_loadb(draft->text, draft->size_bytes, JSON_REJECT_DUPLICATES, NULL);
	enum qr_error error = ctl_state_restore(saved, &draft->state);

	json_decref(saved);
	return error == QR_OK && ctl_state_next(draft->state) != next ? QR_CORRUPT : error;
}

static enum qr_error add(void **context, const struct wire_piece *piece)
{
	json_t *slice =
		json_loadb(piece->text, piece->text_bytes, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
	size_t size_bytes = json_string_length(slice);
	struct draft *draft;

	if (size_bytes < 2 || json_string_value(slice)[0] != '\0') {
		json_decref(slice);
		return QR_CORRUPT;
	}
	if (*context == NULL)
		*context = ctl_heap_take(1, sizeof(*draft));
	draft = *context;
	size_bytes--;
	draft->text = ctl_heap_resize(draft->text, draft->size_bytes + size_bytes, 1);
	memcpy(draft->text + draft->size_bytes, json_string_value(slice) + 1, size_bytes);
	draft->size_bytes += size_bytes;
	json_decref(slice);
	return piece->is_last ? restore(draft, piece->at.next) : QR_OK;
}

static void *finish(void *context)
{
	struct draft *draft = context;
	struct ctl_state *state = draft->state;

	free(draft->text);
	free(draft);
	return state;
}

static void discard(void *draft)
{
	ctl_state_destroy(finish(draft));
}

const struct ctl_checkpoint_codec ctl_control_codec = {
	.piece = next_piece,
	.release = release,
	.add = add,
	.finish = finish,
	.discard = discard,
};
