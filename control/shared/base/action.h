/*
 * An action is what a caller can ask of a control daemon. Its description serves every interface:
 * the daemon's route, /openapi.json, the audit log, and the options and help of a command.
 */
#ifndef CTL_BASE_ACTION_H
#define CTL_BASE_ACTION_H

#include "control/shared/base/resource.h"

enum ctl_http_method { CTL_HTTP_GET, CTL_HTTP_POST, CTL_HTTP_PUT, CTL_HTTP_PATCH, CTL_HTTP_DELETE };

/** All but GET change something. */
struct ctl_action {
	enum ctl_http_method method;
	const char *path;		 /* "/v1/logs/{log}/members" */
	const struct ctl_resource *body; /* NULL: one with anything in it is refused */
	/* "confirm dry_run? tag*": ? marks a flag, and * a repeated parameter. NULL: anything. */
	const char *query;
	const char *id; /* in /openapi.json and in the audit log */
	const char *summary;
	const struct ctl_field *parameters; /* those of `query` that are options of its command */
	/* Some request to it destroys records, offsets, members, identities, tokens or services. */
	bool destroys;
};

/** The members of a description. Optional members may follow `title`, by name. */
#define CTL_ACTION(verb, pattern, resource, names, name, title, ...)                               \
	{                                                                                          \
		.method = CTL_HTTP_##verb, .path = (pattern), .body = (resource),                  \
		.query = (names), .id = (name), .summary = (title), __VA_ARGS__                    \
	}

#endif
