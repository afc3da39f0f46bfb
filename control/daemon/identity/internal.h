/*
 * An identity, between the files that make it. One mechanism serves all kinds of things: kinds.c
 * describes their members, forms.c checks records and snapshots by those descriptions, things.c
 * creates, alters and deletes. logins.c and revocations.c have the records that do more than that.
 *
 * The order in which a JSON object has its members differs after a restore, so it decides nothing.
 */
#ifndef CTL_IDENTITY_INTERNAL_H
#define CTL_IDENTITY_INTERNAL_H

#include "control/daemon/identity/record.h"
#include "control/shared/base/json.h"

struct ctl_identity {
	struct seal_policy policy;
	uint64_t base;			      /* see ctl_identity_position */
	json_t *things[CTL_IDENTITY_KINDS];   /* objects: by name */
	json_t *built_in[CTL_IDENTITY_KINDS]; /* likewise, or NULL */
};

/** A record, while it is applied. */
struct deed {
	struct ctl_identity *identity;
	enum ctl_identity_kind kind;
	const json_t *args;
	uint64_t offset; /* the record's position: see ctl_identity_position */
	uint64_t at_ms;
	uint64_t settled_ms; /* only what has expired by this time may be forgotten */
	struct ctl_identity_outcome *outcome;
};

/* ---- forms.c ---- */

/** What a value has to be. */
struct form {
	json_type type;	  /* JSON_TRUE: a flag */
	const char *what; /* "'name' takes ..." */
	uint64_t min;	  /* bytes of a text, items of a list */
	uint64_t max;	  /* likewise; or the largest number */
	const char *alphabet;
	const char *const *words;
	const struct form *of;	      /* the items of a list; no two are equal */
	const struct member *members; /* of an object; NULL: any */
	bool (*holds)(const json_t *value);
};

enum trait {
	NEEDED = 1,
	SECRET = 2,
	OWN = 4,     /* the state sets it: no record has it */
	PASSING = 8, /* it says how a thing is created, and is not kept */
	EDIT = 16,   /* it changes another member, and is not kept */
};

struct member {
	const char *name; /* NULL ends a table */
	const struct form *form;
	unsigned traits;
};

extern const struct form ctl_form_name, ctl_form_names, ctl_form_subject, ctl_form_text,
	ctl_form_long_text, ctl_form_hash, ctl_form_password, ctl_form_whole, ctl_form_uid,
	ctl_form_flag, ctl_form_urls, ctl_form_long_line, ctl_form_grants, ctl_form_mappings,
	ctl_form_public_keys, ctl_form_public_key, ctl_form_mode, ctl_form_own_grants,
	ctl_form_labels, ctl_form_quota_name, ctl_form_rate, ctl_form_distinguished;

/**
 * Whether an object has these members and no others; null counts as absent.
 * @param without  members with one of these traits are not known here.
 */
bool ctl_form_check(const struct member *members, unsigned without, const json_t *object,
		    struct ctl_identity_outcome *outcome);

/* ---- kinds.c ---- */

struct kind {
	const char *name;
	const char *plural;
	const struct member *members;
	size_t max;
	/** Whether the thing agrees with itself and the others; or NULL. */
	bool (*agrees)(const struct ctl_identity *identity, const json_t *thing,
		       struct ctl_identity_outcome *outcome);
	/** What follows from a change that was made; `before` or `after` may be NULL. */
	void (*settle)(const struct deed *deed, const json_t *before, const json_t *after);
};

extern const struct kind ctl_identity_kinds[CTL_IDENTITY_KINDS];

struct subject {
	char text[CTL_IDENTITY_NAME_MAX + sizeof("client:")];
};
/** "user:NAME", "client:NAME". */
struct subject ctl_identity_subject(enum ctl_identity_kind kind, const json_t *thing);
/** The things of a kind that are always there; NULL: none. A new reference. */
json_t *ctl_identity_built_in(enum ctl_identity_kind kind);

/* ---- record.c ---- */

/** @param format  "cause: next step". @return false. */
bool ctl_identity_refuse(struct ctl_identity_outcome *outcome, const char *problem,
			 const char *format, ...) __attribute__((format(printf, 3, 4)));
/** Whether there is such a thing. False: the record is refused. */
bool ctl_identity_has(const struct ctl_identity *identity, enum ctl_identity_kind kind,
		      const char *name, struct ctl_identity_outcome *outcome);

/* ---- things.c ---- */

bool ctl_thing_create(const struct deed *deed);
bool ctl_thing_alter(const struct deed *deed);
bool ctl_thing_delete(const struct deed *deed);
bool ctl_thing_set_quota(const struct deed *deed);
bool ctl_thing_create_key(const struct deed *deed);

/** A thing that has a name and the record's offset and time; a new reference. */
json_t *ctl_thing_new(const struct deed *deed, const char *name);
/** In the place of the one with its name. Takes it over. */
void ctl_thing_put(const struct deed *deed, enum ctl_identity_kind kind, json_t *thing);
/** Replace a thing by one that has this member too. Takes `value` over. */
void ctl_thing_set(const struct deed *deed, enum ctl_identity_kind kind, const json_t *thing,
		   const char *member, json_t *value);
/** Remove it, with all that follows from that. */
void ctl_thing_drop(const struct deed *deed, enum ctl_identity_kind kind, const json_t *thing);
/** Likewise all whose member is this text. */
void ctl_thing_drop_all(const struct deed *deed, enum ctl_identity_kind kind, const char *member,
			const char *text);

/* ---- logins.c ---- */

bool ctl_login_issue(const struct deed *deed);
bool ctl_login_redeem(const struct deed *deed);
bool ctl_login_refresh(const struct deed *deed);
bool ctl_login_revoke(const struct deed *deed);

/* ---- revocations.c ---- */

bool ctl_revoke_token(const struct deed *deed);
bool ctl_revoke_subject(const struct deed *deed);
/** End the tokens, codes, families and tickets that a subject has; "ISSUER:": all of an issuer. */
void ctl_revoke_all_of(const struct deed *deed, const char *subject);
/** Its tickets only; NULL: everybody's. Who still has the right gets a new one. */
void ctl_revoke_tickets(const struct deed *deed, const char *subject);

/* ---- identity.c ---- */

/** USER or CLIENT, by how a subject begins; else CTL_IDENTITY_KINDS. */
enum ctl_identity_kind ctl_identity_kind_of(const char *subject);

/* ---- rights.c ---- */

/** The position of a word among words; that of their NULL if it is none of them. */
unsigned ctl_identity_word(const char *const *words, const char *word);
/** The holder of the `grants` behind a name of ctl_identity_roles; NULL: there is none. */
const json_t *ctl_identity_role(const struct ctl_identity *identity, const char *name);
/** The verbs of a grant, as rights. */
unsigned ctl_grant_rights(const json_t *grant);

#endif
