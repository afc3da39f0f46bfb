/*
 * Clusters by name, so that they need not be described again in every command: kept in
 * ~/.config/quorate/contexts.ini (or $XDG_CONFIG_HOME/quorate), written by `quorate context`.
 */
#ifndef CTL_CLI_CONTEXT_H
#define CTL_CLI_CONTEXT_H

#include "control/shared/base/complain.h"
#include "dataplane/config/choice.h"

/** Like dp_contexts_load, but prints the reason for a failure. */
enum ctl_exit ctl_contexts_load(struct dp_contexts *ret_contexts);
/** Write it anew: whole, or not at all. */
enum ctl_exit ctl_contexts_save(const struct dp_contexts *contexts);

/** The context of that name; NULL: there is none, which is told, with the nearest. */
const struct dp_context *ctl_contexts_need(const struct dp_contexts *contexts, const char *name);

#endif
