/*
 * The thread that writes checkpoints into the log, so that the nodes may delete older records. The
 * machine decides when a checkpoint is due.
 *
 * Any daemon may write one. Each waits for a time that depends on its node, and longer while pieces
 * of another arrive. Two at once cost only space, and so do the pieces that a crash leaves.
 */
#include "control/daemon/ledger/internal.h"

#include <stdlib.h>
#include <string.h>

#define TURN (QR_SECOND / 2)
#define PATIENCE (2 * QR_SECOND)
#define RANKS 8 /* nodes take turns in the order of their numbers */

/* One piece at a time: records that come between them wait for no more than that. */
static enum qr_error append_pieces(struct ctl_ledger *ledger, struct quorate_producer *producer)
{
	const struct ctl_ledger_machine *machine = ledger->machine;
	struct ctl_checkpoint *checkpoint = machine->begin_checkpoint(ledger);
	enum qr_error error = QR_OK;
	uint64_t written_bytes = 0;
	uint64_t offset;
	char *record;

	if (checkpoint == NULL)
		return QR_VERSION;
	while (error == QR_OK && ctl_ledger_pause(ledger, 0) &&
	       (record = ctl_checkpoint_next(checkpoint)) != NULL) {
		written_bytes += ctl_checkpoint_cost(strlen(record));
		if (machine->make_room != NULL)
			error = machine->make_room(ledger, written_bytes);
		if (error == QR_OK) {
			error = (enum qr_error)quorate_append_wait(producer, record, strlen(record),
								   &offset);
		}
		free(record);
	}
	ctl_checkpoint_end(checkpoint);
	return error;
}

static void write_checkpoint(struct ctl_ledger *ledger)
{
	struct quorate_client *client = NULL;
	struct quorate_producer *producer;
	enum qr_error error = ctl_ledger_connect(ledger, &client);

	if (error == QR_OK) {
		error = (enum qr_error)quorate_producer_open(client, ledger->machine->log, 0, NULL,
							     &producer);
	}
	if (error == QR_OK)
		error = append_pieces(ledger, producer);
	quorate_close(client);
	if (error != QR_OK) {
		ctl_complain("a checkpoint of the %s cannot be written (%s), and is tried again: "
			     "see 'quorate status'",
			     ledger->machine->title, qr_error_text(error));
	}
}

/* True if a checkpoint is due, and no piece has arrived since the previous call. */
static bool is_left_undone(struct ctl_ledger *ledger, uint64_t *pieces)
{
	bool is_due = ledger->machine->checkpoint_is_due(ledger);
	uint64_t before = *pieces;

	(void)pthread_mutex_lock(&ledger->lock);
	*pieces = ledger->pieces;
	(void)pthread_mutex_unlock(&ledger->lock);
	return is_due && *pieces == before;
}

void *ctl_ledger_checkpointer(void *context)
{
	struct ctl_ledger *ledger = context;
	unsigned rank = ledger->node != 0 ? (ledger->node - 1u) % RANKS : 0;
	unsigned turns = 0; /* for which a checkpoint has been left undone */
	uint64_t pieces = 0;

	while (ctl_ledger_pause(ledger, TURN)) {
		turns = is_left_undone(ledger, &pieces) ? turns + 1 : 0;
		if (turns <= 2 * rank)
			continue;
		/* A daemon that lags may not have met the newest checkpoint. */
		if (ctl_ledger_catch_up(ledger, PATIENCE) == QR_OK &&
		    is_left_undone(ledger, &pieces))
			write_checkpoint(ledger);
		turns = 0;
	}
	return NULL;
}
