/*
 * Who carries out operations when the controller has died and its node has not: quorated goes on
 * leading the control log, and nobody stands beside it. The other daemons ask the node to hand the
 * control log over to one that has a daemon.
 *
 * Two things tell them. A port that refuses, where a daemon has let this one in before: it is gone,
 * which is known within seconds. A port that has always refused says nothing: a firewall may do
 * that, or the daemon listens for its own machine only. And operations that nobody has told of for
 * long: that also finds one that hangs, or that died behind a firewall.
 *
 * Either can be wrong, and a controller that is replaced without need costs little: another one
 * goes on. But the control log must not go round for ever, so each daemon asks more and more
 * seldom.
 */
#include "control/operations/operations.h"

#include "consensus/base/address.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#define SECOND 1000000000ull
#define ANSWER_MS 300
#define MISSED_MAX 3		  /* looks, a second from one to the next */
#define KNOCK_AGAIN (10 * SECOND) /* while there is nothing to carry out */
#define SILENCE_MAX (3 * CTL_SIGN_OF_LIFE)
#define GAP (10 * SECOND) /* between two looks */
#define REQUEST_TIMEOUT (SECOND / 2)
#define PAUSE_MIN (20 * SECOND)
#define PAUSE_MAX (3600 * SECOND)

enum door { DOOR_OPEN, DOOR_SHUT, DOOR_UNKNOWN };

/* Where the node's daemon listens: it may have joined or moved. Port 0: not known. */
static struct ctl_address door_of(const struct ctl_daemon *daemon, qr_node number)
{
	const struct dp_node_config *section = dp_config_node(daemon->config, number);
	const struct ctl_state_node *node =
		ctl_state_find_node(ctl_ledger_lock(daemon->ledger), number);
	struct ctl_address door = {0};

	if (node != NULL) {
		door = node->control;
	} else if (section != NULL) {
		door = (struct ctl_address){section->control_ip, section->control_port};
	}
	ctl_ledger_unlock(daemon->ledger);
	return door;
}

/* What is to be had where the node's daemon listens. */
static enum door knock(const struct ctl_daemon *daemon, qr_node number)
{
	struct ctl_address door = door_of(daemon, number);
	union qr_socket_address address;
	socklen_t address_bytes;
	struct pollfd wait = {.events = POLLOUT};
	socklen_t size = sizeof(int);
	int error = 0;

	if (door.port == 0)
		return DOOR_UNKNOWN;
	address_bytes = qr_address_to_socket(door.ip, door.port, qr_ip_family(door.ip), &address);
	wait.fd = socket(qr_ip_family(door.ip), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (wait.fd < 0)
		return DOOR_UNKNOWN; /* our trouble, not its */
	if (connect(wait.fd, &address.any, address_bytes) != 0)
		error = errno;
	if (error == EINPROGRESS && poll(&wait, 1, ANSWER_MS) == 1)
		(void)getsockopt(wait.fd, SOL_SOCKET, SO_ERROR, &error, &size);
	(void)close(wait.fd);
	if (error == 0)
		return DOOR_OPEN;
	return error == ECONNREFUSED ? DOOR_SHUT : DOOR_UNKNOWN;
}

/* Whether the controller's port refuses, again and again, though a daemon was there. */
static bool is_gone(const struct ctl_round *round, struct ctl_succession *succession,
		    qr_node controller)
{
	enum door door = knock(round->daemon, controller);

	succession->knocked = round->now;
	if (door == DOOR_OPEN)
		succession->reached |= qr_nodes_of(controller);
	if (door == DOOR_SHUT && qr_nodes_has(succession->reached, controller)) {
		succession->missed++;
	} else {
		succession->missed = 0;
	}
	return succession->missed >= MISSED_MAX;
}

/* Whether operations run, and nobody has told of any for long. */
static bool is_silent(const struct ctl_round *round, struct ctl_succession *succession)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	uint64_t stepped = 0;
	bool runs = false;

	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);

		runs |= operation->state == CTL_OPERATION_RUNNING;
		if (operation->stepped > stepped)
			stepped = operation->stepped;
	}
	ctl_ledger_unlock(round->daemon->ledger);
	/* after a gap the state may be as old as that: this daemon was held up, or the controller
	 */
	if (!runs || stepped != succession->stepped || round->now - succession->looked >= GAP)
		succession->stepped_at = round->now;
	succession->stepped = stepped;
	succession->looked = round->now;
	return round->now - succession->stepped_at >= SILENCE_MAX;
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
		    (!silent && knock(round->daemon, node) == DOOR_OPEN))
			return node;
	}
	return 0;
}

/* A voter. One that is drained would hand the control log on at once, perhaps to where it was: only
 * if there is no other. */
static qr_node successor(const struct ctl_round *round, const struct ctl_member_view *view,
			 bool silent)
{
	qr_nodes draining = ctl_state_draining(ctl_ledger_lock(round->daemon->ledger));
	qr_nodes able =
		view->members.configuration.voters & view->up & ~qr_nodes_of(view->leader->node);
	bool only_this = silent && !qr_nodes_has(draining, round->daemon->node);
	qr_node node;

	ctl_ledger_unlock(round->daemon->ledger);
	node = first_with_daemon(round, able & ~draining, only_this);
	return node != 0 ? node : first_with_daemon(round, able & draining, silent);
}

static void ask(const struct ctl_round *round, struct ctl_succession *succession,
		const struct ctl_member_view *view, qr_node to)
{
	const struct wire_members members = {.op = WIRE_MEMBERS_TRANSFER, .to = to};
	qr_node from;

	ctl_complain("node %u leads the control log, and its control daemon does nothing: node %u "
		     "will lead it; check that quorate-controld runs beside node %u",
		     view->leader->node, to, view->leader->node);
	if (succession->pause == 0 || round->now - succession->next >= PAUSE_MAX) {
		succession->pause = PAUSE_MIN;
	} else if (succession->pause < PAUSE_MAX / 2) {
		succession->pause *= 2;
	}
	succession->next = round->now + succession->pause;
	/* refused, or lost: it is asked for again */
	(void)!ctl_member_view_request(round->picture->cluster, view, &members, REQUEST_TIMEOUT,
				       &from);
}

void ctl_succession_advance(const struct ctl_round *round, struct ctl_succession *succession,
			    bool wanted)
{
	const struct ctl_member_view *view = ctl_member_views_find(&round->picture->members, 0);
	bool silent = is_silent(round, succession);
	bool gone;
	qr_node to;

	if (view == NULL || !ctl_member_view_is_led(view)) {
		succession->missed = 0;
		return;
	}
	if (!wanted && round->now - succession->knocked < KNOCK_AGAIN)
		return;
	gone = is_gone(round, succession, view->leader->node);
	if (!wanted || !(gone || silent) || round->now < succession->next)
		return;
	to = successor(round, view, !gone);
	if (to != 0)
		ask(round, succession, view, to);
}
