/*
 * The candidates that wait for the elections of a core's partitions, in the order of their arrival.
 * Owns their table. Nothing here is stored, so a new leader begins a new line.
 *
 * The line only delays grants, and no lease depends on it. Once the lease is free, each place has
 * its turn a little after the place before. So a dead candidate delays the others only briefly, and
 * a slow one keeps its place.
 */
#include "dataplane/node/clients/clients.h"

#define TURN_MAX_NS (200 * QR_MS)
#define SILENCE_MAX_NS (2000 * QR_MS) /* A waiting candidate asks four times within this time. */
#define NUDGES 2u		      /* The first candidate may have died. */

static bool is_waiting(const struct dp_core *core, const struct dp_waiting_place *place,
		       const struct dp_group *group)
{
	return place->group == group->config.group && core->now_ns < place->until_ns;
}

/** Close the gaps that silent and departed candidates have left. */
static void compact(struct dp_core *core)
{
	struct dp_waiting_line *line = &core->clients.line;
	uint32_t kept = 0;

	for (uint32_t p = 0; p < line->count; p++) {
		if (core->now_ns < line->places[p].until_ns)
			line->places[kept++] = line->places[p];
	}
	line->count = kept;
}

/** Returns NULL if the candidate has no place. `ret_delay_ns` is for those ahead of it. */
static struct dp_waiting_place *find(struct dp_core *core, const struct dp_tail *tail,
				     qr_ns *ret_delay_ns)
{
	struct dp_waiting_line *line = &core->clients.line;
	qr_ns turn_ns = qr_earlier(tail->campaign.lease_ms * QR_MS / 4, TURN_MAX_NS);

	*ret_delay_ns = 0;
	for (struct dp_waiting_place *place = line->places; place < line->places + line->count;
	     place++) {
		if (!is_waiting(core, place, tail->group))
			continue;
		if (place->candidate == tail->campaign.candidate)
			return place;
		*ret_delay_ns += turn_ns;
	}
	return NULL;
}

qr_ns dp_waiting_line_delay_ns(struct dp_core *core, const struct dp_tail *tail)
{
	qr_ns delay_ns;

	(void)find(core, tail, &delay_ns);
	return delay_ns;
}

void dp_waiting_line_stay(struct dp_core *core, const struct dp_tail *tail)
{
	struct dp_waiting_line *line = &core->clients.line;
	struct dp_waiting_place *place;
	qr_ns delay_ns;

	QR_ASSERT(tail->campaign.op == WIRE_CAMPAIGN_RUN);
	place = find(core, tail, &delay_ns);
	if (place == NULL) {
		compact(core);
		if (line->count == DP_PLACES_MAX)
			return; /* Its turn comes after all the others. */
		place = &line->places[line->count++];
	}
	*place = (struct dp_waiting_place){
		.group = tail->group->config.group,
		.candidate = tail->campaign.candidate,
		.to = tail->to,
		.until_ns =
			core->now_ns + qr_earlier(tail->campaign.lease_ms * QR_MS, SILENCE_MAX_NS)};
}

void dp_waiting_line_leave(struct dp_core *core, const struct dp_tail *tail)
{
	qr_ns delay_ns;
	struct dp_waiting_place *place = find(core, tail, &delay_ns);

	if (place != NULL)
		place->until_ns = 0;
}

void dp_waiting_line_nudge(struct dp_core *core, const struct dp_group *group)
{
	const struct dp_waiting_line *line = &core->clients.line;
	uint32_t nudged = 0;

	for (uint32_t p = 0; p < line->count && nudged < NUDGES; p++) {
		struct dp_reply *reply;

		if (!is_waiting(core, &line->places[p], group))
			continue;
		reply = dp_reply_post(core, DP_REPLY_ASSIGNMENT, group->config.group,
				      line->places[p].to);
		if (reply != NULL)
			reply->assignment = (struct wire_assignment){0};
		nudged++;
	}
}
