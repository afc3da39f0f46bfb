/*
 * The rights that a gateway's session has beyond those of a ticket (enum seal_right). Only daemons
 * and gateways check them. The first two are also verbs of roles, with the same values.
 */
#ifndef CTL_BASE_RIGHTS_H
#define CTL_BASE_RIGHTS_H

enum { CTL_RIGHT_DESCRIBE = 1 << 6, CTL_RIGHT_CREATE = 1 << 7, CTL_RIGHT_DESCRIBE_GROUP = 1 << 8 };

#endif
