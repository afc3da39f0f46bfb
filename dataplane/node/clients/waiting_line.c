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
	uint32_t live_count = 0;

	for (uint32_t p = 0; p < line->count; p++) {
		if (core->now_ns < line->places[p].until_ns)
			line->places[live_count++] = line->places[p];
	}
	line->count = live_count;
}

/** The candidate's position in the table, or the table's count. */
static uint32_t find(const struct dp_core *core, const struct dp_tail *tail)
{
	const struct dp_waiting_line *line = &core->clients.line;
	uint32_t p = 0;

	while (p < line->count && (line->places[p].candidate != tail->campaign.candidate ||
				   !is_waiting(core, &line->places[p], tail->group)))
		p++;
	return p;
}

qr_ns dp_waiting_line_delay_ns(const struct dp_core *core, const struct dp_tail *tail)
{
	const struct dp_waiting_place *places = core->clients.line.places;
	qr_ns delay_ns = 0;

	for (uint32_t p = find(core, tail); p > 0; p--) {
		if (is_waiting(core, &places[p - 1], tail->group))
			delay_ns += places[p - 1].turn_ns;
	}
	return delay_ns;
}

void dp_waiting_line_stay(struct dp_core *core, const struct dp_tail *tail)
{
	struct dp_waiting_line *line = &core->clients.line;
	qr_ns lease_ns = tail->campaign.lease_ms * QR_MS;
	uint32_t p = find(core, tail);

	QR_ASSERT(tail->campaign.op == WIRE_CAMPAIGN_RUN);
	if (p == line->count) {
		compact(core);
		if (line->count == DP_PLACES_MAX)
			return; /* Its turn comes after all the others. */
		p = line->count++;
	}
	line->places[p] = (struct dp_waiting_place){
		.group = tail->group->config.group,
		.candidate = tail->campaign.candidate,
		.to = tail->to,
		.turn_ns = qr_earlier(lease_ns / 4, TURN_MAX_NS),
		.until_ns = core->now_ns + qr_earlier(lease_ns, SILENCE_MAX_NS)};
}

void dp_waiting_line_leave(struct dp_core *core, const struct dp_tail *tail)
{
	uint32_t p = find(core, tail);

	if (p < core->clients.line.count)
		core->clients.line.places[p].until_ns = 0;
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
