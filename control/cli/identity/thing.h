/*
 * Users, clients, roles and issuers are listed, created, altered and deleted alike. A kind says
 * what differs; the options of its commands fill the body of the request.
 */
#ifndef CTL_CLI_THING_H
#define CTL_CLI_THING_H

#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"

struct ctl_thing_kind {
	const char *noun; /* "user": its route is /v1/users, and its list is `users` */
	const struct ctl_row_column *columns;
	/** Add the rows of one, where a table cannot show it as it is. Or NULL. */
	void (*add_rows)(json_t *rows, json_t *thing);
	/** Add what comes from a prompt or a file to the body. */
	enum ctl_exit (*complete)(struct ctl_arguments *arguments, bool creates);
	/** Do what follows from the answer to a change. Or NULL. */
	enum ctl_exit (*conclude)(const struct ctl_arguments *arguments, json_t *answer);
};

extern const struct ctl_thing_kind ctl_users;
extern const struct ctl_thing_kind ctl_clients;
extern const struct ctl_thing_kind ctl_roles;
extern const struct ctl_thing_kind ctl_issuers;

/* What the commands do, with the kind that their struct ctl_verb names. */
enum ctl_exit ctl_thing_list(struct ctl_arguments *arguments);
enum ctl_exit ctl_thing_prepare(struct ctl_arguments *arguments);
enum ctl_exit ctl_thing_show(const struct ctl_arguments *arguments, json_t *answer);

/** Read a password or a secret, as ctl_secrets_read does, into this member of the body. */
enum ctl_exit ctl_thing_add_secret(struct ctl_arguments *arguments, const char *file,
				   const char *key);

/** All of a kind, as the daemon has them; NULL: why not has been told. A new reference. */
json_t *ctl_thing_fetch(struct ctl_options *options, const struct ctl_thing_kind *kind);

extern const struct ctl_usage_item ctl_takes_name[];

/** What every command that changes one of a kind has. */
#define CTL_THING_CHANGE(of, name)                                                                 \
	.object = ctl_takes_name, .kind = &(of), .action = &ctl_action_##name,                     \
	.show = ctl_thing_show

/** The four commands of a kind, of list_doc, create_doc, alter_doc, delete_doc and its options. */
#define CTL_THING_VERBS(noun, of, ITEMS, ALTER_ITEMS, ...)                                         \
	const struct ctl_verb ctl_##noun##_list = {                                                \
		.doc = list_doc, .run = ctl_thing_list, .kind = &(of), .lists = true};             \
	const struct ctl_verb ctl_##noun##_create = {CTL_THING_CHANGE(of, create_##noun),          \
						     .doc = create_doc, .items = {ITEMS},          \
						     .prepare = ctl_thing_prepare, __VA_ARGS__};   \
	const struct ctl_verb ctl_##noun##_alter = {                                               \
		CTL_THING_CHANGE(of, alter_##noun), .doc = alter_doc,                              \
		.items = {ITEMS, ALTER_ITEMS}, .prepare = ctl_thing_prepare, __VA_ARGS__};         \
	const struct ctl_verb ctl_##noun##_delete = {                                              \
		CTL_THING_CHANGE(of, delete_##noun), .doc = delete_doc,                            \
		.loss = "this deletes the " #noun " for good"}

#endif
