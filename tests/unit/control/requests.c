#include "tests/unit/control/requests.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint32_t control_choose(struct control_choices *choices, uint32_t bound)
{
	if (choices->prng != NULL)
		return (uint32_t)qr_prng_below(choices->prng, bound);
	return qr_read_u8(choices->bytes) % bound;
}

/* A group that a log has, mostly. */
static uint64_t draw_group(struct control_choices *choices, const struct ctl_state *state)
{
	uint32_t logs = ctl_state_log_count(state);

	if (logs == 0 || control_choose(choices, 8) == 0)
		return CTL_STATE_GROUP_FIRST + control_choose(choices, 64);
	return ctl_state_log(state, control_choose(choices, logs))->partitions[0].group;
}

/* An operation that there is, mostly, and mostly one of the newest. */
static uint64_t draw_operation(struct control_choices *choices, const struct ctl_state *state)
{
	uint32_t known = ctl_state_operation_count(state);

	if (known == 0 || control_choose(choices, 16) == 0)
		return control_choose(choices, 255);
	return ctl_state_operation(state, control_choose(choices, known < 8 ? known : 8))->id;
}

struct control_request control_request_draw(struct control_choices *choices,
					    const struct ctl_state *state)
{
	static const uint8_t often[] = {
		CONTROL_LOG_CREATE,	CONTROL_LOG_CREATE,	CONTROL_MEMBER_CHANGE,
		CONTROL_OPERATION_STEP, CONTROL_OPERATION_STEP, CONTROL_OPERATION_END,
		CONTROL_OPERATION_END,
	};
	uint32_t type = control_choose(choices, CONTROL_REQUEST_TYPES + sizeof(often));
	struct control_request request = {
		.type = type < CONTROL_REQUEST_TYPES
				? (enum control_request_type)type
				: (enum control_request_type)often[type - CONTROL_REQUEST_TYPES],
		.node = (qr_node)(1 + control_choose(choices, 5)),
		.partitions = 1 + control_choose(choices, 4),
		.amount = control_choose(choices, 100),
		.wrong = control_choose(choices, 16) == 0,
		.turned = control_choose(choices, 2) == 0,
	};

	(void)snprintf(request.name, sizeof(request.name), "log-%c",
		       (char)('a' + control_choose(choices, 8)));
	request.subject = request.type == CONTROL_GROUP_HOST ? draw_group(choices, state)
							     : draw_operation(choices, state);
	return request;
}

/* ---- as text ---- */

static char *placement_text(const struct control_request *request)
{
	char *text = ctl_heap_print("[%u,%u]", request->node, request->node + 1);

	for (uint32_t i = 1; i < request->partitions; i++) {
		char *longer = ctl_heap_print("%s,[%u]", text, request->node);

		free(text);
		text = longer;
	}
	return text;
}

static char *log_arguments(const struct control_request *request)
{
	unsigned long long amount = request->amount;
	char *placement;
	char *text;

	if (request->type == CONTROL_LOG_DELETE)
		return ctl_heap_print("\"name\":\"%s\"", request->name);
	if (request->type == CONTROL_LOG_ALTER) {
		return ctl_heap_print("\"name\":\"%s\",\"retention_bytes\":%llu", request->name,
				      amount);
	}
	placement = placement_text(request);
	text = ctl_heap_print(request->turned ? "\"placement\":[%s],\"retention_bytes\":%llu,"
						"\"group\":%llu,\"name\":\"%s\""
					      : "\"placement\":[%s],\"retention_bytes\":%llu,"
						"\"durability\":\"quorum\",\"group\":%llu,"
						"\"name\":\"%s\"",
			      placement, amount,
			      CTL_STATE_GROUP_FIRST + (unsigned long long)request->subject,
			      request->name);
	free(placement);
	return text;
}

static char *operation_arguments(const struct control_request *request)
{
	static const char *const results[] = {"done", "failed", "cancelled", "partial"};
	unsigned long long operation = request->subject;
	unsigned long long amount = request->amount;

	if (request->type == CONTROL_OPERATION_CANCEL)
		return ctl_heap_print("\"operation\":%llu", operation);
	if (request->type == CONTROL_OPERATION_END) {
		return ctl_heap_print("\"operation\":%llu,\"result\":\"%s\",\"text\":\"ended\"",
				      operation, results[amount % 4]);
	}
	return ctl_heap_print("\"operation\":%llu,\"done\":%llu,\"total\":100,"
			      "\"notes\":{\"%llu\":%u}",
			      operation, amount, CTL_STATE_GROUP_FIRST + amount, request->node);
}

static char *arguments_text(const struct control_request *request)
{
	switch (request->type) {
	case CONTROL_LOG_CREATE:
	case CONTROL_LOG_ADOPT:
	case CONTROL_LOG_ALTER:
	case CONTROL_LOG_DELETE:
		return log_arguments(request);
	case CONTROL_GROUP_HOST:
		return ctl_heap_print("\"group\":%llu,\"nodes\":[%u,9]",
				      (unsigned long long)request->subject, request->node);
	case CONTROL_NODE_DRAIN:
	case CONTROL_NODE_RESUME:
		return ctl_heap_print("\"node\":%u", request->node);
	case CONTROL_MEMBER_CHANGE:
		return ctl_heap_print("\"log\":\"%s\",\"verb\":\"add\",\"nodes\":[%u]",
				      request->name, request->node);
	case CONTROL_OPERATION_STEP:
	case CONTROL_OPERATION_END:
	case CONTROL_OPERATION_CANCEL:
		return operation_arguments(request);
	case CONTROL_BALANCE:
		return ctl_heap_print("\"on\":%s", request->amount % 2 == 0 ? "true" : "false");
	case CONTROL_REQUEST_TYPES:
		break;
	}
	return ctl_heap_print("%s", "");
}

char *control_request_text(const struct control_request *request, const char *by, uint64_t at_ms)
{
	static const char *const types[] = {
		"log.create",	 "log.alter",	     "log.delete",    "group.host",
		"node.drain",	 "node.resume",	     "member.change", "operation.step",
		"operation.end", "operation.cancel", "balance",	      "log.adopt",
	};
	unsigned long long at = at_ms;
	char *arguments = arguments_text(request);
	const char *strange = request->wrong ? ",\"colour\":\"red\"" : "";
	char *text;

	QR_ASSERT(request->type < CONTROL_REQUEST_TYPES);
	if (request->turned) {
		text = ctl_heap_print("{\"args\":{%s%s},\"at_ms\":%llu,\"by\":\"%s\",\"id\":\"%s\","
				      "\"type\":\"%s\",\"v\":1}",
				      arguments, strange, at, by, request->id,
				      types[request->type]);
	} else {
		text = ctl_heap_print("{\"v\":1,\"type\":\"%s\",\"id\":\"%s\",\"by\":\"%s\","
				      "\"at_ms\":%llu,\"args\":{%s%s}}",
				      types[request->type], request->id, by, at, arguments,
				      strange);
	}
	free(arguments);
	return text;
}

/* ---- identity ---- */

#define BOUND "'redirect':'r','challenge':'#'"

/* In the arguments ' is ", # and ! begin hashes, and each of $ & ^ ~ is a word that is drawn. */
static const char *const identity_records[][2] = {
	{"user.create", "'name':'$','roles':['&'],'password':'!$'"},
	{"user.create", "'name':'$'"},
	{"user.alter", "'name':'$','roles':['&','&']"},
	{"user.alter", "'name':'$','roles':null,'uid':7"},
	{"user.alter", "'name':'$','uid':null"},
	{"user.alter", "'name':'$','password':'!$'"},
	{"user.delete", "'name':'$'"},
	{"client.create", "'name':'$','roles':['&'],'secret':'#$'"},
	{"client.alter", "'name':'$','roles':['&'],'secret':'#$','public':false"},
	{"client.alter", "'name':'$','roles':[],'secret':null,'public':true"},
	{"client.delete", "'name':'$'"},
	{"role.create", "'name':'&','grants':[{'resource':'logs','pattern':'^','verbs':['~']}]"},
	{"role.alter", "'name':'&','grants':[{'resource':'logs','pattern':'^','verbs':['~','~']},"
		       "{'resource':'logs','pattern':'^','verbs':['~']}]"},
	{"role.alter", "'name':'&','grants':[{'resource':'nodes','verbs':['~']}]"},
	{"role.alter", "'name':'&','grants':[{'resource':'audit','verbs':['~']}]"},
	{"role.delete", "'name':'&'"},
	{"issuer.create", "'name':'idp-$','url':'https://$','audience':'q',"
			  "'mappings':[{'value':'$','role':'&'}]"},
	{"issuer.alter", "'name':'idp-$','mappings':[{'value':'$','role':'&'}]"},
	{"issuer.delete", "'name':'idp-$'"},
	{"key.create", "'name':'$$$','public':{'kty':'EC'},'sealed':'$'"},
	{"key.create", "'name':'$','public':{'kty':'EC'},'sealed':'$','alone':true"},
	{"key.alter", "'name':'$','sealed':'$','under':5"},
	{"key.delete", "'name':'$'"},
	{"security.mode", "'mode':'both'"},
	{"code.issue", "'code':'#$','client':'a','subject':'user:$'," BOUND},
	{"code.redeem", "'code':'#$','client':'a','family':'#$','refresh':'#$'," BOUND},
	{"code.issue", "'code':'#$','client':'quorate-cli','subject':'user:$'," BOUND},
	{"code.issue", "'code':'#$','client':'quorate-cli','subject':'user:a'," BOUND},
	{"code.redeem", "'code':'#$','client':'quorate-cli','family':'#$','refresh':'#$'," BOUND},
	{"code.redeem", "'code':'#$','client':'quorate-cli','family':'#a','refresh':'#a'," BOUND},
	{"family.refresh", "'family':'#$','client':'quorate-cli','refresh':'#$','next':'#$'"},
	{"family.refresh", "'family':'#a','client':'quorate-cli','refresh':'#a','next':'#$'"},
	{"family.revoke", "'family':'#$'"},
	{"token.revoke", "'id':'$','subject':'user:$','expires_ms':5"},
	{"subject.revoke", "'subject':'user:$'"},
	{"subject.revoke", "'subject':'idp-$:$'"},
};

static void add_drawn(char **text, struct control_choices *choices, char sign)
{
	static const char *const letters[] = {"a", "b", "c"};
	static const char *const roles[] = {"role-a", "role-b", "role-c", "reader", "operator"};
	static const char *const patterns[] = {"*", "log*", "log-a", "log-a*", "other"};

	if (sign == '$') {
		ctl_heap_add(text, "%s", letters[control_choose(choices, 3)]);
	} else if (sign == '&') {
		ctl_heap_add(text, "%s", roles[control_choose(choices, 5)]);
	} else if (sign == '^') {
		ctl_heap_add(text, "%s", patterns[control_choose(choices, 5)]);
	} else if (sign == '~') {
		ctl_heap_add(text, "%s", ctl_identity_verbs[control_choose(choices, 3)]);
	} else if (sign == '#' || sign == '!') {
		ctl_heap_add(text, "%s", sign == '#' ? CONTROL_HASH : "$argon2id$v=19$hash");
	} else {
		ctl_heap_add(text, "%c", sign == '\'' ? '"' : sign);
	}
}

char *control_identity_text(struct control_choices *choices, const char *id, uint64_t at_ms)
{
	const char *const *record = identity_records[control_choose(
		choices, sizeof(identity_records) / sizeof(identity_records[0]))];
	char *text = ctl_heap_print("{\"v\":3,\"type\":\"%s\",\"id\":\"%s\",\"by\":\"\","
				    "\"at_ms\":%llu,\"args\":{",
				    record[0], id, (unsigned long long)at_ms);

	for (const char *at = record[1]; *at != '\0'; at++)
		add_drawn(&text, choices, *at);
	ctl_heap_add(&text, "}}");
	return text;
}
