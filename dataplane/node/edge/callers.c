/*
 * The channels of clients: a cache of verified tickets, with the keys derived from them. Losing a
 * channel costs its client only a round trip, because sessions do not depend on channels. A crash
 * loses all channels.
 *
 * The cache is 8-way set-associative, indexed by the client's random bits, and evicts the least
 * recently used channel of a set. A replayed HELLO, from any number of addresses, takes only one
 * extra slot, and never evicts the original channel.
 */
#include "consensus/seal/acl.h"
#include "consensus/wire/base.h"
#include "consensus/wire/known.h"
#include "dataplane/node/lookup.h"

#define POSITION_BITS 16
#define POSITION_MASK ((1u << POSITION_BITS) - 1)

/* ---- tickets ---- */

static enum seal_refusal check_ticket(const struct dp_security *security,
				      const struct seal_guest *guest)
{
	if (seal_keyring_find(&security->ring, guest->key) == NULL)
		return SEAL_REFUSED_KEY;
	return seal_policy_voids(&security->policy, &guest->ticket) ? SEAL_REFUSED_REVOKED
								    : SEAL_REFUSED_NOT;
}

/** Uses the time that the nodes agree on, because this node's own clock may be wrong. */
static bool has_expired(const struct dp_core *core, const struct seal_ticket *ticket)
{
	return dp_clock_time(core) / QR_MS >= ticket->expires_ms;
}

/** The checks whose result can change without a new version of the policy. */
static enum seal_refusal check_age(const struct dp_core *core, const struct seal_ticket *ticket)
{
	if (has_expired(core, ticket))
		return SEAL_REFUSED_EXPIRED;
	return ticket->issued < core->cluster.revocations.floor ? SEAL_REFUSED_REVOKED
								: SEAL_REFUSED_NOT;
}

/** Why the channel has ended, or SEAL_REFUSED_NOT. A channel that has ended stays ended. */
static enum seal_refusal refusal_of(const struct dp_core *core, struct dp_caller *channel)
{
	const struct dp_security *security = &core->edge.guard.security;

	if (channel->refusal == SEAL_REFUSED_NOT && channel->checked_version != security->version) {
		channel->checked_version = security->version;
		channel->refusal = check_ticket(security, &channel->guest);
	}
	if (channel->refusal == SEAL_REFUSED_NOT)
		channel->refusal = check_age(core, &channel->guest.ticket);
	return channel->refusal;
}

static void deny(struct dp_core *core, const struct seal_header *header,
		 const struct dp_address *from, const struct seal_ticket *ticket,
		 enum seal_refusal refusal)
{
	static const enum dp_denial_kind kinds[] = {[SEAL_REFUSED_KEY] = DP_DENIAL_UNKNOWN_KEY,
						    [SEAL_REFUSED_EXPIRED] = DP_DENIAL_EXPIRED,
						    [SEAL_REFUSED_REVOKED] = DP_DENIAL_REVOKED};

	QR_ASSERT(refusal >= SEAL_REFUSED_KEY && refusal <= SEAL_REFUSED_REVOKED);
	dp_denials_note(core, kinds[refusal], from, ticket, 0);
	dp_greetings_refuse(core, header, from, refusal);
}

/* ---- the handshake ---- */

static bool is_repeated(const struct dp_caller *channel, const struct seal_guest *guest,
			const struct dp_address *from)
{
	return dp_address_is_same(&channel->address, from) &&
	       memcmp(channel->guest.handshake.client_random, guest->handshake.client_random,
		      SEAL_RANDOM_BYTES) == 0;
}

static void create_channel(struct dp_core *core, uint32_t position, const struct seal_guest *guest,
			   const struct dp_address *from)
{
	struct dp_guard *guard = &core->edge.guard;
	struct dp_caller *channel = &guard->channels[position];
	struct seal_handshake *handshake = &channel->guest.handshake;
	struct seal_secret drawn = dp_guard_draw(core, "channel", ++guard->channels_created);
	uint64_t number;

	memcpy(&number, drawn.bytes + SEAL_RANDOM_BYTES, sizeof(number));
	number = (number | 1) << POSITION_BITS | position; /* the low 32 bits are never 0 */
	*channel = (struct dp_caller){.address = *from,
				      .checked_version = guard->security.version,
				      .subject = seal_subject_hash(guest->ticket.subject),
				      .guest = *guest};
	channel->address.channel = (uint32_t)number;
	handshake->node = core->config.node;
	handshake->channel = number;
	memcpy(handshake->node_random, drawn.bytes, SEAL_RANDOM_BYTES);
	seal_handshake_finish(handshake, &guest->session, &channel->in, &channel->out);
	guard->places[position] = (struct dp_caller_place){.number = number,
							   .mark = seal_handshake_mark(handshake),
							   .use_tick = ++guard->use_tick};
	guard->has_quotas |= (guest->ticket.rates[QR_APPENDS] | guest->ticket.rates[QR_READS]) != 0;
	core->stats.channels_opened++;
}

/** Returns the channel that an earlier copy of this HELLO created, or else a new channel. */
static struct dp_caller *find_or_create_channel(struct dp_core *core,
						const struct seal_guest *guest,
						const struct dp_address *from)
{
	struct dp_guard *guard = &core->edge.guard;
	uint32_t mark = seal_handshake_mark(&guest->handshake);
	uint32_t first = mark % (guard->channel_count / DP_CALLER_WAYS) * DP_CALLER_WAYS;
	uint32_t oldest = first;    /* a free slot has use_tick 0 */
	uint32_t copy = UINT32_MAX; /* the newest unused channel that this HELLO created */
	uint32_t copies = 0;

	for (uint32_t p = first; p < first + DP_CALLER_WAYS; p++) {
		const struct dp_caller_place *place = &guard->places[p];
		bool is_copy = place->number != 0 && place->mark == mark;

		if (is_copy && is_repeated(&guard->channels[p], guest, from))
			return &guard->channels[p];
		copies += is_copy;
		if (is_copy && !place->is_used &&
		    (copy == UINT32_MAX || place->use_tick > guard->places[copy].use_tick))
			copy = p;
		if (place->use_tick < guard->places[oldest].use_tick)
			oldest = p;
	}
	if (copies < 2 || copy == UINT32_MAX)
		copy = oldest;
	create_channel(core, copy, guest, from);
	return &guard->channels[copy];
}

void dp_callers_hello(struct dp_core *core, const struct seal_header *header,
		      struct qr_span datagram, const struct dp_address *from)
{
	enum seal_refusal refusal;
	struct seal_guest guest;
	enum qr_error error;

	if (core->cluster.wall_ns == 0)
		return; /* the time is not known yet, so expiry cannot be checked */
	error = seal_hello_read(&core->edge.guard.security.ring, datagram, &guest);
	if (error != QR_OK) {
		dp_denials_note(core,
				error == QR_NOT_FOUND ? DP_DENIAL_UNKNOWN_KEY : DP_DENIAL_FORGED,
				from, NULL, 0);
		dp_greetings_refuse(core, header, from, SEAL_REFUSED_KEY);
		return;
	}
	refusal = check_age(core, &guest.ticket);
	if (refusal == SEAL_REFUSED_NOT)
		refusal = check_ticket(&core->edge.guard.security, &guest);
	if (refusal != SEAL_REFUSED_NOT) {
		deny(core, header, from, &guest.ticket, refusal);
	} else if (dp_revocations_may_judge(core, &guest.ticket)) { /* else the client repeats it */
		dp_greetings_welcome(core, find_or_create_channel(core, &guest, from));
	}
	seal_wipe(&guest.session, sizeof(guest.session));
}

/* ---- datagrams ---- */

/** @param number  the low 32 bits of the channel's number; with the address, they are unique. */
static struct dp_caller *look_up(struct dp_guard *guard, uint32_t number,
				 const struct dp_address *address)
{
	uint32_t position = number & POSITION_MASK;

	if (position >= guard->channel_count || number == 0 ||
	    (uint32_t)guard->places[position].number != number ||
	    !dp_address_is_same(&guard->channels[position].address, address))
		return NULL;
	return &guard->channels[position];
}

bool dp_callers_open(struct dp_core *core, const struct seal_header *header,
		     struct qr_span datagram, struct dp_address *from)
{
	struct dp_caller *channel = look_up(&core->edge.guard, (uint32_t)header->flow, from);
	struct dp_caller_place *place;

	if (channel == NULL || channel->guest.handshake.channel != header->flow) {
		core->stats.channels_unknown++;
		dp_greetings_refuse(core, header, from, SEAL_REFUSED_CHANNEL);
		return false;
	}
	if (!dp_replay_is_fresh(&channel->replay, 1, header->wire.counter)) {
		dp_core_drop(core, WIRE_DROP_REPLAYED);
		return false;
	}
	if (!seal_open(&channel->in, datagram, core->edge.guard.messages)) {
		dp_denials_note(core, DP_DENIAL_FORGED, from, NULL, 0);
		return false;
	}
	(void)dp_replay_check(&channel->replay, 1, header->wire.counter);
	from->channel = channel->address.channel;
	if (refusal_of(core, channel) != SEAL_REFUSED_NOT) {
		deny(core, header, from, &channel->guest.ticket, channel->refusal);
		return false;
	}
	place = &core->edge.guard.places[header->flow & POSITION_MASK];
	place->is_used = true;
	place->use_tick = ++core->edge.guard.use_tick;
	return true;
}

struct dp_caller *dp_callers_find(struct dp_core *core, const struct dp_address *address)
{
	struct dp_caller *channel = look_up(&core->edge.guard, address->channel, address);

	return channel != NULL && refusal_of(core, channel) == SEAL_REFUSED_NOT ? channel : NULL;
}

uint64_t dp_callers_subject(const struct dp_core *core, const struct dp_address *from)
{
	return from->channel != 0 ? core->edge.guard.channels[from->channel & POSITION_MASK].subject
				  : 0;
}

const struct seal_ticket *dp_callers_ticket(const struct dp_core *core,
					    const struct dp_address *from)
{
	return from->channel != 0
		       ? &core->edge.guard.channels[from->channel & POSITION_MASK].guest.ticket
		       : NULL;
}

/* ---- rights ---- */

unsigned dp_callers_rights(const struct dp_core *core, const struct dp_address *from,
			   const char *name)
{
	if (from->channel == 0)
		return SEAL_ALL_RIGHTS;
	return seal_ticket_rights(
		&core->edge.guard.channels[from->channel & POSITION_MASK].guest.ticket, name);
}

/* The names of the cluster's own logs are no secret. */
bool dp_callers_may_see(const struct seal_ticket *ticket, const char *log)
{
	return ticket->monitors || log[0] == '_' ||
	       (seal_ticket_rights_with_acls(ticket, log) & ~(unsigned)SEAL_GROUP) != 0;
}

bool dp_callers_hold_key(const struct dp_core *core, const struct dp_address *from)
{
	return from->channel == 0 ||
	       core->edge.guard.channels[from->channel & POSITION_MASK].guest.ticket.issued ==
		       SEAL_OF_KEY;
}

/** True for what a guest session sends: a transaction that only commits a group's offsets. */
static bool is_of_guest(const struct dp_client_request *request)
{
	if (request->type == WIRE_SESSION_OPEN)
		return wire_session_is_guest(request->open.nonce);
	return request->chunk.count == (request->chunk.kind == WIRE_CHUNK_PART);
}

/** steps.c also checks whose transaction it is. */
static bool may_step(const struct seal_ticket *ticket, const struct dp_client_request *request,
		     unsigned rights)
{
	return (rights & ~(unsigned)SEAL_GROUP) != 0 ||
	       (ticket->monitors && request->step.op == WIRE_STEP_LOOK);
}

/** Listing the overdue parts postpones them, so that is for the nodes' resolvers alone. */
static bool may_monitor(const struct seal_ticket *ticket, const struct dp_client_request *request)
{
	if (request->type == WIRE_UNDECIDED && request->undecided.is_overdue)
		return ticket->issued == SEAL_OF_KEY;
	return ticket->monitors;
}

static bool is_members_op(const struct dp_client_request *request, enum wire_members_op op)
{
	return request->type == WIRE_MEMBERS && request->members.op == op;
}

static bool is_metadata_query(const struct dp_client_request *request)
{
	return request->type == WIRE_TAIL || is_members_op(request, WIRE_MEMBERS_TELL);
}

static bool is_archive_mark(const struct dp_client_request *request)
{
	return is_members_op(request, WIRE_MEMBERS_MARK);
}

/** Whether the ticket allows a CURSOR or a HEARTBEAT. */
static bool may_use_group(const struct seal_ticket *ticket, const struct dp_client_request *request,
			  const char *log)
{
	unsigned rights = seal_ticket_rights(ticket, log);
	bool may_trim = (seal_ticket_rights_with_acls(ticket, log) & SEAL_ADMIN) != 0;
	bool is_cursor = request->type == WIRE_CURSOR;
	const char *name = is_cursor ? request->cursor.name : request->heartbeat.name;
	bool writes =
		is_cursor ? request->cursor.op >= WIRE_CURSOR_SET : request->heartbeat.member != 0;

	if (is_cursor && wire_is_base_cursor(name))
		return ticket->issued == SEAL_OF_KEY;
	/* This cursor takes a partition's retention from its administrators. */
	if (is_cursor && writes && strcmp(name, WIRE_MACHINE_CURSOR) == 0)
		return may_trim && (rights & SEAL_APPEND) != 0;
	if (is_cursor && name[0] == QR_NAME_OF_TRANSACTOR)
		return (rights & SEAL_APPEND) != 0;
	if (!writes)
		return (rights & SEAL_READ) != 0 || ticket->monitors;
	return (rights & SEAL_READ) != 0 && (seal_ticket_rights(ticket, name) & SEAL_GROUP) != 0;
}

/** Whether the ticket allows a CHECK_IN or a LETTER. Only who may trim may answer callers. */
static bool may_use_mailbox(const struct seal_ticket *ticket,
			    const struct dp_client_request *request, const char *log)
{
	static const unsigned needs[] = {[WIRE_LETTER_RESULTS] = SEAL_READ | SEAL_ADMIN,
					 [WIRE_LETTER_REMINDER] = SEAL_APPEND,
					 [WIRE_LETTER_QUERIES] = SEAL_READ};
	unsigned rights = seal_ticket_rights_with_acls(ticket, log);
	unsigned needed = SEAL_READ | SEAL_APPEND;

	if (request->type == WIRE_LETTER) {
		needed = needs[request->letter.kind];
	} else if (request->check_in.presence.id == 0) {
		return (rights & needed) != 0;
	}
	return (rights & needed) == needed;
}

/** True if the request could trim, write or fence a log, or take a coordinator's lease. */
static bool is_for_gateways(const struct dp_client_request *request)
{
	if (request->type == WIRE_MEMBERS)
		return is_members_op(request, WIRE_MEMBERS_TRIM);
	if (request->type == WIRE_HEARTBEAT)
		return request->heartbeat.member != 0;
	return request->type == WIRE_CHUNK || request->type == WIRE_SESSION_OPEN ||
	       request->type == WIRE_FENCE;
}

/** Unlisted types of requests need the admin right. `ret_denial` names the missing right. */
static bool is_permitted(const struct seal_ticket *ticket, const struct dp_client_request *request,
			 const char *log, enum dp_denial_kind *ret_denial)
{
	unsigned rights = log != NULL ? seal_ticket_rights(ticket, log) : 0;

	if (log == NULL) {
		*ret_denial = DP_DENIAL_MONITOR;
		return request->type == WIRE_DESCRIBE || may_monitor(ticket, request);
	}
	*ret_denial = DP_DENIAL_APPEND;
	if (wire_is_gateways_log(log) && ticket->issued != SEAL_OF_KEY && is_for_gateways(request))
		return false;
	if (request->type == WIRE_FENCE)
		return (rights & SEAL_APPEND) != 0;
	if (request->type == WIRE_CHUNK || request->type == WIRE_SESSION_OPEN) {
		return (rights & SEAL_APPEND) != 0 ||
		       ((rights & SEAL_READ) != 0 && is_of_guest(request));
	}
	*ret_denial = DP_DENIAL_READ;
	if (request->type == WIRE_READ)
		return (rights & SEAL_READ) != 0;
	if (request->type == WIRE_CURSOR || request->type == WIRE_HEARTBEAT)
		return may_use_group(ticket, request, log);
	if (request->type == WIRE_CHECK_IN || request->type == WIRE_LETTER)
		return may_use_mailbox(ticket, request, log);
	if (request->type == WIRE_STEP)
		return may_step(ticket, request, rights);
	if (is_metadata_query(request))
		return (rights & ~(unsigned)SEAL_GROUP) != 0 || ticket->monitors;
	*ret_denial = DP_DENIAL_ADMIN;
	if (is_archive_mark(request))
		return ticket->issued == SEAL_OF_KEY;
	return (rights & SEAL_ADMIN) != 0;
}

/** ACLs allow plain appends, reads, trims, and consuming in the groups that they name. */
static bool is_permitted_by_acl(const struct seal_ticket *ticket,
				const struct dp_client_request *request, const char *log)
{
	unsigned rights = seal_ticket_rights_with_acls(ticket, log);
	const char *group = "";

	if (request->type == WIRE_SESSION_OPEN ||
	    (request->type == WIRE_CHUNK && request->chunk.kind <= WIRE_CHUNK_ATTRIBUTED))
		return (rights & SEAL_APPEND) != 0;
	if (request->type == WIRE_READ)
		return (rights & SEAL_READ) != 0;
	if (is_metadata_query(request))
		return (rights & ~(unsigned)SEAL_GROUP) != 0;
	if (is_members_op(request, WIRE_MEMBERS_TRIM)) /* a role's `trim` has this bit too */
		return (rights & (SEAL_TRIM >> SEAL_ACL_SHIFT)) != 0;
	if (request->type == WIRE_HEARTBEAT)
		group = request->heartbeat.name;
	if (request->type == WIRE_CURSOR &&
	    (request->cursor.op == WIRE_CURSOR_GET || request->cursor.op == WIRE_CURSOR_SET))
		group = request->cursor.name;
	return group[0] != '\0' && group[0] != QR_NAME_OF_TRANSACTOR &&
	       !wire_is_base_cursor(group) && (rights & SEAL_READ) != 0 &&
	       (seal_ticket_rights_with_acls(ticket, group) & SEAL_GROUP) != 0;
}

bool dp_callers_permit(struct dp_core *core, const struct dp_address *from,
		       const struct dp_client_request *request, const char *log)
{
	const struct seal_ticket *ticket;
	enum dp_denial_kind denial;

	if (from->channel == 0) {
		QR_ASSERT(core->edge.guard.security.policy.mode != SEAL_MODE_REQUIRED);
		return core->edge.guard.security.policy.mode == SEAL_MODE_OFF ||
		       !is_archive_mark(request);
	}
	ticket = &core->edge.guard.channels[from->channel & POSITION_MASK].guest.ticket;
	if (is_permitted(ticket, request, log, &denial) ||
	    (log != NULL && seal_acl_may_cover(log) && is_permitted_by_acl(ticket, request, log)))
		return true;
	dp_denials_note(core, denial, from, ticket, log != NULL ? request->group : 0);
	return false;
}

bool dp_callers_permit_trim(struct dp_core *core, const struct dp_address *from,
			    const struct dp_group_config *log)
{
	const struct seal_ticket *ticket = dp_callers_ticket(core, from);

	if (ticket == NULL || (seal_ticket_rights_with_acls(ticket, log->name) & SEAL_ADMIN) != 0)
		return true;
	dp_denials_note(core, DP_DENIAL_ADMIN, from, ticket, log->group);
	return false;
}
