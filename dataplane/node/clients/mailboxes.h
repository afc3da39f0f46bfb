/* The mailboxes of state machines' instances and callers: mailboxes.c. */
#ifndef DP_NODE_CLIENTS_MAILBOXES_H
#define DP_NODE_CLIENTS_MAILBOXES_H

#include "consensus/wire/mailbox.h"
#include "dataplane/transport/address.h"

struct dp_mailbox_owner {
	uint64_t id; /* 0: the place is free */
	uint64_t subject;
	qr_group group;
	struct dp_address address;
	qr_ns heard_ns;
};

struct dp_listed_instance {
	struct dp_mailbox_owner owner;
	struct wire_presence presence;
};

struct dp_queued_letter {
	struct dp_address address;
	qr_group group;
	struct wire_letter letter;
	uint8_t body[WIRE_LETTER_BYTES];
};

struct dp_mailboxes {
	struct dp_listed_instance *instances; /* in the order of their groups, and then their ids */
	uint32_t instance_count;
	uint32_t instance_max;
	struct dp_mailbox_owner *callers; /* a set-associative cache */
	uint32_t caller_sets;
	struct dp_queued_letter *letters;
	uint32_t letter_first; /* The earlier ones have left. */
	uint32_t letter_end;
	uint32_t letter_max;
};

#endif
