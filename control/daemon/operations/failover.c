/*
 * Replaces a controller that has died while its node still leads the control log. The other daemons
 * ask that node to transfer the leadership to a node that has a daemon.
 *
 * There are two signs of a dead controller. The first is a port that refuses connections after it
 * has accepted one, which shows within seconds. A port that has always refused proves nothing: it
 * may be behind a firewall, or open only to its own machine. The second sign is that nobody
 * begins a new operation, that no operation has reported progress for a long time, that the
 * autopilot ignores a failed node for as long, or that the archive gets no points. That sign also
 * finds a controller that hangs, is behind a firewall, or was never started.
 *
 * Either sign can be wrong. A needless failover costs little, because the new controller continues.
 * But the leadership must not circulate for ever, so each daemon backs off exponentially.
 */
#include "control/daemon/operations/operations.h"
#include "control/shared/base/labels.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define ANSWER_MS 300
#define MISSED_MAX 3			/* looks, a second from one to the next */
#define PROBE_INTERVAL (10 * QR_SECOND) /* while there is nothing to carry out */
#define SILENCE_MAX (3 * CTL_OPERATION_HEARTBEAT)
#define FIRST_REPORT_MAX                                                                           \
	(10 * QR_SECOND)     /* a controller reports a new operation in its next round */
#define GAP (10 * QR_SECOND) /* between two looks */
#define REQUEST_TIMEOUT (QR_SECOND / 2)
#define PAUSE_MIN (20 * QR_SECOND)
#define PAUSE_MAX (3600 * QR_SECOND)

enum port_state { PORT_OPEN, PORT_CLOSED, PORT_UNKNOWN };

/* Try to connect to the node's daemon. */
static enum port_state probe(const struct ctl_daemon *daemon, qr_node number)
{
	struct ctl_address peer = ctl_daemon_address_of(daemon, number);
	union qr_socket_address address;
	socklen_t address_bytes;
	struct pollfd wait = {.events = POLLOUT};
	socklen_t size = sizeof(int);
	int error = 0;

	if (peer.port == 0)
		return PORT_UNKNOWN;
	address_bytes = qr_address_to_socket(peer.ip, peer.port, qr_ip_family(peer.ip), &address);
	wait.fd = socket(qr_ip_family(peer.ip), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (wait.fd < 0)
		return PORT_UNKNOWN; /* our trouble, not its */
	if (connect(wait.fd, &address.any, address_bytes) != 0)
		error = errno;
	if (error == EINPROGRESS && poll(&wait, 1, ANSWER_MS) == 1)
		(void)getsockopt(wait.fd, SOL_SOCKET, SO_ERROR, &error, &size);
	(void)close(wait.fd);
	if (error == 0)
		return PORT_OPEN;
	return error == ECONNREFUSED ? PORT_CLOSED : PORT_UNKNOWN;
}

/* Whether the controller's port refuses, again and again, though a daemon was there. */
static bool is_gone(const struct ctl_round *round, struct ctl_failover *failover,
		    qr_node controller)
{
	enum port_state port = probe(round->daemon, controller);

	failover->probed_at = round->now;
	if (port == PORT_OPEN)
		failover->reached |= qr_nodes_of(controller);
	if (port == PORT_CLOSED && qr_nodes_has(failover->reached, controller)) {
		failover->missed++;
	} else {
		failover->missed = 0;
	}
	return failover->missed >= MISSED_MAX;
}

/* Any voter may lead next, and its daemon may be dead by then. So try those that never answered. */
static void reach_voters(const struct ctl_round *round, struct ctl_failover *failover,
			 const struct ctl_member_view *view)
{
	qr_nodes left = view->members.configuration.voters & view->up & ~failover->reached &
			~qr_nodes_of(view->leader->node) & ~qr_nodes_of(round->daemon->node);

	failover->voters_probed_at = round->now;
	while (left != 0) {
		qr_node node = qr_nodes_take(&left);

		if (probe(round->daemon, node) == PORT_OPEN)
			failover->reached |= qr_nodes_of(node);
	}
}

/* True if a member has failed, and the autopilot says that it has nothing to do, or nothing. */
static bool ignores_failure(const struct ctl_picture *picture, const struct ctl_state *state)
{
	const struct ctl_autopilot *autopilot = ctl_state_autopilot(state);
	qr_nodes members = 0;

	if (autopilot == NULL || !autopilot->on ||
	    (autopilot->text[0] != '\0' &&
	     strncmp(autopilot->text, CTL_LABEL_IDLE, strlen(CTL_LABEL_IDLE)) != 0))
		return false;
	for (uint32_t i = 0; i < picture->members.count; i++) {
		const struct ctl_member_view *view = &picture->members.views[i];

		members |= view->members.configuration.voters & ~view->up;
	}
	for (members &= ~ctl_state_draining(state); members != 0;) {
		if (!ctl_autopilot_serves(picture->cluster, qr_nodes_take(&members)))
			return true;
	}
	return false;
}

/* True if the controller has work, and no daemon has reported progress for a long time. */
static bool is_silent(const struct ctl_round *round, struct ctl_failover *failover)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	uint64_t stepped = 0;
	qr_ns patience = SILENCE_MAX;
	bool runs = ignores_failure(round->picture, state);

	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);

		runs |= operation->state == CTL_OPERATION_RUNNING;
		if (operation->state == CTL_OPERATION_RUNNING && operation->stepped == 0)
			patience = FIRST_REPORT_MAX;
		if (operation->stepped > stepped)
			stepped = operation->stepped;
	}
	ctl_ledger_unlock(round->daemon->ledger);
	/* after a gap the state may be as old as that: this daemon was held up, or the controller
	 */
	if (!runs || stepped != failover->stepped || patience != failover->patience ||
	    round->now - failover->looked >= GAP)
		failover->stepped_at = round->now;
	failover->patience = patience;
	failover->stepped = stepped;
	failover->looked = round->now;
	return round->now - failover->stepped_at >= patience;
}

/*
 * The first one that has a daemon, so that all ask for the same one; 0: none.
 * @param silent  ports tell nothing then: only this one is known to work.
 */
static qr_node first_with_daemon(const struct ctl_round *round, qr_nodes left, bool silent)
{
	while (left != 0) {
		qr_node node = qr_nodes_take(&left);

		if (node == round->daemon->node ||
		    (!silent && probe(round->daemon, node) == PORT_OPEN))
			return node;
	}
	return 0;
}

/* A voter. One that is drained would hand the control log on at once, perhaps to where it was: only
 * if there is no other. */
static qr_node successor(const struct ctl_round *round, const struct ctl_member_view *view,
			 bool silent)
{
	qr_nodes draining = ctl_ledger_draining(round->daemon->ledger);
	qr_nodes able =
		view->members.configuration.voters & view->up & ~qr_nodes_of(view->leader->node);
	bool only_this = silent && !qr_nodes_has(draining, round->daemon->node);
	qr_node node = first_with_daemon(round, able & ~draining, only_this);

	return node != 0 ? node : first_with_daemon(round, able & draining, silent);
}

static void request_transfer(const struct ctl_round *round, struct ctl_failover *failover,
			     const struct ctl_member_view *view, qr_node to)
{
	const struct wire_members members = {.op = WIRE_MEMBERS_TRANSFER, .to = to};
	qr_node from;

	QR_ASSERT(to != view->leader->node);
	ctl_complain("node %u leads the control log, and its control daemon does nothing: node %u "
		     "will lead it; check that quorate-controld runs beside node %u",
		     view->leader->node, to, view->leader->node);
	if (failover->pause == 0 || round->now - failover->next >= PAUSE_MAX) {
		failover->pause = PAUSE_MIN;
	} else if (failover->pause < PAUSE_MAX / 2) {
		failover->pause *= 2;
	}
	QR_ASSERT(failover->pause <= PAUSE_MAX);
	failover->next = round->now + failover->pause;
	/* refused, or lost: it is asked for again */
	(void)!ctl_member_view_request(round->picture->cluster, view, &members, REQUEST_TIMEOUT,
				       &from);
}

void ctl_failover_advance(const struct ctl_round *round, struct ctl_failover *failover, bool wanted)
{
	const struct ctl_member_view *view = ctl_member_views_find(&round->picture->members, 0);
	bool silent = is_silent(round, failover) || round->daemon->lacks_points;
	bool gone;
	qr_node to;

	if (view == NULL || !ctl_member_view_is_led(view)) {
		failover->missed = 0;
		return;
	}
	if (round->now - failover->voters_probed_at >= PROBE_INTERVAL)
		reach_voters(round, failover, view);
	if (!wanted && round->now - failover->probed_at < PROBE_INTERVAL)
		return;
	gone = is_gone(round, failover, view->leader->node);
	if (!wanted || !(gone || silent) || round->now < failover->next)
		return;
	to = successor(round, view, !gone);
	if (to != 0)
		request_transfer(round, failover, view, to);
}
