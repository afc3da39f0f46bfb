/*
 * Users, clients, roles and issuers are listed, created, altered and deleted alike. A kind says
 * what differs; the options of its commands fill the body of the request.
 */
#ifndef CTL_CLI_THING_H
#define CTL_CLI_THING_H

#include "control/cli/command.h"
#include "control/cli/terminal/rows.h"

struct ctl_thing_kind {
	const char *noun; /* "user": its route is /v1/users, and its list is `users` */
	const struct ctl_row_column *columns;
	/** Add the rows of one, where a table cannot show it as it is. Or NULL. */
	void (*add_rows)(json_t *rows, json_t *thing);
	/** Add what comes from a prompt or a file to the body. Or NULL. */
	enum ctl_exit (*complete)(struct ctl_arguments *arguments, bool creates);
	/** Do what follows from the answer to a creation or a change. Or NULL. */
	enum ctl_exit (*conclude)(struct ctl_arguments *arguments, json_t *answer);
};

extern const struct ctl_thing_kind ctl_users;
extern const struct ctl_thing_kind ctl_clients;
extern const struct ctl_thing_kind ctl_roles;
extern const struct ctl_thing_kind ctl_issuers;

/* What the commands do, with the kind that their struct ctl_verb names. */
enum ctl_exit ctl_thing_list(struct ctl_arguments *arguments);
enum ctl_exit ctl_thing_create(struct ctl_arguments *arguments);
enum ctl_exit ctl_thing_alter(struct ctl_arguments *arguments);
enum ctl_exit ctl_thing_delete(struct ctl_arguments *arguments);

/** All of a kind, as the daemon has them; NULL: why not has been told. A new reference. */
json_t *ctl_thing_fetch(struct ctl_options *options, const struct ctl_thing_kind *kind);

/* ---- for readers of options; `body` is the field of struct ctl_arguments ---- */

/** Set a member, which is taken over. NULL is refused, as text that is not UTF-8. */
void ctl_thing_set(void *body, const char *key, json_t *value, const struct argp_state *state);
/** Add to a member that is a list, likewise. */
void ctl_thing_add(void *body, const char *key, json_t *value, const struct argp_state *state);
/** Reads "a,b" into `roles`; "" is none. */
ctl_usage_reader ctl_thing_read_roles;
/** Reads "on" or "off" into `scram`. */
ctl_usage_reader ctl_thing_read_scram;
/** Reads a distinguished name, or "none", into `certificate`. */
ctl_usage_reader ctl_thing_read_certificate;

extern const struct ctl_usage_item ctl_takes_name[];

/** The four commands of a kind, of list_doc, create_doc, alter_doc, delete_doc and its options. */
#define CTL_THING_VERBS(noun, of, ITEMS, CREATE_ITEMS, ALTER_ITEMS)                                \
	const struct ctl_verb ctl_##noun##_list = {                                                \
		.doc = list_doc, .run = ctl_thing_list, .kind = &(of), .lists = true};             \
	const struct ctl_verb ctl_##noun##_create = {                                              \
		.doc = create_doc,                                                                 \
		.items = {ctl_takes_name, ITEMS, CREATE_ITEMS, ctl_takes_dry_run},                 \
		.run = ctl_thing_create,                                                           \
		.kind = &(of)};                                                                    \
	const struct ctl_verb ctl_##noun##_alter = {                                               \
		.doc = alter_doc,                                                                  \
		.items = {ctl_takes_name, ITEMS, ALTER_ITEMS, ctl_takes_dry_run},                  \
		.run = ctl_thing_alter,                                                            \
		.kind = &(of)};                                                                    \
	const struct ctl_verb ctl_##noun##_delete = {                                              \
		.doc = delete_doc,                                                                 \
		.items = {ctl_takes_name, ctl_takes_dry_run, ctl_takes_yes},                       \
		.run = ctl_thing_delete,                                                           \
		.kind = &(of),                                                                     \
		.destroys = true}

#endif
