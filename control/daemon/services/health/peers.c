/*
 * Which daemons are live. A failed probe of another daemon is only a hint: it leads to a doubt in
 * the log, which that daemon ends with any report. If it does not, the others declare it down and
 * share its work. A wrong declaration changes no health, and the daemon's next report undoes it.
 *
 * Hints can be wrong for good, as behind a firewall. So the pause between doubts about one daemon
 * doubles, until its probes end differently.
 */
#include "control/daemon/services/health/internal.h"

#define PROBE_EVERY (1000 * QR_MS)
#define PAUSE_MIN (4000 * QR_MS)
#define PAUSE_MAX (64000 * QR_MS)

static qr_nodes others_of(const struct ctl_warden *warden, qr_nodes nodes)
{
	return nodes & ~qr_nodes_of(warden->node);
}

void ctl_peers_follow(struct ctl_warden *warden, const struct ctl_registry_daemons *daemons)
{
	const struct ctl_registry_daemons *before = &warden->daemons;

	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		struct ctl_peer *peer = &warden->peers[node];
		bool has_reported = daemons->reports[node] != before->reports[node];

		if (has_reported || qr_nodes_has(daemons->live | before->live, node))
			peer->last_live = warden->at.now;
		if (has_reported || qr_nodes_has(daemons->doubted, node))
			peer->is_suspect = false;
		if (qr_nodes_has(daemons->doubted, node) && daemons->doubts[node] != peer->doubt) {
			peer->doubt = daemons->doubts[node];
			peer->doubt_seen = warden->at.now;
		}
	}
}

qr_nodes ctl_peers_to_doubt(const struct ctl_warden *warden)
{
	qr_nodes left = others_of(warden, warden->daemons.live & ~warden->daemons.doubted);
	qr_nodes nodes = 0;

	while (left != 0) {
		qr_node node = qr_nodes_take(&left);
		const struct ctl_peer *peer = &warden->peers[node];

		if (peer->is_suspect && warden->at.now >= peer->doubted + peer->doubt_pause)
			nodes |= qr_nodes_of(node);
	}
	return nodes;
}

qr_nodes ctl_peers_to_down(const struct ctl_warden *warden)
{
	qr_nodes left = others_of(warden, warden->daemons.doubted);
	qr_nodes nodes = 0;

	while (left != 0) {
		qr_node node = qr_nodes_take(&left);
		qr_ns since = qr_later(warden->peers[node].doubt_seen, warden->resumed);

		if (warden->at.now >= since + CTL_WARDEN_ANSWER)
			nodes |= qr_nodes_of(node);
	}
	return nodes;
}

void ctl_peers_doubted(struct ctl_warden *warden, qr_node node)
{
	struct ctl_peer *peer = &warden->peers[node];

	peer->doubted = warden->at.now;
	if (peer->doubt_pause < PAUSE_MAX)
		peer->doubt_pause = qr_later(2 * peer->doubt_pause, PAUSE_MIN);
	warden->figures.doubts++;
}

bool ctl_peers_probe(struct ctl_warden *warden, qr_ns now, struct ctl_probe *ret_probe)
{
	qr_nodes left = warden->tracks.count > 0 ? others_of(warden, warden->daemons.live) : 0;

	while (left != 0) {
		qr_node node = qr_nodes_take(&left);
		struct ctl_peer *peer = &warden->peers[node];

		if (peer->is_probing || now < peer->probe_at)
			continue;
		peer->is_probing = true;
		peer->probe_at = now + PROBE_EVERY;
		*ret_probe =
			(struct ctl_probe){.peer = node, .started = now, .timeout = PROBE_EVERY};
		return true;
	}
	return false;
}

void ctl_peers_probed(struct ctl_warden *warden, qr_node node, enum ctl_probe_outcome outcome)
{
	struct ctl_peer *peer = &warden->peers[node];

	peer->is_probing = false;
	if (outcome == CTL_PROBE_VOID)
		return;
	if (outcome != peer->hint && peer->doubt_pause > PAUSE_MIN)
		peer->doubt_pause = PAUSE_MIN;
	peer->hint = outcome;
	peer->is_suspect = outcome != CTL_PROBE_PASSED;
}
