/* GET /v1/coordination: the elections and state machines of the latest survey. Owns nothing. */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/metrics/lag.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/cluster/holder.h"

#include <sys/param.h>

#define ROW(X)                                                                                     \
	X(TEXT, log, "", log)                                                                      \
	X(OBJECT, holder, "Null: no instance is elected", json_incref(holder), .of = &ctl_holder,  \
	  .none = true)                                                                            \
	X(OBJECT, machine, "Null: the log has only an election", json_incref(machine),             \
	  .of = &ctl_machine_summary, .none = true)
#define NAMED_ROW(X) ROW(X) CTL_NAME_ROW(log)
static const struct ctl_resource row_resource = CTL_RESOURCE("CoordinatedLog", NAMED_ROW);

static json_t *row_json(const char *log, json_t *holder, json_t *machine)
{
	return ctl_names_annotate(CTL_OBJECT(ROW));
}

#define SURVEY(X)                                                                                  \
	X(WHOLE, taken_ms, "When the survey began, since 1970; null: none has ended yet",          \
	  ctl_json_known(survey.machines != NULL, survey.machines_ms), .none = true)               \
	X(WHOLE, unanswered_logs, "Logs that may be missing from the list",                        \
	  MAX(survey.failed_logs, survey.machines_failed_logs))                                    \
	X(LIST, logs, "Every state machine, and every election whose lease is held", logs,         \
	  .of = &row_resource)
const struct ctl_resource ctl_api_coordination = CTL_RESOURCE("CoordinationSurvey", SURVEY);

void ctl_api_get_coordination(const struct ctl_http_call *call)
{
	struct ctl_lag_survey survey;
	json_t *logs = json_array();
	const char *log;
	json_t *found;

	ctl_lag_want_machines(call->daemon->lag);
	survey = ctl_lag_take(call->daemon->lag, 0);
	if (survey.machines != NULL) {
		json_object_foreach(survey.holders, log, found)
			ctl_json_append(logs, row_json(log, found, json_null()));
		json_object_foreach(survey.machines, log, found)
			ctl_json_append(logs, row_json(log, json_object_get(found, "holder"),
						       json_object_get(found, "machine")));
	}
	call->answer->json = CTL_OBJECT(SURVEY);
	ctl_lag_survey_fini(&survey);
}
