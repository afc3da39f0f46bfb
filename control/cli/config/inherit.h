/* What a joining node takes over from the sections of the other nodes. */
#ifndef CTL_CLI_CONFIG_INHERIT_H
#define CTL_CLI_CONFIG_INHERIT_H

#include "consensus/base/types.h"

/**
 * Add `vlan`, `gateway`, `bond` and `kafka` to the node's section of `text`, from the sections of
 * `before`. If the node has its addresses there already, only its Kafka gateway follows its `host`.
 */
void ctl_inherit(char **text, const char *before, qr_node node);
/** Put the node's Kafka gateway at its `host`. A gateway that exists keeps its port. */
void ctl_inherit_add_kafka(char **text, qr_node node);
bool ctl_inherit_has_kafka(const char *text, qr_node node);

#endif
