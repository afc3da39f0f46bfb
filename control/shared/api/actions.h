/* Declares ctl_action_NAME for each row of actions.inc. */
#ifndef CTL_API_ACTIONS_H
#define CTL_API_ACTIONS_H

#include "control/shared/api/bodies.h"
#include "control/shared/base/action.h"

#define ROW(name, ...) extern const struct ctl_action ctl_action_##name;
#include "control/shared/api/actions.inc"
#undef ROW

#endif
