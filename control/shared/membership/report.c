/*
 * What is said of a change of members: the configurations, what they survive, the steps, and what
 * is wrong with it. Every problem names the cause and the next step.
 */
#include "control/shared/membership/report.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/rules.h"

#include <stdlib.h>
#include <string.h>

/* ---- configurations and quorums ---- */

char *ctl_member_report_configuration(const struct qr_configuration *configuration)
{
	bool joint = qr_configuration_is_joint(configuration);

	return ctl_heap_print("voters %s%s%s%s, learners %s",
			      ctl_units_nodes(configuration->voters).text, joint ? " and " : "",
			      joint ? ctl_units_nodes(configuration->voters_outgoing).text : "",
			      joint ? " (joint)" : "",
			      ctl_units_nodes(configuration->learners).text);
}

char *ctl_member_report_say(qr_nodes nodes, const char *format, ...)
{
	bool one = qr_nodes_count(nodes) == 1;
	va_list arguments;
	char *text;
	char *to;

	va_start(arguments, format);
	to = text = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	for (const char *at = text; *at != '\0';) {
		const char *bar = at + strcspn(at, "|]");
		const char *end = bar + strcspn(bar, "]");
		size_t size = one ? (size_t)(bar - at - 1) : (size_t)(end - bar - 1);

		if (*at != '[' || *bar != '|') {
			*to++ = *at++;
			continue;
		}
		memmove(to, one ? at + 1 : bar + 1, size);
		to += size;
		at = end + 1;
	}
	*to = '\0';
	return text;
}

/* Which failures end it; it is there. */
static char *limits_text(const struct ctl_member_majority *majority)
{
	const struct ctl_nodes_text up = ctl_units_nodes(majority->up);

	if (majority->spare > 0) {
		return ctl_heap_print("survives %d %s; stops when any %d of %s fail",
				      majority->spare,
				      majority->spare == 1 ? "failure" : "failures",
				      majority->spare + 1, up.text);
	}
	return ctl_member_report_say(majority->up, "stops when [node|any of] %s fails", up.text);
}

static char *majority_text(const struct ctl_member_majority *majority)
{
	qr_nodes away = majority->voters & ~majority->up;
	char *limits = majority->spare < 0 ? ctl_heap_print(": there is none, since too few answer")
					   : limits_text(majority);
	char *answering = ctl_member_report_say(
		away, " (%s [does|do] not answer, and [counts|count] as failed)",
		ctl_units_nodes(away).text);
	char *text = ctl_member_report_say(majority->voters, "%u of [node|nodes] %s%s%s%s",
					   majority->needed, ctl_units_nodes(majority->voters).text,
					   away != 0 ? answering : "",
					   majority->spare < 0 ? "" : "; ", limits);

	if (majority->commit < majority->needed) {
		ctl_heap_add(&text, " (that is for elections; a running leader needs %u)",
			     majority->commit);
	}
	free(answering);
	free(limits);
	return text;
}

char *ctl_member_report_quorum(const struct qr_configuration *configuration, qr_nodes up)
{
	struct ctl_member_majority majorities[2];
	unsigned count = ctl_member_plan_majorities(configuration, up, majorities);
	char *first = majority_text(&majorities[0]);
	char *second;
	char *both;

	if (count == 1)
		return first;
	second = majority_text(&majorities[1]);
	both = ctl_heap_print("%s; and %s", first, second);
	free(first);
	free(second);
	return both;
}

char *ctl_member_report_survival(const struct qr_configuration *before,
				 const struct qr_configuration *after)
{
	json_t *rules[2];
	char *texts[2];
	char *text;

	if (before->rules.commit_quorum == 0 ||
	    qr_nodes_count(before->voters) == qr_nodes_count(after->voters))
		return NULL;
	for (unsigned i = 0; i < 2; i++) {
		rules[i] = ctl_rules_json(i == 0 ? before : after, true);
		texts[i] = ctl_rules_text(rules[i]);
	}
	text = ctl_heap_print("this changes what the log survives. It uses %s. It would use %s. "
			      "'quorate log alter --commit-quorum' sets another quorum",
			      texts[0], texts[1]);
	for (unsigned i = 0; i < 2; i++) {
		json_decref(rules[i]);
		free(texts[i]);
	}
	return text;
}

char *ctl_member_report_irreplaceable(const struct ctl_member_view *view)
{
	const struct qr_configuration *members = &view->members.configuration;
	qr_nodes away = (members->voters | members->voters_outgoing) & ~view->up;

	return ctl_member_report_say(
		away,
		"node %u still commits, but too few voters answer to elect another "
		"leader: start [node|nodes] %s first",
		view->source, ctl_units_nodes(away).text);
}

/* ---- steps ---- */

char *ctl_member_report_step(const struct ctl_member_step *step, const struct qr_configuration *now,
			     qr_ns kept_up)
{
	struct ctl_nodes_text nodes = ctl_units_nodes(step->nodes);

	if (step->action == CTL_MEMBER_FILL) {
		return ctl_member_report_say(step->nodes,
					     "[node|nodes] %s [is|are] filled, until [it has|they "
					     "have] kept up for %s",
					     nodes.text, ctl_units_duration(kept_up).text);
	}
	if (qr_configuration_is_joint(&step->next)) {
		return ctl_heap_print("voters %s become %s, over a joint configuration that needs "
				      "a %s of each%s",
				      ctl_units_nodes(now->voters).text,
				      ctl_units_nodes(step->target.voters).text,
				      now->rules.commit_quorum != 0 ? "quorum" : "majority",
				      step->early ? ": the new node was a member before, and votes "
						    "once all voters have answered it"
						  : "");
	}
	if ((now->learners & ~step->target.learners) != 0) {
		return ctl_member_report_say(
			step->nodes, "[node|nodes] %s, [a learner, goes|learners, go]", nodes.text);
	}
	return ctl_member_report_say(
		step->nodes, "[node|nodes] %s [joins as a learner|join as learners]", nodes.text);
}

/* ---- problems ---- */

/* What nodes are that they should not be; NULL: the problem is another one. */
static char *standing_text(enum ctl_member_problem problem, qr_nodes nodes, const char *log)
{
	const struct ctl_nodes_text text = ctl_units_nodes(nodes);

	if (problem == CTL_MEMBER_IS_VOTER || problem == CTL_MEMBER_IS_LEARNER) {
		const char *what = problem == CTL_MEMBER_IS_VOTER ? "voter" : "learner";

		return ctl_member_report_say(nodes,
					     "[node|nodes] %s [is already a|are already] %s[|s]: "
					     "'quorate member list %s' shows each node's role",
					     text.text, what, log);
	}
	if (problem == CTL_MEMBER_WOULD_LEARN) {
		return ctl_member_report_say(
			nodes,
			"[node|nodes] %s [is a voter|are voters], and a voter "
			"does not become a learner: 'quorate member remove %s %s' "
			"first, then add [it|them]",
			text.text, log, text.text);
	}
	if (problem == CTL_MEMBER_IS_NO_LEARNER) {
		return ctl_member_report_say(
			nodes,
			"[node|nodes] %s [is not a learner|are not learners]: 'quorate member add "
			"%s %s' adds [it|them], and makes [it a voter once it is|them voters once "
			"they are] filled",
			text.text, log, text.text);
	}
	if (problem == CTL_MEMBER_IS_NO_MEMBER) {
		return ctl_member_report_say(nodes,
					     "[node|nodes] %s [is not a member|are not members]: "
					     "'quorate member list %s' shows the members",
					     text.text, log);
	}
	return NULL;
}

char *ctl_member_report_problem(const struct ctl_change *goal, enum ctl_member_problem problem,
				qr_nodes nodes, const char *log)
{
	const struct ctl_nodes_text text = ctl_units_nodes(nodes);
	const struct ctl_nodes_text comes = ctl_units_nodes(goal->nodes);

	if (problem == CTL_MEMBER_IS_VOTER && goal->verb == CTL_CHANGE_REPLACE) {
		return ctl_heap_print(
			"node %s is a voter already, and node %u is not a member: nothing is left "
			"to do; 'quorate member list %s' shows each node's role",
			text.text, goal->old, log);
	}
	switch (problem) {
	case CTL_MEMBER_OLD_LEARNS:
		return ctl_heap_print("node %s is a learner, which no quorum counts: 'quorate "
				      "member add %s %s', and 'quorate member remove %s %s'",
				      text.text, log, comes.text, log, text.text);
	case CTL_MEMBER_OLD_IS_GONE:
		return ctl_heap_print("node %s is not a member, so it cannot be replaced: 'quorate "
				      "member list %s' shows the members; if it was one, and had "
				      "to leave first, 'quorate member add %s %s' continues",
				      text.text, log, log, comes.text);
	case CTL_MEMBER_BOTH_VOTE:
		return ctl_heap_print("node %s votes already beside node %u, so the log would only "
				      "lose a voter: name a node that does not vote, or, if one "
				      "fewer is wanted, 'quorate member remove %s %u'",
				      text.text, goal->old, log, goal->old);
	case CTL_MEMBER_LAST_VOTER:
		return ctl_heap_print("no voter would be left of %s: add another node first, or "
				      "'quorate member replace'",
				      text.text);
	case CTL_MEMBER_WAS_REMOVED:
		return ctl_member_report_say(nodes,
					     "[node|nodes] %s had joined, and [is no longer a "
					     "member|are no longer members]",
					     text.text);
	case CTL_MEMBER_TOO_MANY_VOTERS:
		return ctl_heap_print("there would be more than %d voters: add it with --learner, "
				      "or remove one first ('quorate member list %s')",
				      QR_VOTERS_MAX, log);
	case CTL_MEMBER_TOO_MANY:
		return ctl_heap_print("there would be more than %d members: remove one first "
				      "('quorate member list %s')",
				      QR_MEMBERS_MAX, log);
	case CTL_MEMBER_FINE:
	case CTL_MEMBER_IS_VOTER:
	case CTL_MEMBER_IS_LEARNER:
	case CTL_MEMBER_WOULD_LEARN:
	case CTL_MEMBER_IS_NO_LEARNER:
	case CTL_MEMBER_IS_NO_MEMBER:
		break;
	}
	return standing_text(problem, nodes, log);
}

char *ctl_member_report_risk(const struct ctl_change *goal, const struct ctl_member_step *step,
			     qr_nodes up)
{
	struct ctl_member_risk risk = ctl_member_plan_risk(goal, step, up);
	qr_nodes away = (step->next.voters | step->next.voters_outgoing) & ~up;
	qr_nodes named = goal->verb == CTL_CHANGE_REPLACE ? qr_nodes_of(goal->old) : goal->nodes;
	char *quorum;
	char *text;

	if (risk.away != 0) {
		return ctl_member_report_say(
			risk.away,
			"no answer from [node|nodes] %s, or the log was not yet started there: "
			"start quorated there ('quorate status' says more), or, to accept the "
			"risk, use --force %s",
			ctl_units_nodes(risk.away).text, ctl_units_nodes(goal->nodes).text);
	}
	if (!risk.no_quorum)
		return NULL;
	quorum = ctl_member_report_quorum(&step->next, up);
	text = ctl_member_report_say(
		away,
		"with the nodes that answer now there would be no quorum: it is %s. Start "
		"[node|nodes] %s first, or, to accept the risk, use --force %s",
		quorum, ctl_units_nodes(away).text, ctl_units_nodes(named).text);
	free(quorum);
	return text;
}

/* ---- why it does not go on ---- */

char *ctl_member_report_commit(const struct ctl_member_view *view)
{
	char *quorum = ctl_member_report_quorum(&view->members.configuration, view->up);
	char *text = ctl_heap_print(
		"its leader, node %u, has accepted the change (entry %llu), which is not yet "
		"committed and in force; the quorum is %s. It is still under way and may still "
		"happen: start the unreachable nodes; 'quorate member list' shows it",
		view->source, (unsigned long long)view->members.index, quorum);

	free(quorum);
	return text;
}

char *ctl_member_report_unknown(const struct ctl_cluster *cluster,
				const struct ctl_member_view *view)
{
	qr_nodes standby = 0;

	CTL_FOR_REPLICAS (replica, cluster, view->group) {
		if (strcmp(ctl_cluster_role(cluster, replica), "standby") == 0)
			standby |= qr_nodes_of(replica->node);
	}
	if (view->present == 0) {
		return ctl_member_report_say(view->hosts,
					     "it is only on [node|nodes] %s, which [does|do] not "
					     "answer: start [it|them]",
					     ctl_units_nodes(view->hosts).text);
	}
	if ((view->hosts & ~view->present) == 0) {
		return ctl_heap_print("its nodes %s answer, and none knows the members: see "
				      "'quorate status'",
				      ctl_units_nodes(view->present).text);
	}
	return ctl_member_report_say(
		view->present,
		standby == view->present
			? "of nodes %s only %s [answers, and it is|answer, and they are] on "
			  "standby: start the others"
			: "of nodes %s only %s [answers|answer], and the members are not known "
			  "there: start the others",
		ctl_units_nodes(view->hosts).text, ctl_units_nodes(view->present).text);
}

/* Which majority of the voters that are known is not there, or that all are. */
static char *missing_majority(const struct ctl_member_view *view)
{
	struct ctl_member_majority majorities[2];
	unsigned count =
		ctl_member_plan_majorities(&view->members.configuration, view->up, majorities);
	const struct ctl_member_majority *one =
		count == 2 && majorities[0].spare >= 0 ? &majorities[1] : &majorities[0];
	qr_nodes away = one->voters & ~one->up;
	char *start = ctl_member_report_say(
		away, "%u %s needed: start [node|nodes] %s; --force does not help without a leader",
		one->needed, one->needed == 1 ? "is" : "are", ctl_units_nodes(away).text);
	char *text;

	if (one->spare >= 0) {
		ctl_heap_set(&start, "and %u %s needed: they can elect one, so try again",
			     one->needed, one->needed == 1 ? "is" : "are");
	}
	text = ctl_member_report_say(
		one->up != 0 ? one->up : 2,
		"of voters %s (as node %u knows them) %s%s [answers|answer], %s",
		ctl_units_nodes(one->voters).text, view->source,
		one->spare < 0 && one->up != 0 ? "only " : "", ctl_units_nodes(one->up).text,
		start);
	free(start);
	return text;
}

char *ctl_member_report_leaderless(const struct ctl_cluster *cluster,
				   const struct ctl_member_view *view, bool taken)
{
	char *who = view->source != 0 ? missing_majority(view)
				      : ctl_member_report_unknown(cluster, view);
	char *text = ctl_heap_print(
		"no leader answers, and only a leader changes anything; %s%s", who,
		taken ? ". An earlier leader has accepted the change: it may still happen" : "");

	free(who);
	return text;
}

/* ---- as JSON ---- */

#define CONFIGURATION(X)                                                                           \
	X(NODES, voters, "", configuration->voters)                                                \
	X(NODES, voters_outgoing, "", configuration->voters_outgoing)                              \
	X(NODES, learners, "", configuration->learners)
const struct ctl_resource ctl_member_configuration = CTL_RESOURCE(
	"Configuration", CONFIGURATION,
	.about = "The members of a group. voters_outgoing is empty except while voters change");

#define QUORUM(X)                                                                                  \
	X(NODES, voters, "", majority->voters)                                                     \
	X(NODES, answering, "", majority->up)                                                      \
	X(WHOLE, needed, "For an election: a majority, unless the log has a commit quorum",        \
	  majority->needed)                                                                        \
	X(WHOLE, commit_quorum, "Enough for a leader that runs", majority->commit,                 \
	  .optional = true)                                                                        \
	X(SIGNED, survives, "How many more voters may fail; below 0: no leader can be elected",    \
	  majority->spare)
static const struct ctl_resource quorum =
	CTL_RESOURCE("Quorum", QUORUM, .about = "One quorum that is needed");

#define QUORUMS(X) X(LIST, quorums, "", quorums, .of = &quorum)
const struct ctl_resource ctl_member_state =
	CTL_RESOURCE("State", QUORUMS,
		     .about = "A configuration and its quorums: one, or two while voters change",
		     .base = &ctl_member_configuration);

json_t *ctl_member_report_configuration_json(const struct qr_configuration *configuration)
{
	return CTL_OBJECT(CONFIGURATION);
}

static json_t *quorum_json(const struct ctl_member_majority *majority)
{
	return CTL_OBJECT(QUORUM);
}

json_t *ctl_member_report_state_json(const struct qr_configuration *configuration, qr_nodes up)
{
	struct ctl_member_majority majorities[2];
	unsigned count = ctl_member_plan_majorities(configuration, up, majorities);
	json_t *object = ctl_member_report_configuration_json(configuration);
	json_t *quorums = json_array();

	for (unsigned i = 0; i < count; i++)
		ctl_json_append(quorums, quorum_json(&majorities[i]));
	QUORUMS(CTL_SET);
	return object;
}
