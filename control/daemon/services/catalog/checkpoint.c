/* A copy of the registry: applying records to it, and its codec for checkpoints. */
#include "control/daemon/services/catalog/checkpoint.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>

/* ---- applying ---- */

struct ctl_copy *ctl_copy_create(void)
{
	struct ctl_copy *copy = ctl_heap_take(1, sizeof(*copy));

	copy->registry = ctl_registry_create();
	return copy;
}

void ctl_copy_destroy(void *state)
{
	struct ctl_copy *copy = state;

	if (copy == NULL)
		return;
	ctl_registry_destroy(copy->registry);
	free(copy);
}

bool ctl_copy_apply(struct ctl_copy *copy, uint64_t offset, const void *record, size_t size_bytes,
		    struct ctl_outcome *ret_outcome)
{
	struct wire_piece piece;

	copy->cost_bytes += ctl_checkpoint_cost(size_bytes);
	if (!wire_piece_parse(record, size_bytes, &piece)) {
		ctl_registry_apply(copy->registry, offset, record, size_bytes, ret_outcome);
		return true;
	}
	ctl_registry_pass(copy->registry, offset, record, size_bytes);
	if (piece.is_last && piece.at.next > copy->base.next && piece.at.next <= offset &&
	    piece.at.cost_bytes <= copy->cost_bytes)
		copy->base = piece.at;
	return false;
}

enum ctl_pressure ctl_checkpoint_pressure(uint64_t behind_base_bytes, uint64_t retention_bytes)
{
	uint64_t quarters = retention_bytes < 4 ? 0 : behind_base_bytes / (retention_bytes / 4);

	return quarters < CTL_PRESSURE_TIGHT ? (enum ctl_pressure)quarters : CTL_PRESSURE_TIGHT;
}

/* ---- the codec ---- */

struct ctl_checkpoint *ctl_copy_freeze(const struct ctl_copy *copy, uint64_t id)
{
	const struct wire_piece head = {
		.checkpoint = id,
		.at = {ctl_registry_next(copy->registry), copy->cost_bytes},
		.base = copy->base,
	};

	return ctl_checkpoint_begin(&ctl_copy_codec, ctl_registry_freeze(copy->registry), &head);
}

static char *next_piece(void *frozen)
{
	size_t size_bytes;

	return ctl_registry_piece(frozen, &size_bytes);
}

static void release(void *frozen)
{
	ctl_registry_thaw(frozen);
}

static enum qr_error add(void **draft, const struct wire_piece *piece)
{
	struct ctl_copy *copy = *draft != NULL ? *draft : ctl_copy_create();
	bool is_whole = false;
	enum qr_error error =
		ctl_registry_restore(copy->registry, piece->text, piece->text_bytes, &is_whole);

	*draft = copy;
	copy->cost_bytes = piece->at.cost_bytes;
	copy->base = piece->base;
	if (error == QR_OK && (is_whole != piece->is_last ||
			       (is_whole && ctl_registry_next(copy->registry) != piece->at.next)))
		return QR_CORRUPT;
	return error;
}

static void *finish(void *draft)
{
	return draft;
}

const struct ctl_checkpoint_codec ctl_copy_codec = {
	.piece = next_piece,
	.release = release,
	.add = add,
	.finish = finish,
	.discard = ctl_copy_destroy,
};
