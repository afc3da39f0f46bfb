/*
 * Clusters by name, so that they need not be described again in every command: kept in
 * ~/.config/quorate/contexts.ini (or $XDG_CONFIG_HOME/quorate), written by `quorate context`.
 */
#ifndef CTL_CLI_CONTEXT_H
#define CTL_CLI_CONTEXT_H

#include "control/shared/base/complain.h"

#include <jansson.h>

struct ctl_contexts {
	char *path;  /* of the file, also when there is none yet; NULL: no home to keep it in */
	char *used;  /* the context that is taken when none is named; NULL: none */
	json_t *all; /* by name, each with what was given of ctl_context_keys */
};

/** "config", "endpoints", "cluster", "api", "ca"; NULL at the end. */
extern const char *const ctl_context_keys[];

/** Read the file; that there is none is no error. What is wrong has been told when not OK. */
enum ctl_exit ctl_contexts_load(struct ctl_contexts *ret_contexts);
/** Write it anew: whole, or not at all. */
enum ctl_exit ctl_contexts_save(const struct ctl_contexts *contexts);
void ctl_contexts_fini(struct ctl_contexts *contexts);

/** The context of that name; NULL: there is none, which is told, with the nearest. */
const json_t *ctl_contexts_need(const struct ctl_contexts *contexts, const char *name);

#endif
