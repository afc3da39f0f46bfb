/*
 * Which cluster a command or a program means. `quorate` and libquorate both decide it here, from
 * the first of these that is set:
 *
 *   1. what the caller names: a configuration, endpoints, a cluster or a control daemon
 *   2. the context that the caller or $QUORATE_CONTEXT names
 *   3. $QUORATE_CONFIG
 *   4. ./quorate.ini
 *   5. the context in use
 *   6. the other places of dp_config_find
 *   7. the control daemon of $QUORATE_API, or of the credentials
 *
 * Any thread. It reads files and the environment, and prints nothing.
 */
#ifndef DP_CONFIG_CHOICE_H
#define DP_CONFIG_CHOICE_H

#include "dataplane/config/config.h"

#define DP_CONTEXT_KEYS(X) X(config) X(endpoints) X(cluster) X(api) X(ca)

/** Where a cluster is. The texts are borrowed; NULL: not set. */
struct dp_context {
	const char *name;
#define DP_CONTEXT_FIELD(key) const char *key;
	DP_CONTEXT_KEYS(DP_CONTEXT_FIELD)
#undef DP_CONTEXT_FIELD
};

/** The file that `quorate context` writes. Zeroed memory has no context. */
struct dp_contexts {
	char *path;	  /* set even if the file does not exist; NULL: the user has no home */
	char *text;	  /* the contexts borrow from it */
	const char *used; /* the context in use; NULL: none */
	size_t count;
	struct dp_context *all; /* if a name repeats in the file, only the last one is here */
};

/**
 * Read ${XDG_CONFIG_HOME:-~/.config}/quorate/contexts.ini, which need not exist. Call
 * dp_contexts_fini after an error too.
 * Errors: QR_CONFIG  a line is invalid; QR_IO  the file cannot be read; QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_contexts_load(struct dp_contexts *ret_contexts,
					   struct dp_config_problem *ret_problem);
void dp_contexts_fini(struct dp_contexts *contexts);
/** Returns NULL if no context has the name. */
struct dp_context *dp_contexts_find(const struct dp_contexts *contexts, const char *name);
/** Remove the context of that name, if there is one. The others keep their order. */
void dp_contexts_remove(struct dp_contexts *contexts, const char *name);

enum dp_choice_source {
	DP_CHOICE_NO_CONTEXT,
	DP_CHOICE_NAMED,     /* the caller named the context */
	DP_CHOICE_VARIABLE,  /* $QUORATE_CONTEXT named it */
	DP_CHOICE_IN_USE,    /* nothing named a cluster, so the context in use applies */
	DP_CHOICE_OVERRULED, /* ./quorate.ini takes precedence over the context in use */
};

/**
 * Complete `choice` from the context that applies, if any, and set its `name` to that context. If
 * it then has neither a configuration nor endpoints, dp_config_find decides.
 *
 * @param choice    what the caller has named; it then borrows from `contexts`.
 * @param contexts  zeroed; call dp_contexts_fini after an error too.
 * Errors: QR_NOT_FOUND  no context is called choice->name; those of dp_contexts_load.
 */
QR_MUST_USE enum qr_error dp_choice_resolve(struct dp_context *choice, struct dp_contexts *contexts,
					    enum dp_choice_source *ret_source,
					    struct dp_config_problem *ret_problem);
/** True if a resolved choice leads only to a control daemon, which must then name the nodes. */
bool dp_choice_is_daemon_only(const struct dp_context *choice, bool has_credentials_file);
/** The value of an environment variable; NULL if it is unset or empty. */
const char *dp_choice_variable(const char *name);

#endif
