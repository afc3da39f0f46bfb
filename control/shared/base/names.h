/*
 * The full names behind aliases (consensus/seal/alias.h), as far as this process knows them.
 * Programs work with aliases, and convert names where they enter and leave. Any thread.
 */
#ifndef CTL_BASE_NAMES_H
#define CTL_BASE_NAMES_H

#include "consensus/seal/alias.h"

#include <jansson.h>

#define CTL_NAME_PROPERTY "name" /* of a log: its full name */

struct ctl_name {
	char text[256]; /* a group with a longer name is shown by its alias */
};

/** Add a name to an object, under its alias. Ignores names that need none or are not text. */
void ctl_names_add(json_t *table, struct qr_span name);
/** Replace the table of the names in use. Takes the reference; the table must not change again. */
void ctl_names_keep(json_t *table);
/** A new reference to that table, or NULL. */
json_t *ctl_names_kept(void);
/** Remember a name that the table may lack, until 1024 others have followed. */
void ctl_names_learn(struct qr_span name);
/** Have this thread call `load` when it meets an unknown alias, at most every five seconds. */
void ctl_names_set_loader(void (*load)(void *context), void *context);

/** As seal_log_name, and remembers the name. Accepts NULL. */
const char *ctl_names_enter(const char *log, char room[QR_NAME_MAX + 1]);
/** The same for a consumer group. Only the names of Kafka's existing groups become aliases. */
const char *ctl_names_enter_group(const char *group, char room[QR_NAME_MAX + 1]);

/** The name behind an alias; "" if it is unknown or `alias` is none. Accepts NULL. */
struct ctl_name ctl_names_find(const char *alias);
/** The full name, unless that would enter as another log, as "_control" does; else `name`. */
struct ctl_name ctl_names_show(const char *name);
/** Replace the aliases in a text as ctl_names_show does. Takes the allocation, and returns one. */
char *ctl_names_expand(char *text);
/** The same for those aliases that `may_show` accepts. */
char *ctl_names_expand_if(char *text, bool (*may_show)(const void *context, const char *alias),
			  const void *context);
/** Add `log_name` and `group_name` if the object's `log` and `group` are known aliases. */
json_t *ctl_names_annotate(json_t *object);
#define CTL_NAME_ROW(member)                                                                       \
	CTL_ROW(TEXT, member##_name, "The full name, if '" #member "' is an alias", ,              \
		.optional = true)

#endif
