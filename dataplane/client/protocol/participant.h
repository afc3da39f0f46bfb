/* What transactor.c asks of its participants: participant.c. Not for owners. */
#ifndef DP_CLIENT_PROTOCOL_PARTICIPANT_H
#define DP_CLIENT_PROTOCOL_PARTICIPANT_H

#include "dataplane/client/protocol/machine.h"
#include "dataplane/client/protocol/transactor.h"

/** The participant needs turns. */
void dp_participant_activate(struct dp_participant *participant);
/** Leave the session, with all that it has not delivered. */
void dp_participant_disconnect(struct dp_participant *participant);
/** Begin to open a session that suits the transaction. Returns true once that is open. */
bool dp_participant_connect(struct dp_participant *participant);
/** Queue the staged records. With `prepares`, the last chunk is the part's PREPARE. */
void dp_participant_send(struct dp_participant *participant, bool prepares);
/** The transaction has ended with this outcome, which the participant must be told. */
void dp_participant_owe(struct dp_participant *participant, bool commits);
/** Queue what earlier transactions need. Returns false if the participant needs no more turns. */
bool dp_participant_tidy(struct dp_participant *participant, qr_ns now_ns);
/** The number of the oldest commit whose mark is not durable here; UINT64_MAX: there is none. */
uint64_t dp_participant_unmarked(const struct dp_participant *participant);

/** A participant has failed, or voted no. Call it from anywhere; the next turn acts on it. */
static inline void dp_transactor_note_failure(struct dp_participant *participant,
					      enum qr_error error)
{
	struct dp_transactor *transactor = participant->transactor;

	if (transactor->error != QR_OK)
		return;
	transactor->error = error == QR_EXPIRED || error == QR_STALE ? QR_ABORTED : error;
	transactor->culprit = participant;
}

#endif
