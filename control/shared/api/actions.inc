/*
 * The actions that a command wraps: a name for C, and then the arguments of CTL_ACTION. The daemon's
 * tables of routes add the handler, the access rule and the answers.
 */
/* clang-format off */
ROW(confirm_upgrade, POST, "/v1/upgrade", NULL, "force? dry_run?", "confirmUpgrade", "Confirm an upgrade, and end the way back to older releases", .destroys = true,
	.parameters = PARAMETERS(FLAG("force", "ignore the nodes, daemons and gateways that do not answer")))
ROW(add_node, POST, "/v1/nodes", &ctl_api_addresses, "dry_run?", "addNode", "Add a node")
ROW(move_node, PATCH, "/v1/nodes/{node}", &ctl_api_addresses, "dry_run?", "moveNode", "Change a node's address")
ROW(remove_node, DELETE, "/v1/nodes/{node}", NULL, "dry_run?", "removeNode", "Retire a drained node for good", .destroys = true)
ROW(can_stop_node, GET, "/v1/nodes/{node}/can-stop", NULL, "wait force?", "canStopNode", "Whether a node can stop now, and why not",
	.parameters = PARAMETERS(FLAG("force", "ignore partitions that have too few voters to spare one")))
ROW(drain_node, POST, "/v1/nodes/{node}/drain", NULL, "dry_run?", "drainNode", "Take a node out of service", .destroys = true)
ROW(resume_node, POST, "/v1/nodes/{node}/resume", NULL, "dry_run?", "resumeNode", "Put a node back into service")
ROW(rebalance, POST, "/v1/rebalance", &ctl_api_rebalance, "dry_run?", "rebalance", "Raise and spread the replicas of all logs", .destroys = true)
ROW(get_autopilot, GET, "/v1/autopilot", NULL, "fresh?", "getAutopilot", "The autopilot's settings, and what it does or waits for")
ROW(set_autopilot, PATCH, "/v1/autopilot", &ctl_api_autopilot_change, "dry_run?", "setAutopilot", "Turn the autopilot on or off, or pause it for maintenance")
ROW(set_balance, PUT, "/v1/balance", &ctl_api_balance, "dry_run?", "setBalance", "Set whether the cluster balances leadership across the nodes")
ROW(create_log, POST, "/v1/logs", &ctl_api_new_log, "dry_run?", "createLog", "Create a log")
ROW(alter_log, PATCH, "/v1/logs/{log}", &ctl_api_log_change, "confirm force? dry_run?", "alterLog", "Change a log's retention, or add partitions", .destroys = true,
	.parameters = PARAMETERS(FLAG("force", "add partitions despite compaction or an election")))
ROW(delete_log, DELETE, "/v1/logs/{log}", NULL, "confirm force? unchecked? dry_run?", "deleteLog", "Delete a log and its records, for good", .destroys = true,
	.parameters = PARAMETERS(FLAG("force", "delete it even if the archive lacks its end, or partitions cannot be closed; their nodes may then acknowledge appends that are lost"),
		FLAG("unchecked", "with --force: even if other logs have no leader; their undecided transactions with this log then wait for your verdict")))
ROW(trim_log, POST, "/v1/logs/{log}/trim", &ctl_api_trim, "confirm dry_run?", "trimLog", "Delete the records before an offset or a time, for good", .destroys = true)
ROW(restore_log, POST, "/v1/logs/{log}/restore", &ctl_api_restore, "dry_run?", "restoreLog", "Bring a deleted log, or an earlier state of a log, back from the archive")
ROW(change_members, POST, "/v1/logs/{log}/members", &ctl_api_change, "confirm dry_run? fresh?", "changeMembers", "Change the members or the leader of a log", .destroys = true)
ROW(get_operation, GET, "/v1/operations/{operation}", NULL, "fresh? wait", "getOperation", "An operation")
ROW(cancel_operation, DELETE, "/v1/operations/{operation}", NULL, "dry_run?", "cancelOperation", "Ask an operation to stop, at the next safe point")
ROW(set_security, PUT, "/v1/security", &ctl_api_mode, "dry_run?", "setSecurity", "Raise the mode", .destroys = true)

ROW(get_archive, GET, "/v1/archive", NULL, "fresh?", "getArchive", "The archive, and the times that it can restore")
ROW(enable_archive, PUT, "/v1/archive", &ctl_api_archive_settings, "force? dry_run?", "enableArchive", "Enable the archive, or change its settings", EVEN_IF_OFFLOADED)
ROW(disable_archive, DELETE, "/v1/archive", NULL, "force? dry_run?", "disableArchive", "Stop archiving, and keep the objects", .destroys = true, EVEN_IF_OFFLOADED)

ROW(create_user, POST, "/v1/users", &ctl_api_new_user, "dry_run?", "createUser", "Create a user")
ROW(alter_user, PATCH, "/v1/users/{user}", &ctl_api_user_patch, "dry_run?", "alterUser", "Change a user")
ROW(delete_user, DELETE, "/v1/users/{user}", NULL, "dry_run?", "deleteUser", "Delete a user", .destroys = true)
ROW(create_client, POST, "/v1/clients", &ctl_api_new_client, "dry_run?", "createClient", "Create a client")
ROW(alter_client, PATCH, "/v1/clients/{client}", &ctl_api_client_patch, "dry_run?", "alterClient", "Change a client")
ROW(delete_client, DELETE, "/v1/clients/{client}", NULL, "dry_run?", "deleteClient", "Delete a client", .destroys = true)
ROW(create_role, POST, "/v1/roles", &ctl_api_new_role, "dry_run?", "createRole", "Create a role")
ROW(alter_role, PATCH, "/v1/roles/{role}", &ctl_api_role_patch, "dry_run?", "alterRole", "Change a role")
ROW(delete_role, DELETE, "/v1/roles/{role}", NULL, "dry_run?", "deleteRole", "Delete a role", .destroys = true)
ROW(create_issuer, POST, "/v1/issuers", &ctl_api_new_issuer, "dry_run?", "createIssuer", "Create an issuer")
ROW(alter_issuer, PATCH, "/v1/issuers/{issuer}", &ctl_api_issuer_patch, "dry_run?", "alterIssuer", "Change an issuer")
ROW(delete_issuer, DELETE, "/v1/issuers/{issuer}", NULL, "dry_run?", "deleteIssuer", "Delete an issuer", .destroys = true)
ROW(alter_quota, PATCH, "/v1/quotas/{quota}", &ctl_api_quota_patch, "dry_run?", "alterQuota", "Set or remove a quota's rates")
ROW(can_i, GET, "/v1/can-i", NULL, "verb resource log service consumer_group as fresh?", "canI", "Whether the roles of a subject permit something",
	.parameters = PARAMETERS({"as", CTL_FIELD_TEXT, CTL_OPTION("as", "SUBJECT", "for another: user:NAME, client:NAME")}))

ROW(create_token, POST, "/v1/tokens", &ctl_api_new_token, "dry_run?", "createToken", "Create an access token for a user or a client")
ROW(revoke_token, POST, "/v1/tokens/revoke", &ctl_api_revocation, "dry_run?", "revokeToken", "Revoke a token, or all tokens of a subject", .destroys = true)
ROW(get_keys, GET, "/v1/keys", NULL, "fresh?", "getKeys", "The keys that sign and verify tokens")
ROW(rotate_keys, POST, "/v1/keys/rotate", NULL, "drop? dry_run?", "rotateKeys", "Sign with a new key", .destroys = true,
	.parameters = PARAMETERS(FLAG("drop", "forget the older keys: all their tokens end now")))

ROW(delete_service, DELETE, "/v1/services/{service}", NULL, "dry_run?", "deleteService", "Remove a service with all its instances, and free its name", .destroys = true)
ROW(register_address, POST, "/v1/services/{service}/instances", &ctl_api_registration, "dry_run?", "registerAddress", "Register an instance whose id is ADDRESS:PORT")
ROW(register, PUT, "/v1/services/{service}/instances/{instance}", &ctl_api_registration, "dry_run?", "register", "Register an instance, or replace its registration")
ROW(deregister, DELETE, "/v1/services/{service}/instances/{instance}", NULL, "dry_run?", "deregister", "Remove an instance", .destroys = true)

/* clang-format on */
