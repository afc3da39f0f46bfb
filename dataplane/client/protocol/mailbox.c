/* The mailboxes of mailbox.h. Each owns its unsent letters. */
#include "dataplane/client/protocol/mailbox.h"

#include "dataplane/client/protocol/internal.h"

#define SEARCHED_LETTERS 64u /* for one that the addressee already gets */
#define GAP_NS QR_MS	     /* at least, between two check-ins */

struct dp_unsent_letter {
	uint64_t to;
	enum wire_letter_kind kind;
	uint32_t size_bytes;
	uint8_t body[WIRE_LETTER_BYTES];
};

void dp_mailbox_init(struct dp_mailbox *mailbox, struct qr_arena *arena,
		     const struct dp_mailbox_config *config)
{
	*mailbox = (struct dp_mailbox){.config = *config, .is_due = true};
	mailbox->letters =
		qr_arena_take(arena, config->letter_count * sizeof(*mailbox->letters), 64);
}

void dp_mailbox_open(struct dp_mailbox *mailbox, struct dp_client *client,
		     struct dp_machine_place *place)
{
	QR_ASSERT(mailbox->place == NULL);
	mailbox->client = client;
	mailbox->place = place;
	mailbox->id = qr_prng_next(&client->prng) | 1;
	mailbox->next = client->mailboxes;
	client->mailboxes = mailbox;
}

void dp_mailbox_close(struct dp_mailbox *mailbox)
{
	struct dp_mailbox **link;

	if (mailbox->place == NULL)
		return;
	for (link = &mailbox->client->mailboxes; *link != mailbox;)
		link = &(*link)->next;
	*link = mailbox->next;
	dp_client_cancel(mailbox->client, mailbox);
	mailbox->place = NULL;
	mailbox->is_asking = mailbox->is_due = false;
}

/* ---- checking in ---- */

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct dp_mailbox *mailbox = context;
	uint64_t first = mailbox->check_in.first;

	mailbox->is_asking = false;
	mailbox->error = answer->error;
	if (answer->error == QR_OK) {
		mailbox->known_to = mailbox->place->leader = answer->from;
		mailbox->place->replicas |= qr_nodes_of(answer->from);
		/* A caller needs only some instances. After the last page, the id wraps. */
		mailbox->check_in.first =
			mailbox->check_in.caller == 0 ? answer->check_in.last + 1 : 0;
	}
	mailbox->config.on_page(mailbox->config.context, first, answer);
}

qr_ns dp_mailbox_turn(struct dp_mailbox *mailbox, qr_ns now_ns, qr_ns pause_ns)
{
	const struct dp_machine_place *place = mailbox->place;
	const struct dp_question question = {.group = place->group,
					     .replicas = place->replicas,
					     .node = place->leader,
					     .timeout_ns = mailbox->config.timeout_ns,
					     .on_answer = on_answer,
					     .context = mailbox};
	qr_ns due_ns;

	if (mailbox->is_asking)
		return DP_NEVER;
	mailbox->is_due |= mailbox->nudges != mailbox->client->nudges ||
			   (mailbox->error == QR_OK && mailbox->known_to != place->leader);
	due_ns = mailbox->asked_ns + (mailbox->is_due ? GAP_NS : pause_ns);
	if (now_ns < due_ns)
		return due_ns;
	mailbox->asked_ns = now_ns;
	mailbox->nudges = mailbox->client->nudges;
	mailbox->is_asking =
		dp_client_ask_check_in(mailbox->client, &question, &mailbox->check_in) == QR_OK;
	mailbox->is_due = !mailbox->is_asking;
	return mailbox->is_asking ? DP_NEVER : now_ns + GAP_NS;
}

void dp_mailbox_hear_gone(struct dp_client *client, qr_node node)
{
	for (struct dp_mailbox *mailbox = client->mailboxes; mailbox != NULL;
	     mailbox = mailbox->next)
		mailbox->is_due |= mailbox->known_to == node;
}

/* ---- letters ---- */

uint8_t *dp_mailbox_write(struct dp_mailbox *mailbox, uint64_t to, enum wire_letter_kind kind,
			  size_t size_bytes)
{
	uint32_t searched =
		(uint32_t)qr_earlier(mailbox->letter_end - mailbox->letter_first, SEARCHED_LETTERS);
	struct dp_unsent_letter *letter = NULL;

	QR_ASSERT(size_bytes <= WIRE_LETTER_BYTES);
	for (uint32_t back = 1; back <= searched && letter == NULL; back++) {
		if (mailbox->letters[mailbox->letter_end - back].to == to)
			letter = &mailbox->letters[mailbox->letter_end - back];
	}
	if (letter == NULL || letter->kind != kind ||
	    letter->size_bytes + size_bytes > WIRE_LETTER_BYTES) {
		if (mailbox->letter_end == mailbox->config.letter_count)
			return NULL;
		letter = &mailbox->letters[mailbox->letter_end++];
		letter->to = to;
		letter->kind = kind;
		letter->size_bytes = 0;
	}
	letter->size_bytes += (uint32_t)size_bytes;
	return letter->body + letter->size_bytes - size_bytes;
}

/** Send as many letters as fit into one datagram that passes every path. */
static void send_letters(struct dp_mailbox *mailbox, struct dp_client_turn *turn)
{
	const struct dp_machine_place *place = mailbox->place;
	const struct dp_leader_route route = {.group = place->group, .target = place->leader};
	struct qr_writer writer = dp_client_turn_begin(turn);
	const struct dp_unsent_letter *letter = &mailbox->letters[mailbox->letter_first];

	do {
		wire_put_letter(&writer, place->group,
				&(struct wire_letter){letter->to,
						      mailbox->id,
						      letter->kind,
						      {letter->body, letter->size_bytes}});
		letter++;
	} while (++mailbox->letter_first < mailbox->letter_end &&
		 qr_writer_size(&writer) + WIRE_LETTER_HEADER_BYTES + letter->size_bytes <=
			 WIRE_DATAGRAM_SMALL);
	dp_client_turn_send(turn, &writer, place->leader, dp_route_core(turn->client, &route));
}

void dp_mailbox_poll(struct dp_client_turn *turn)
{
	for (struct dp_mailbox *mailbox = turn->client->mailboxes; mailbox != NULL;
	     mailbox = mailbox->next) {
		while (mailbox->letter_first < mailbox->letter_end && mailbox->place->leader != 0) {
			if (dp_client_turn_is_full(turn))
				return;
			send_letters(mailbox, turn);
		}
		mailbox->letter_first = mailbox->letter_end = 0;
	}
}

bool dp_mailbox_has_letters(const struct dp_client *client)
{
	const struct dp_mailbox *mailbox = client->mailboxes;

	while (mailbox != NULL && mailbox->letter_end == 0)
		mailbox = mailbox->next;
	return mailbox != NULL;
}

enum qr_error dp_mailbox_receive(struct dp_client *client, const struct wire_message *message)
{
	struct dp_mailbox *mailbox = client->mailboxes;
	struct wire_letter letter;

	if (wire_get_letter(message, &letter) != QR_OK)
		return QR_MALFORMED;
	while (mailbox != NULL &&
	       (mailbox->id != letter.to || mailbox->place->group != message->group))
		mailbox = mailbox->next;
	if (mailbox == NULL)
		return QR_STALE;
	mailbox->config.on_letter(mailbox->config.context, &letter);
	return QR_OK;
}
