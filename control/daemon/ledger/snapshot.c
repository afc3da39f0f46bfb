/*
 * When the follower writes a snapshot, and in which thread. A crash leaves the snapshot before,
 * from which the log is read on.
 */
#include "consensus/base/assert.h"
#include "control/daemon/ledger/internal.h"
#include "control/shared/base/clock.h"

static void *write_image(void *context)
{
	struct ctl_ledger_saver *saver = context;
	const struct ctl_ledger *ledger = saver->ledger;

	saver->error = ledger->machine->write(saver->image, ledger->snapshot);
	if (saver->error != QR_OK) {
		ctl_complain(
			"%s: the snapshot cannot be written (%s): free some space, or check the "
			"directory's permissions; nothing is lost, the next start takes longer",
			ledger->snapshot, qr_error_text(saver->error));
	}
	return NULL;
}

static void conclude(struct ctl_ledger_saver *saver)
{
	saver->is_writing = false;
	saver->saved_at = ctl_clock_now(); /* also when it failed: later again */
	if (saver->error == QR_OK)
		saver->saved = saver->image_next;
}

/* The state needs no lock for being written: this thread alone changes it. */
static void save(struct ctl_ledger_saver *saver)
{
	struct ctl_ledger *ledger = saver->ledger;

	QR_ASSERT(!saver->is_writing);
	saver->image = ledger->state;
	saver->image_next = ctl_ledger_next(ledger);
	if (ledger->machine->freeze != NULL) {
		saver->image = ledger->machine->freeze(ctl_ledger_hold(ledger));
		ctl_ledger_unlock(ledger);
		saver->is_writing = pthread_create(&saver->thread, NULL, write_image, saver) == 0;
	}
	if (!saver->is_writing) {
		(void)write_image(saver);
		conclude(saver);
	}
}

static void wait_for_writer(struct ctl_ledger_saver *saver)
{
	if (!saver->is_writing)
		return;
	(void)pthread_join(saver->thread, NULL);
	conclude(saver);
}

void ctl_ledger_save_if_due(struct ctl_ledger_saver *saver)
{
	const struct ctl_ledger_machine *machine = saver->ledger->machine;
	uint64_t next = ctl_ledger_next(saver->ledger);

	if (saver->is_writing && pthread_tryjoin_np(saver->thread, NULL) != 0)
		return;
	if (saver->is_writing)
		conclude(saver);
	/* counted from the last attempt, so that a full disk is not tried at every turn */
	if (next >= saver->image_next + machine->snapshot_records ||
	    (next > saver->saved && ctl_clock_now() - saver->saved_at >= machine->snapshot_age))
		save(saver);
}

void ctl_ledger_save_last(struct ctl_ledger_saver *saver)
{
	wait_for_writer(saver);
	if (ctl_ledger_next(saver->ledger) > saver->saved)
		save(saver);
	wait_for_writer(saver);
}

void ctl_ledger_discard(struct ctl_ledger_saver *saver)
{
	wait_for_writer(saver);
	saver->ledger->machine->unlink(saver->ledger->snapshot);
	saver->saved = 0;
	saver->image_next = 0;
}
