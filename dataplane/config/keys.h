/*
 * The one table of keys. The file, the environment, --set, the printed configuration and the
 * reference page all come from it; a test holds docs/reference/configuration.md against it.
 */
#ifndef DP_CONFIG_KEYS_H
#define DP_CONFIG_KEYS_H

#include "dataplane/config/config.h"
#include "dataplane/config/quantity.h"

enum dp_config_kind {
	DP_KIND_NAME,	  /* letters, digits, '.', '_', '-' */
	DP_KIND_PATH,	  /* a file name; anchored, it has at most `max` bytes unless that is 0 */
	DP_KIND_TEXT,	  /* anything without blanks */
	DP_KIND_WORD,	  /* one of `words` */
	DP_KIND_SWITCH,	  /* on, off */
	DP_KIND_NUMBER,	  /* min..max */
	DP_KIND_SIZE,	  /* see dp_config_size; min..max, a multiple of `multiple` */
	DP_KIND_DURATION, /* see dp_config_duration; min..max ns; the field counts `multiple`s */
	DP_KIND_CPUS,	  /* such as 2,3 or 2-5 */
	DP_KIND_DEVICES,  /* one name, or two with a comma */
	DP_KIND_IP,	  /* ADDRESS, IPv4 or IPv6 */
	DP_KIND_ENDPOINT, /* ADDRESS:PORT, [IPV6]:PORT */
	DP_KIND_NETWORK,  /* ADDRESS/BITS */
	DP_KIND_NETWORKS, /* addresses and networks, with commas between */
	DP_KIND_NODES,	  /* such as 1,2,3 */
};

/** What a key's field is part of. */
enum dp_config_scope { DP_SCOPE_PROCESS, DP_SCOPE_NODE, DP_SCOPE_LOG };

struct dp_config_field {
	uint32_t offset;
	uint32_t size_bytes; /* 0: there is none */
};

struct dp_config_key {
	const char *section; /* "node" stands for [node N], "log" for [log NAME] */
	const char *name;
	enum dp_config_scope scope;
	enum dp_config_kind kind;
	struct dp_config_field field;
	/* ENDPOINT: the port; NETWORK: the bits; PATH: the anchor's bytes; else "is set" */
	struct dp_config_field second;
	bool stays_relative; /* a PATH that joining machines copy, and that its user anchors */
	uint64_t min;
	uint64_t max;
	uint64_t multiple;
	const char *const *words; /* ends with NULL; the value is the position */
	const char *fallback; /* as it would stand in the file; NULL: required, 0, or computed */
	const char *help;
};

#define DP_CONFIG_KEYS_MAX 96
/* A socket's path has 107 bytes, and its name below the directory up to 40. */
#define DP_CONFIG_RUN_DIR_MAX 64u

/** The table; `ret_count` keys, those of a section next to each other. */
const struct dp_config_key *dp_config_keys(uint32_t *ret_count);
/** NULL when there is none. */
const struct dp_config_key *dp_config_key_find(const char *section, const char *name);
/**
 * The key of `section` with the smallest edit distance, at most 3 and less than its length; or
 * NULL. If `section` is NULL, the nearest section.
 */
const char *dp_config_key_nearest(const char *section, const char *name);

/**
 * Parse `text` into the key's field of `object` (the configuration, a node or a log).
 * Errors: QR_CONFIG  ret_problem says what is wrong and what is allowed; the field is untouched.
 */
QR_MUST_USE enum qr_error dp_config_value_parse(const struct dp_config_key *key, void *object,
						const char *text,
						struct dp_config_problem *ret_problem);
/** The field as it would stand in the file; an empty string when it is not set. */
void dp_config_value_format(const struct dp_config_key *key, const void *object, char *text,
			    size_t text_bytes);

/* ---- address.c: the same for values that are addresses ---- */

enum qr_error dp_config_address_parse(const struct dp_config_key *key, void *object,
				      const char *text, struct dp_config_problem *problem);
void dp_config_address_format(const struct dp_config_key *key, const void *object, char *text,
			      size_t text_bytes);

enum qr_error dp_config_networks_parse(const struct dp_config_key *key, void *object,
				       const char *text, struct dp_config_problem *problem);
void dp_config_networks_format(const struct dp_config_key *key, const void *object, char *text,
			       size_t text_bytes);

/* ---- control.c ---- */

/** The control log and the daemons' addresses. @param all  nodes that have a section. */
void dp_config_control_fill(struct dp_config *config, qr_nodes all);
QR_MUST_USE enum qr_error dp_config_control_check(const struct dp_config *config, qr_nodes all,
						  struct dp_config_problem *ret_problem);

/* ---- security.c ---- */

QR_MUST_USE enum qr_error dp_config_security_finish(struct dp_config *config,
						    struct dp_config_problem *ret_problem);

/** Fill `problem` by a format. @return QR_CONFIG, so that a caller can return it. */
enum qr_error dp_config_complain(struct dp_config_problem *problem, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** Put "WHERE: " in front of what is there. */
void dp_config_locate(struct dp_config_problem *problem, const char *where);

/** What a section stands for. */
struct dp_config_target {
	const char *section; /* as in the table */
	void *object;	     /* what its keys are fields of */
	uint32_t number;     /* process, then nodes, then logs: below DP_CONFIG_TARGETS_MAX */
};

#define DP_CONFIG_TARGETS_MAX (1 + DP_CONFIG_NODES_MAX + DP_CONFIG_LOGS_MAX)
#define DP_CONFIG_SECTION_MAX (WIRE_NAME_MAX + 8) /* "log " and a name */

/** A section's text, such as "node 1" (separator ' ') or "node.1" ('.'). Errors: QR_CONFIG. */
QR_MUST_USE enum qr_error dp_config_target_find(struct dp_config *config, const char *section,
						char separator, struct dp_config_target *ret_target,
						struct dp_config_problem *ret_problem);
QR_MUST_USE enum qr_error dp_config_target_key(const struct dp_config_target *target,
					       const char *name,
					       const struct dp_config_key **ret_key,
					       struct dp_config_problem *ret_problem);

/** The node, made with its defaults when it is new; NULL when there is no room. */
struct dp_node_config *dp_config_node_add(struct dp_config *config, qr_node node);
struct dp_log_config *dp_config_log_add(struct dp_config *config, const char *name);
/** A log's or cluster's name: 1..WIRE_NAME_MAX of letters, digits, '.', '_', '-', not '.' first. */
bool dp_config_name_is_valid(const char *name);
/** 1..QR_NODE_MAX in plain decimal; 0 when it is none. */
qr_node dp_config_node_number(const char *text);

#endif
