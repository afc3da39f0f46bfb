/* Defines the actions of actions.inc. */
#include "control/shared/api/actions.h"

#define PARAMETERS(...)                                                                            \
	(const struct ctl_field[])                                                                 \
	{                                                                                          \
		__VA_ARGS__,                                                                       \
		{                                                                                  \
			0                                                                          \
		}                                                                                  \
	}
#define FLAG(name, help)                                                                           \
	{                                                                                          \
		name, CTL_FIELD_FLAG, CTL_OPTION(name, NULL, help)                                 \
	}
#define EVEN_IF_OFFLOADED                                                                          \
	.parameters = PARAMETERS(FLAG("force", "even if records are only in the current archive"))

#define ROW(name, ...) const struct ctl_action ctl_action_##name = CTL_ACTION(__VA_ARGS__);
#include "control/shared/api/actions.inc"
