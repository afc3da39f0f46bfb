/* The words of grants. */
#include "control/shared/base/rights.h"

#include <stddef.h>

const char *const ctl_identity_resources[] = {"logs",  "nodes",		  "services", "identity",
					      "audit", "consumer-groups", NULL};
const char *const ctl_identity_verbs[] = {"append", "read",	"admin",    "register",
					  "call",   "consume",	"describe", "create",
					  "delete", "transact", "trim",	    NULL};
