/*
 * A mailbox at a partition's leader (consensus/wire/mailbox.h): it checks in, and sends and
 * receives letters. Pure, and a part of the client's state machine (machine.h).
 *
 * The owner calls dp_mailbox_turn after the client has received, and when its result has passed.
 */
#ifndef DP_CLIENT_PROTOCOL_MAILBOX_H
#define DP_CLIENT_PROTOCOL_MAILBOX_H

#include "dataplane/client/protocol/machine.h"

/** Where a partition is, as last heard. */
struct dp_machine_place {
	qr_group group;
	qr_nodes replicas;
	qr_node leader;
};

/** The callbacks run inside receive and poll. They may write letters. */
struct dp_mailbox_config {
	uint32_t letter_count; /* that may wait for the next poll */
	qr_ns timeout_ns;      /* of a check-in */
	void (*on_letter)(void *context, const struct wire_letter *letter);
	/* The page covers the ids from `first` on. */
	void (*on_page)(void *context, uint64_t first, const struct dp_answer *answer);
	void *context;
};

struct dp_mailbox {
	struct dp_client *client;
	struct dp_mailbox_config config;
	struct dp_mailbox *next;
	struct dp_machine_place *place; /* NULL: the mailbox is closed */
	uint64_t id;

	struct wire_check_in check_in; /* the owner's to keep current, but for `first` */
	bool is_asking;
	bool is_due; /* the owner's to set: check in at once */
	qr_ns asked_ns;
	uint64_t nudges;     /* of the client, at that time */
	qr_node known_to;    /* the leader that has answered last */
	enum qr_error error; /* of the latest check-in */

	struct dp_unsent_letter *letters;
	uint32_t letter_first; /* The earlier ones have left. */
	uint32_t letter_end;
};

void dp_mailbox_init(struct dp_mailbox *mailbox, struct qr_arena *arena,
		     const struct dp_mailbox_config *config);
/** Draw the id, and attach the mailbox to the client. It keeps `place` current. */
void dp_mailbox_open(struct dp_mailbox *mailbox, struct dp_client *client,
		     struct dp_machine_place *place);
void dp_mailbox_close(struct dp_mailbox *mailbox);
/** Check in, if that is due or `pause_ns` have passed. Returns the time of the next turn. */
qr_ns dp_mailbox_turn(struct dp_mailbox *mailbox, qr_ns now_ns, qr_ns pause_ns);
/**
 * Add `size_bytes` to a letter's body, which the caller fills at once. The bytes for one addressee
 * leave in order. Returns NULL if too many letters wait.
 */
uint8_t *dp_mailbox_write(struct dp_mailbox *mailbox, uint64_t to, enum wire_letter_kind kind,
			  size_t size_bytes);

/* ---- for the machine, over all mailboxes of a client ---- */

struct dp_client_turn;

void dp_mailbox_poll(struct dp_client_turn *turn);
bool dp_mailbox_has_letters(const struct dp_client *client);
/** Take a LETTER. Errors: QR_MALFORMED, QR_STALE. */
QR_MUST_USE enum qr_error dp_mailbox_receive(struct dp_client *client,
					     const struct wire_message *message);
/** A hint says that the node's process has ended. */
void dp_mailbox_hear_gone(struct dp_client *client, qr_node node);

#endif
