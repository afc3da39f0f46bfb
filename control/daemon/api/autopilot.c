/* /v1/autopilot: its settings, and what the controller has recorded of it. Owns nothing. */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/state/autopilot.h"
#include "control/shared/base/clock.h"

#include <stdlib.h>
#include <string.h>

#define PLACED(X)                                                                                  \
	X(TEXT, log, "", log)                                                                      \
	X(WHOLE, partition, "Null: all that have no row of their own",                             \
	  ctl_json_known(strcmp(key, "all") != 0, strtoull(key, NULL, 10)), .none = true)          \
	X(NODE, node, "Null: any", json_integer_value(node), .none = true)
static const struct ctl_resource placed_resource = CTL_RESOURCE("PlacedLeader", PLACED);

#define AUTOPILOT(X)                                                                               \
	X(FLAG, on, "", autopilot->on)                                                             \
	X(WHOLE, dead_after_ms, "A node that is missing for this long counts as dead",             \
	  autopilot->dead_after_ms)                                                                \
	X(WHOLE, paused_until_ms, "Since 1970; null if it is not paused",                          \
	  ctl_json_known(autopilot->paused_until_ms > ctl_clock_wall_ms(),                         \
			 autopilot->paused_until_ms),                                              \
	  .none = true)                                                                            \
	X(TEXT, text, "What it does or waits for, and why; null until the controller has looked",  \
	  has_text ? autopilot->text : NULL, .none = true)                                         \
	X(WHOLE, since_ms, "When that began, since 1970",                                          \
	  ctl_json_known(has_text, autopilot->text_ms), .none = true)                              \
	X(NODES, drained, "The nodes that it has drained", autopilot->evicted)                     \
	X(LIST, leaders, "Those that operators have placed", leaders, .of = &placed_resource)
const struct ctl_resource ctl_api_autopilot = CTL_RESOURCE("Autopilot", AUTOPILOT);

static json_t *autopilot_json(const struct ctl_autopilot *autopilot)
{
	bool has_text = autopilot->text[0] != '\0';
	json_t *leaders = json_array();
	const char *log;
	const char *key;
	json_t *node;
	json_t *row;

	json_object_foreach(autopilot->leaders, log, row)
	{
		json_object_foreach(row, key, node)
		{
			ctl_json_append(leaders, CTL_OBJECT(PLACED));
		}
	}
	return CTL_OBJECT(AUTOPILOT);
}

static void answer(const struct ctl_http_call *call)
{
	static const struct ctl_autopilot unused = {.dead_after_ms = CTL_AUTOPILOT_DEAD_AFTER_MS};
	const struct ctl_autopilot *autopilot =
		ctl_state_autopilot(ctl_ledger_lock(call->daemon->ledger));

	call->answer->json = autopilot_json(autopilot != NULL ? autopilot : &unused);
	ctl_ledger_unlock(call->daemon->ledger);
}

void ctl_api_get_autopilot(const struct ctl_http_call *call)
{
	if (ctl_api_catch_up(call))
		answer(call);
}

void ctl_api_set_autopilot(const struct ctl_http_call *call)
{
	if (!ctl_api_body(call, &ctl_api_autopilot_change, &(struct ctl_autopilot_request){0}))
		return;
	if (ctl_api_command(call, "autopilot.set", json_copy(call->request->body), NULL))
		answer(call);
}
