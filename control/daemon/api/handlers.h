/*
 * The handlers of the routes, one each. Their context is the struct ctl_daemon.
 */
#ifndef CTL_API_HANDLERS_H
#define CTL_API_HANDLERS_H

#include "control/daemon/http/server.h"
#include "control/shared/api/actions.h"

typedef void ctl_api_handler(const struct ctl_http_call *call);

/* status.c */
ctl_api_handler ctl_api_get_status;
ctl_api_handler ctl_api_get_groups;
ctl_api_handler ctl_api_get_group;

/* nodes.c */
ctl_api_handler ctl_api_get_nodes;
ctl_api_handler ctl_api_get_node;
ctl_api_handler ctl_api_can_stop_node;
ctl_api_handler ctl_api_drain_node;
ctl_api_handler ctl_api_resume_node;
ctl_api_handler ctl_api_put_balance;

/* node_changes.c */
ctl_api_handler ctl_api_add_node;
ctl_api_handler ctl_api_move_node;
ctl_api_handler ctl_api_remove_node;
ctl_api_handler ctl_api_get_node_config;

/* growth.c */
ctl_api_handler ctl_api_join;
ctl_api_handler ctl_api_post_rebalance;
extern const struct ctl_resource ctl_api_application, ctl_api_welcome, ctl_api_rebalance_plan;

/* coordination.c */
ctl_api_handler ctl_api_get_coordination;
extern const struct ctl_resource ctl_api_coordination;

/* autopilot.c */
ctl_api_handler ctl_api_get_autopilot;
ctl_api_handler ctl_api_set_autopilot;
extern const struct ctl_resource ctl_api_autopilot;

/* upgrade.c */
/** A new picture, in which all running daemons have reported their levels. To be released. */
const struct ctl_picture *ctl_api_picture_of_daemons(const struct ctl_daemon *daemon);
ctl_api_handler ctl_api_post_upgrade;

/* assignments.c and elections.c */
ctl_api_handler ctl_api_get_reassignments;
ctl_api_handler ctl_api_reassign;
ctl_api_handler ctl_api_elect;
extern const struct ctl_resource ctl_api_reassignments, ctl_api_reassignment, ctl_api_election,
	ctl_api_elected;

/* logs.c, log_changes.c */
ctl_api_handler ctl_api_get_logs;
ctl_api_handler ctl_api_get_log;
ctl_api_handler ctl_api_create_log;
ctl_api_handler ctl_api_alter_log;
ctl_api_handler ctl_api_delete_log;

/* log_restore.c */
ctl_api_handler ctl_api_restore_log;
/**
 * Create a log from restored files, once every member has found its own. False: in the answer.
 * @param adoption  the arguments of a log.adopt; taken over.
 */
QR_MUST_USE bool ctl_api_adopt_placed(const struct ctl_http_call *call, json_t *adoption);
extern const struct ctl_resource ctl_api_restore_plan;

/* log_trim.c */
ctl_api_handler ctl_api_trim_log;
extern const struct ctl_resource ctl_api_trimmed_log;

/* members.c */
ctl_api_handler ctl_api_get_members;
ctl_api_handler ctl_api_change_members;

/* operations.c */
ctl_api_handler ctl_api_get_operations;
ctl_api_handler ctl_api_get_operation;
ctl_api_handler ctl_api_cancel_operation;

/* events.c */
ctl_api_handler ctl_api_get_events;

/* caller.c, security.c, audit.c */
ctl_api_handler ctl_api_get_whoami;
ctl_api_handler ctl_api_post_ticket;
ctl_api_handler ctl_api_get_security;
ctl_api_handler ctl_api_put_security;
ctl_api_handler ctl_api_get_audit;

/* probes.c */
ctl_api_handler ctl_api_get_livez;
ctl_api_handler ctl_api_get_readyz;
ctl_api_handler ctl_api_get_metrics;

/* files.c */
ctl_api_handler ctl_api_get_description;
ctl_api_handler ctl_api_get_file;

/* What the other handlers take and answer with. */
extern const struct ctl_resource ctl_api_audit, ctl_api_deleted_log, ctl_api_description,
	ctl_api_drain, ctl_api_events, ctl_api_groups, ctl_api_log, ctl_api_logs, ctl_api_members,
	ctl_api_node, ctl_api_node_config, ctl_api_node_number, ctl_api_nodes, ctl_api_operation,
	ctl_api_operations, ctl_api_placement, ctl_api_removed_node, ctl_api_resumed,
	ctl_api_security, ctl_api_status, ctl_api_whoami;
/** A base of offloaded records might fill the disks. Returns false after answering so. */
bool ctl_api_may_compact(const struct ctl_http_call *call, const char *log);

#endif
