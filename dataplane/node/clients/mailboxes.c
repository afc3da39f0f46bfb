/*
 * Answers CHECK_IN, and forwards LETTERs between the instances and the callers of state machines.
 * Owns a core's mailboxes.
 *
 * A mailbox belongs to the subject that has opened it. No result's correctness depends on this
 * file: after a crash or an eviction the clients check in again, and repeat their letters.
 */
#include "consensus/seal/acl.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/cluster/level.h"
#include "dataplane/node/edge/send.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define WAYS 4u
#define SILENCE_NS ((qr_ns)WIRE_SILENCE_MS * QR_MS)
#define UNATTENDED_NS (10 * QR_SECOND) /* A restart of the only instance takes less. */

void dp_mailboxes_create(struct dp_core *core, struct qr_arena *arena,
			 const struct dp_core_config *config)
{
	uint32_t clients = (uint32_t)qr_later(config->channels, 128);
	struct dp_mailboxes boxes = {
		.instance_max = clients / 2, .caller_sets = clients, .letter_max = clients / 4};

	boxes.instances = qr_arena_take(arena, boxes.instance_max * sizeof(*boxes.instances), 64);
	boxes.callers = qr_arena_take(arena, (size_t)WAYS * clients * sizeof(*boxes.callers), 64);
	boxes.letters = qr_arena_take(arena, boxes.letter_max * sizeof(*boxes.letters), 64);
	if (core != NULL)
		core->clients.mailboxes = boxes;
}

static struct dp_mailbox_owner owner_of(const struct dp_core *core, const struct dp_group *group,
					uint64_t id, const struct dp_address *from)
{
	return (struct dp_mailbox_owner){id, dp_callers_subject(core, from), group->config.group,
					 *from, core->now_ns};
}

static bool is_live(const struct dp_core *core, const struct dp_mailbox_owner *owner)
{
	return core->now_ns < owner->heard_ns + SILENCE_NS;
}

/* ---- callers ---- */

/** The caller's place, or else the one of its set that has been silent for longest. */
static struct dp_mailbox_owner *place_of_caller(struct dp_core *core, qr_group group, uint64_t id)
{
	const struct dp_mailboxes *boxes = &core->clients.mailboxes;
	struct dp_mailbox_owner *set = &boxes->callers[(id >> 8) % boxes->caller_sets * WAYS];
	struct dp_mailbox_owner *oldest = set;

	for (struct dp_mailbox_owner *place = set; place < set + WAYS; place++) {
		if (place->id == id && place->group == group)
			return place;
		if (place->heard_ns < oldest->heard_ns)
			oldest = place;
	}
	return oldest;
}

/** Errors: QR_DENIED. */
static enum qr_error note_caller(struct dp_core *core, struct dp_mailbox_owner owner)
{
	struct dp_mailbox_owner *place = place_of_caller(core, owner.group, owner.id);

	if (place->id == owner.id && place->subject != owner.subject)
		return QR_DENIED;
	*place = owner;
	return QR_OK;
}

/* ---- instances ---- */

/** The position of the first instance from this group and id on. */
static uint32_t search(const struct dp_mailboxes *boxes, qr_group group, uint64_t id)
{
	uint32_t low = 0;

	for (uint32_t high = boxes->instance_count; low < high;) {
		uint32_t middle = (low + high) / 2;
		const struct dp_mailbox_owner *owner = &boxes->instances[middle].owner;

		if (owner->group < group || (owner->group == group && owner->id < id)) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

/** Return the group's next live instance from `position` on, and move past it. NULL: none. */
static struct dp_listed_instance *next_instance(const struct dp_core *core, qr_group group,
						uint32_t *position)
{
	const struct dp_mailboxes *boxes = &core->clients.mailboxes;

	while (*position < boxes->instance_count &&
	       boxes->instances[*position].owner.group == group) {
		struct dp_listed_instance *instance = &boxes->instances[(*position)++];

		if (is_live(core, &instance->owner) &&
		    instance->presence.state != WIRE_INSTANCE_LEFT)
			return instance;
	}
	return NULL;
}

static const struct dp_mailbox_owner *find_instance(const struct dp_core *core, qr_group group,
						    uint64_t id)
{
	uint32_t position = search(&core->clients.mailboxes, group, id);
	const struct dp_listed_instance *instance = next_instance(core, group, &position);

	return instance != NULL && instance->owner.id == id ? &instance->owner : NULL;
}

static void forget_silent(struct dp_core *core)
{
	struct dp_mailboxes *boxes = &core->clients.mailboxes;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < boxes->instance_count; i++) {
		if (is_live(core, &boxes->instances[i].owner))
			boxes->instances[kept++] = boxes->instances[i];
	}
	boxes->instance_count = kept;
}

/** Errors: QR_DENIED; QR_BUSY  the table is full. */
static enum qr_error note_instance(struct dp_core *core, struct dp_listed_instance instance)
{
	struct dp_mailboxes *boxes = &core->clients.mailboxes;
	uint32_t position = search(boxes, instance.owner.group, instance.owner.id);
	struct dp_listed_instance *place = &boxes->instances[position];

	if (position == boxes->instance_count || place->owner.id != instance.owner.id ||
	    place->owner.group != instance.owner.group) {
		forget_silent(core);
		if (boxes->instance_count == boxes->instance_max)
			return QR_BUSY;
		position = search(boxes, instance.owner.group, instance.owner.id);
		place = &boxes->instances[position];
		memmove(place + 1, place, (boxes->instance_count++ - position) * sizeof(*place));
	} else if (place->owner.subject != instance.owner.subject) {
		return QR_DENIED;
	}
	*place = instance;
	return QR_OK;
}

/* ---- checking in ---- */

static bool has_right(const struct dp_core *core, const struct dp_group *group,
		      const struct dp_address *from, unsigned right)
{
	const struct seal_ticket *ticket = dp_callers_ticket(core, from);

	return ticket == NULL ||
	       (seal_ticket_rights_with_acls(ticket, group->config.name) & right) != 0;
}

static enum qr_error admit(struct dp_core *core, struct dp_group *group,
			   const struct wire_check_in *check_in, const struct dp_address *from)
{
	const struct wire_presence *presence = &check_in->presence;
	struct dp_listed_instance instance = {owner_of(core, group, presence->id, from), *presence};
	enum qr_error error = dp_leader_readiness(group);

	if (error != QR_OK)
		return error;
	if (!dp_level_has_cells(core)) {
		return core->published != NULL &&
				       core->published->level.confirmed == WIRE_LEVEL_UNKNOWN
			       ? QR_BUSY
			       : QR_UNSUPPORTED;
	}
	/* An empty log may be about to get its first instance. */
	if (!dp_cursors_mark_machine(&group->partition->cursors))
		return group->partition->committed_end == 0 ? QR_OK : QR_CONFIG;
	if (check_in->caller != 0) {
		group->leader.needs_instance = true;
		return note_caller(core, owner_of(core, group, check_in->caller, from));
	}
	if (presence->id == 0)
		return QR_OK;
	group->leader.needs_instance = presence->state != WIRE_INSTANCE_LEFT;
	group->leader.attended_ns = core->now_ns;
	instance.presence.answers &= has_right(core, group, from, SEAL_ADMIN);
	if (instance.presence.answers) {
		group->leader.machine_applied =
			qr_later(group->leader.machine_applied, presence->applied);
	}
	return note_instance(core, instance);
}

void dp_mailboxes_check_in(struct dp_core *core, struct dp_group *group,
			   const struct wire_check_in *check_in, struct dp_address from)
{
	enum qr_error status = admit(core, group, check_in, &from);
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_CHECK_IN, group->config.group, from);

	if (reply == NULL)
		return;
	reply->check_in = (struct dp_check_in_answer){
		.reply = {.request = check_in->request,
			  .status = status,
			  .leader = status == QR_NOT_LEADER ? group->status->leader : 0,
			  .is_settled = core->now_ns >= group->leader.tenure_ns + SILENCE_NS,
			  .may_query = has_right(core, group, &from, SEAL_READ),
			  .applied = group->leader.machine_applied,
			  .end = group->partition->committed_end},
		.first = check_in->first,
		.is_for_caller = check_in->caller != 0};
}

void dp_mailboxes_put(const struct dp_core *core, struct qr_writer *writer,
		      const struct dp_reply *queued)
{
	struct wire_check_in_reply reply = queued->check_in.reply;
	uint32_t position = search(&core->clients.mailboxes, queued->group, queued->check_in.first);
	uint8_t bytes[WIRE_PRESENCES_BYTES];
	struct qr_writer page = qr_writer_over(bytes, sizeof(bytes));
	const struct dp_listed_instance *instance;

	reply.last = UINT64_MAX;
	reply.presences.data = bytes;
	while (reply.status == QR_OK && !page.failed &&
	       (instance = next_instance(core, queued->group, &position)) != NULL) {
		if (instance->presence.answers || !queued->check_in.is_for_caller)
			wire_write_presence(&page, &instance->presence);
		if (page.failed) {
			reply.last = instance->owner.id - 1;
		} else {
			reply.presences.size_bytes = qr_writer_size(&page);
		}
	}
	wire_put_check_in_reply(writer, queued->group, &reply);
}

enum wire_machine_health dp_mailboxes_judge(const struct dp_core *core,
					    const struct dp_group *group)
{
	uint32_t position = search(&core->clients.mailboxes, group->config.group, 0);
	const struct dp_leader *leader = &group->leader;
	const struct dp_listed_instance *instance;
	bool is_halted = false;

	while ((instance = next_instance(core, group->config.group, &position)) != NULL) {
		if (instance->presence.state < WIRE_INSTANCE_HALTED)
			return WIRE_MACHINE_WELL;
		is_halted = true;
	}
	if (is_halted)
		return WIRE_MACHINE_HALTED;
	return leader->needs_instance &&
			       core->now_ns >= qr_later(leader->attended_ns, leader->tenure_ns) +
						       UNATTENDED_NS
		       ? WIRE_MACHINE_UNATTENDED
		       : WIRE_MACHINE_WELL;
}

/* ---- letters ---- */

/** Ask the client to check in at once. It then also learns of another leader. */
static void nudge(struct dp_core *core, qr_group group, struct dp_address to)
{
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_ASSIGNMENT, group, to);

	if (reply != NULL)
		reply->assignment = (struct wire_assignment){0};
}

void dp_mailboxes_forward(struct dp_core *core, struct dp_group *group,
			  const struct wire_letter *letter, struct dp_address from)
{
	struct dp_mailboxes *boxes = &core->clients.mailboxes;
	const qr_group number = group->config.group;
	const struct dp_mailbox_owner *addressee = NULL;
	struct dp_queued_letter *queued;

	if (!dp_group_is_leader(group) || (letter->kind == WIRE_LETTER_RESULTS &&
					   find_instance(core, number, letter->from) == NULL)) {
		nudge(core, number, from);
	} else if (letter->kind == WIRE_LETTER_RESULTS) {
		addressee = place_of_caller(core, number, letter->to);
	} else if (note_caller(core, owner_of(core, group, letter->from, &from)) == QR_OK) {
		addressee = find_instance(core, number, letter->to);
	}
	if (addressee == NULL || addressee->id != letter->to || addressee->group != number ||
	    boxes->letter_end == boxes->letter_max)
		return;
	queued = &boxes->letters[boxes->letter_end++];
	queued->address = addressee->address;
	queued->group = number;
	queued->letter = *letter;
	queued->letter.body.data = memcpy(queued->body, letter->body.data, letter->body.size_bytes);
}

void dp_mailboxes_flush(struct dp_core *core)
{
	struct dp_mailboxes *boxes = &core->clients.mailboxes;

	for (; boxes->letter_first < boxes->letter_end; boxes->letter_first++) {
		const struct dp_queued_letter *queued = &boxes->letters[boxes->letter_first];
		struct qr_writer writer;
		struct dp_tx *tx = dp_send_begin_client(core, &queued->address, &writer);

		if (tx == NULL)
			return;
		wire_put_letter(&writer, queued->group, &queued->letter);
		dp_send_finish(core, tx, &writer);
	}
	boxes->letter_first = boxes->letter_end = 0;
}
