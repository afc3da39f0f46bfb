/*
 * The rights that a gateway's session has beyond those of a ticket (enum seal_right). Only daemons
 * and gateways check them. The first four are also verbs of roles, with the same values.
 */
#ifndef CTL_BASE_RIGHTS_H
#define CTL_BASE_RIGHTS_H

enum {
	CTL_RIGHT_DESCRIBE = 1 << 6,
	CTL_RIGHT_CREATE = 1 << 7,
	CTL_RIGHT_DELETE = 1 << 8,
	CTL_RIGHT_TRANSACT = 1 << 9,
	CTL_RIGHT_DESCRIBE_GROUP = 1 << 10,
	CTL_RIGHT_DELETE_GROUP = 1 << 11,
	CTL_RIGHT_TRIM = 1 << 12,
	/* Gateways only report these three. The daemon checks the requests that need them. */
	CTL_RIGHT_READ_CLUSTER = 1 << 13, /* `read` on nodes or on identity */
	CTL_RIGHT_ADMIN_NODES = 1 << 14,
	CTL_RIGHT_ADMIN_IDENTITY = 1 << 15,
};

#define CTL_RIGHT_ACL_SHIFT 16 /* of the rights from ACLs (consensus/seal/acl.h) in a session */

/** The resources and verbs of grants, with NULL at the end. Verb i is the right 1 << i. */
extern const char *const ctl_identity_resources[];
extern const char *const ctl_identity_verbs[];

#endif
