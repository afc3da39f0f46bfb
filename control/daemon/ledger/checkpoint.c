/*
 * Frames the pieces of a checkpoint, and puts them together. One producer appends a checkpoint, in
 * order and exactly once, and gives up at its first error. So a checkpoint whose last piece is in
 * the log is complete.
 */
#include "control/daemon/ledger/checkpoint.h"

#include "control/shared/base/heap.h"

#include <inttypes.h>
#include <stdlib.h>

struct ctl_checkpoint {
	const struct ctl_checkpoint_codec *codec;
	void *image;
	struct wire_piece head;
	char *ahead; /* the next piece's text; without it the last piece is not known as such */
};

struct ctl_checkpoint *ctl_checkpoint_begin(const struct ctl_checkpoint_codec *codec, void *image,
					    const struct wire_piece *head)
{
	struct ctl_checkpoint *checkpoint = ctl_heap_take(1, sizeof(*checkpoint));

	*checkpoint = (struct ctl_checkpoint){
		.codec = codec,
		.image = image,
		.head = {.checkpoint = head->checkpoint, .at = head->at, .base = head->base},
	};
	return checkpoint;
}

char *ctl_checkpoint_next(struct ctl_checkpoint *checkpoint)
{
	struct wire_piece *head = &checkpoint->head;
	char *record;
	char *text;

	if (head->is_last)
		return NULL;
	text = head->number == 0 ? checkpoint->codec->piece(checkpoint->image) : checkpoint->ahead;
	checkpoint->ahead = checkpoint->codec->piece(checkpoint->image);
	head->is_last = checkpoint->ahead == NULL;
	record = ctl_heap_print(
		WIRE_PIECE_PREFIX "%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",%" PRIu64
				  ",%" PRIu64 ",%d" WIRE_PIECE_INFIX "%s}",
		head->checkpoint, head->at.next, head->at.cost_bytes, head->base.next,
		head->base.cost_bytes, head->number, head->is_last, text);
	head->number++;
	free(text);
	return record;
}

void ctl_checkpoint_end(struct ctl_checkpoint *checkpoint)
{
	checkpoint->codec->release(checkpoint->image);
	free(checkpoint->ahead);
	free(checkpoint);
}

void ctl_assembly_add(struct ctl_assembly *assembly, const struct wire_piece *piece)
{
	if (assembly->error != QR_OK)
		return;
	if (assembly->is_whole || piece->number != assembly->count++) {
		assembly->error = QR_CORRUPT;
		return;
	}
	assembly->error = assembly->codec->add(&assembly->draft, piece);
	assembly->is_whole = piece->is_last;
}

enum qr_error ctl_assembly_finish(struct ctl_assembly *assembly, void **ret_state)
{
	enum qr_error error =
		assembly->error == QR_OK && !assembly->is_whole ? QR_CORRUPT : assembly->error;

	if (error == QR_OK) {
		*ret_state = assembly->codec->finish(assembly->draft);
	} else if (assembly->draft != NULL) {
		assembly->codec->discard(assembly->draft);
	}
	*assembly = (struct ctl_assembly){.codec = assembly->codec};
	return error;
}
