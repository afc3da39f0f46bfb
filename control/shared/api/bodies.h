/*
 * The bodies of the actions that have a command, and the structs that the daemon reads them into.
 */
#ifndef CTL_API_BODIES_H
#define CTL_API_BODIES_H

#include "control/shared/base/resource.h"
#include "control/shared/base/units.h"

#include "consensus/seal/policy.h"

/** What `nodes` has to be. */
#define CTL_API_TYPED_NODES "a list of nodes, such as [1, 2, 3] or \"1-3\""

/** How long a daemon or a command waits for the remaining members of a log that has leaders. */
#define CTL_API_OPENING_TIME (5 * QR_SECOND) /* a control daemon looks each second */

struct ctl_node_request {
	struct ctl_address host;
	struct ctl_address control;
	struct qr_ip link;
};

/* Read only to check the types. The body itself becomes the record. */
struct ctl_autopilot_request {
	bool on;
	uint64_t dead_after_ms;
	uint64_t pause_ms;
};

struct ctl_log_request {
	const char *log;
	const char *durability; /* the state judges it */
	uint64_t partitions;
	uint64_t replicas;    /* 0: not given */
	qr_nodes nodes;	      /* likewise */
	uint64_t first_group; /* likewise */
	bool adopt;	      /* the nodes have it, and the control log does not know it */
	struct qr_log_settings settings;
};

struct ctl_trim_request {
	uint64_t before_offset;
	uint64_t before_ns;
	uint64_t partition;
};

struct ctl_restore_request {
	uint64_t at_ns;
	const char *as; /* the new log's name */
	bool no_retention;
	bool keep_retention;
};

struct ctl_archive_request {
	const char *url;
	const char *key;
	uint64_t interval_ms;
	uint64_t window_ms;
	bool new_timeline;
};

struct ctl_mode_request {
	enum seal_mode mode;
};

struct ctl_token_request {
	const char *subject;
	uint64_t life_s;
};

struct ctl_revocation_request {
	const char *id;
	const char *token;
	const char *subject;
};

extern const struct ctl_resource ctl_api_addresses, ctl_api_balance, ctl_api_rebalance,
	ctl_api_autopilot_change, ctl_api_log_change, ctl_api_new_log, ctl_api_trim,
	ctl_api_restore, ctl_api_change, ctl_api_archive_settings, ctl_api_mode, ctl_api_new_token,
	ctl_api_revocation, ctl_api_registration, ctl_api_new_user, ctl_api_user_patch,
	ctl_api_new_client, ctl_api_client_patch, ctl_api_new_role, ctl_api_role_patch,
	ctl_api_new_issuer, ctl_api_issuer_patch, ctl_api_quota_patch;

#endif
