/*
 * Who may ask a route. Every route names one of these, or it does not compile; control/daemon/gate
 * holds each request to it.
 */
#ifndef CTL_HTTP_RULE_H
#define CTL_HTTP_RULE_H

/*        name    word in /openapi.json */
#define CTL_RULES(X)                                                                               \
	X(PUBLIC, "public")   /* anybody; credentials are not looked at */                         \
	X(PROBE, "probe")     /* anybody; credentials that come are judged */                      \
	X(LOGIN, "login")     /* the handler authenticates and audits; from our own page only */   \
	X(OAUTH, "oauth")     /* likewise, from any site: nothing counts that a browser adds */    \
	X(ANYBODY, "anybody") /* any subject; below `required` also none */                        \
	X(SUBJECT, "subject") /* any subject */                                                    \
	X(TICKET, "ticket")   /* likewise, also by a client's secret */                            \
	X(NODES_READ, "nodes:read")                                                                \
	X(NODES_ADMIN, "nodes:admin")                                                              \
	X(LOG_SEE, "log:see")	      /* any verb on the log in the path, or nodes:read */         \
	X(LOG_APPEND, "log:append")   /* of the log in the path */                                 \
	X(TRANSACT, "log:transact")   /* append of any log, by a role; the handler asks again */   \
	X(LOG_READ, "log:read")	      /* of the log in the path */                                 \
	X(LOG_ADMIN, "log:admin")     /* of the log in the path */                                 \
	X(LOG_ALTER, "log:alter")     /* likewise, also by an ACL */                               \
	X(LOG_DELETE, "log:delete")   /* likewise, or delete */                                    \
	X(LOG_TRIM, "log:trim")	      /* likewise, or trim */                                      \
	X(LOG_CREATE, "log:create")   /* admin or create of `log` in the body */                   \
	X(LAG_SEE, "lag:see")	      /* read of that log, or of nodes */                          \
	X(OFFSETS_SEE, "offsets:see") /* likewise; for an ACL, the handler adds CONSUME */         \
	X(CONSUME,                                                                                 \
	  "consumer-group:consume") /* of the group in the path; the handler adds LOG_READ */      \
	X(GROUP_DELETE, "consumer-group:delete") /* likewise by a role, or delete */               \
	X(MEMBERS, "members:admin")		 /* admin of that log, or of nodes */              \
	X(OPERATION_SEE, "operation:see") /* as LOG_SEE for its log; nodes:read if it has none */  \
	X(OPERATION_ADMIN, "operation:admin") /* as MEMBERS; likewise */                           \
	X(IDENTITY_READ, "identity:read")                                                          \
	X(IDENTITY_ADMIN, "identity:admin")                                                        \
	X(GATEWAY, "gateway") /* a holder of the cluster's key, if there is one */                 \
	X(AUDIT_READ, "audit:read")                                                                \
	/* of the service in the path; without one, of any service: then the handler asks again */ \
	X(SERVICE_READ, "service:read")                                                            \
	X(SERVICE_REGISTER, "service:register")                                                    \
	X(SERVICE_CALL, "service:call")                                                            \
	X(SERVICE_ADMIN, "service:admin")

enum ctl_http_rule {
	CTL_RULE_NONE, /* the server does not start with it */
#define CTL_RULE_ENUM(name, word) CTL_RULE_##name,
	CTL_RULES(CTL_RULE_ENUM)
#undef CTL_RULE_ENUM
};

#endif
