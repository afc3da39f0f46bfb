/*
 * Keeps the program's initial state in memory, as a snapshot of version 1 without commands. Owns
 * that image.
 *
 * An instance needs it to undo a failed step, or a failed load, while the machine has no other
 * snapshot. It is of no use once a command has been trimmed.
 */
#include "dataplane/client/state_machine/internal.h"

bool dp_initial_begin(struct dp_instance *instance)
{
	struct dp_initial *initial = &instance->initial;
	struct dp_head head = {.version = 1};
	bool is_complete;

	if (initial->phase != DP_INITIAL_WANTED)
		return false;
	QR_ASSERT(instance->applied == 0 && !instance->saver.is_with_program);
	initial->image = qr_writer_over(initial->image.start, instance->config.initial_bytes);
	is_complete = dp_head_write(&head, &instance->senders, &initial->image);
	QR_ASSERT(is_complete);
	initial->phase = DP_INITIAL_SAVING;
	instance->saver.is_with_program = true;
	instance->event = (struct quorate_event){.kind = QUORATE_EVENT_SAVE};
	return true;
}

enum qr_error dp_initial_save(struct dp_initial *initial, struct qr_span *bytes)
{
	if (bytes->size_bytes != 0)
		qr_write_bytes(&initial->image, bytes->data, bytes->size_bytes);
	if (initial->image.failed)
		return QR_ABORTED;
	bytes->size_bytes = 0;
	return QR_OK;
}
