/*
 * A state as the pieces of a checkpoint (docs/formats/control.md), and back. A codec supplies the
 * text of the pieces; this module frames them and checks their order. No I/O, no clock.
 */
#ifndef CTL_LEDGER_CHECKPOINT_H
#define CTL_LEDGER_CHECKPOINT_H

#include "consensus/base/error.h"
#include "consensus/wire/control.h"

/** An image is a frozen state that is being written. A draft is a state that is being read. */
struct ctl_checkpoint_codec {
	/** The next piece's text, to free(). NULL: that was all. There is at least one piece. */
	char *(*piece)(void *image);
	void (*release)(void *image);
	/** `*draft` is NULL at the first piece. Errors: QR_CORRUPT, QR_VERSION, QR_STALE. */
	enum qr_error (*add)(void **draft, const struct wire_piece *piece);
	/** Frees a draft that has all its pieces, and returns its state. */
	void *(*finish)(void *draft);
	void (*discard)(void *draft);
};

/** No less than a record takes on disk: it may have an entry and a block of padding to itself. */
static inline uint64_t ctl_checkpoint_cost(size_t record_bytes)
{
	return record_bytes + record_bytes / 32 + 4608;
}

struct ctl_checkpoint;

/** Takes the image. @param head  its `checkpoint`, `at` and `base` go into every piece. */
struct ctl_checkpoint *ctl_checkpoint_begin(const struct ctl_checkpoint_codec *codec, void *image,
					    const struct wire_piece *head);
/** The next record, without a newline; to free(). NULL: that was all. */
char *ctl_checkpoint_next(struct ctl_checkpoint *checkpoint);
void ctl_checkpoint_end(struct ctl_checkpoint *checkpoint);

/** Puts a state together. Set `codec`, and leave the rest zero. */
struct ctl_assembly {
	const struct ctl_checkpoint_codec *codec;
	void *draft;
	uint64_t count;
	bool is_whole;
	enum qr_error error;
};

void ctl_assembly_add(struct ctl_assembly *assembly, const struct wire_piece *piece);
/** Leaves the assembly empty. Errors: those of the codec; QR_CORRUPT also if pieces are missing. */
QR_MUST_USE enum qr_error ctl_assembly_finish(struct ctl_assembly *assembly, void **ret_state);

#endif
