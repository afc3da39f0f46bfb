/*
 * Who there is and what each may do: the part of the control state that records of version 3 make
 * (control/daemon/identity/record.h lists them). Deterministic; no I/O, no clock, no randomness.
 *
 * Things are JSON objects, found by kind and name. Each has the arguments of the record that made
 * it, as altered since, and `created` (that record's offset) and `created_ms`. A list or flag that
 * was not given is empty or false; any other member that was not given is absent. Things never
 * change in place: whoever needs one behind the state's lock takes a reference.
 *
 * Threads and lifetime: as control/daemon/state/state.h.
 */
#ifndef CTL_IDENTITY_IDENTITY_H
#define CTL_IDENTITY_IDENTITY_H

#include "consensus/seal/policy.h"
#include "control/shared/base/rights.h"

#include <jansson.h>

#define CTL_IDENTITY_NAME_MAX 40     /* with "client:" in front it fits a ticket */
#define CTL_IDENTITY_SUBJECT_MAX 300 /* an issuer's name, ':', and 255 bytes of `sub` */

enum ctl_identity_kind {
	CTL_IDENTITY_USER,
	CTL_IDENTITY_CLIENT, /* quorate-cli and quorate-page have "built_in": true, no redirects */
	CTL_IDENTITY_ROLE,   /* admin, operator, writer and reader have "built_in": true */
	CTL_IDENTITY_ISSUER,
	CTL_IDENTITY_KEY,    /* signs our tokens; its name is the `kid` */
	CTL_IDENTITY_CODE,   /* its name is the code's hash */
	CTL_IDENTITY_FAMILY, /* of refresh tokens: one login */
	CTL_IDENTITY_REVOCATION,
	CTL_IDENTITY_QUOTA,
	CTL_IDENTITY_KINDS
};

struct ctl_identity;

/** The members of a user for imported SCRAM credentials, of SHA-256 and SHA-512. */
#define CTL_IDENTITY_SCRAM(is_sha512) ((is_sha512) ? "scram_sha_512" : "scram_sha_256")

/* ---- looking ---- */

/** NULL: there is none. It has its hashed or sealed secrets. */
const json_t *ctl_identity_find(const struct ctl_identity *identity, enum ctl_identity_kind kind,
				const char *name);
/** All of a kind by name, likewise; a new reference. */
json_t *ctl_identity_list(const struct ctl_identity *identity, enum ctl_identity_kind kind);
/** The user or client that "user:NAME" or "client:NAME" is; NULL: there is none. */
const json_t *ctl_identity_find_subject(const struct ctl_identity *identity, const char *subject);
/** Whether any user is a local one. */
bool ctl_identity_has_uids(const struct ctl_identity *identity);
/** The user that a local user is; NULL: none. */
const json_t *ctl_identity_find_uid(const struct ctl_identity *identity, uint32_t uid);
/** The user or client whose `certificate` is this name; or NULL. `name` may be NULL. */
const json_t *ctl_identity_find_certificate(const struct ctl_identity *identity, const json_t *name,
					    enum ctl_identity_kind *ret_kind);
/** The thing whose unique member, such as an issuer's `url`, has this value; or NULL. */
const json_t *ctl_identity_find_by(const struct ctl_identity *identity, enum ctl_identity_kind kind,
				   const char *member, const json_t *value);
/** The key that signs: the newest. NULL: there is none yet. */
const json_t *ctl_identity_signing_key(const struct ctl_identity *identity);
/** The table of control/shared/base/quotas.h, which does change in place. */
const json_t *ctl_identity_quotas(const struct ctl_identity *identity);
/** The mode, and the tickets that are void: what nodes are told. */
const struct seal_policy *ctl_identity_policy(const struct ctl_identity *identity);

/* ---- rights ---- */

enum ctl_identity_resource {
	CTL_IDENTITY_ON_LOGS,
	CTL_IDENTITY_ON_NODES,
	CTL_IDENTITY_ON_SERVICES,
	CTL_IDENTITY_ON_IDENTITY,
	CTL_IDENTITY_ON_AUDIT,
	CTL_IDENTITY_ON_CONSUMER_GROUPS,
};

/** The verb `trim`. It becomes SEAL_TRIM in a ticket, and CTL_RIGHT_TRIM in a gateway's session. */
#define CTL_IDENTITY_TRIM (1u << 10)
#define CTL_IDENTITY_VERSION_TRIM 7 /* the control state that knows this verb */
/** The verbs that allow a trim through a daemon. */
#define CTL_IDENTITY_TRIM_VERBS (SEAL_ADMIN | CTL_RIGHT_DELETE | CTL_IDENTITY_TRIM)
/** The verbs that let a subject see a log. `create` and `transact` do not. */
#define CTL_IDENTITY_LOG_VERBS                                                                     \
	(SEAL_APPEND | SEAL_READ | CTL_RIGHT_DESCRIBE | CTL_IDENTITY_TRIM_VERBS)
/** The other verbs. In a ticket, CTL_IDENTITY_CONSUME becomes SEAL_GROUP. */
enum { CTL_IDENTITY_REGISTER = 1 << 3, CTL_IDENTITY_CALL = 1 << 4, CTL_IDENTITY_CONSUME = 1 << 5 };
/** Beside the verbs of a need: the grants that stand for ACLs do not count. */
#define CTL_IDENTITY_NO_ACLS (1u << 15)
/** Likewise: the name is a pattern. The answer then does not depend on shared/base/names.h. */
#define CTL_IDENTITY_OF_PATTERN (1u << 14)

struct ctl_identity_who {
	const char *subject;
	const json_t *roles; /* names, besides those of the user or client that it is; or NULL */
};

struct ctl_identity_need {
	enum ctl_identity_resource resource;
	unsigned verb;	  /* of several bits any one will do */
	const char *name; /* of the log, service or consumer group; NULL: any will do */
};

/**
 * Default deny. No role covers the cluster's own logs, but `read` on the audit covers reading
 * `_audit`. A prefix covers the gateways' logs only for a subject with `admin` on nodes.
 * @return the name of the first role that permits it, borrowed; NULL: none does.
 */
const char *ctl_identity_may(const struct ctl_identity *identity,
			     const struct ctl_identity_who *who,
			     const struct ctl_identity_need *need);
/**
 * The names of all its roles that exist, each once; a new reference. The `grants` of a user or
 * client are a role of its own, which is named like the subject.
 */
json_t *ctl_identity_roles(const struct ctl_identity *identity, const struct ctl_identity_who *who);
/** Its rights in a gateway: {pattern: sum of enum seal_right and CTL_RIGHT_*}, a new reference. */
json_t *ctl_identity_patterns(const struct ctl_identity *identity,
			      const struct ctl_identity_who *who);
/**
 * Add its rights to a ticket of seal_ticket_for: `monitors`, and the grants. `admin` on nodes gives
 * SEAL_ADMIN, which is about members, on "*".
 * @param logs  NULL: all patterns; else a list of names, and the ticket covers only those
 *              logs. It keeps all patterns of consumer groups.
 * @return false: they do not fit, and the ticket is of no use.
 */
QR_MUST_USE bool ctl_identity_grant(const struct ctl_identity *identity,
				    const struct ctl_identity_who *who, const json_t *logs,
				    struct seal_ticket *ticket);
/**
 * Nodes cannot match every prefix against an alias. Add each of these logs that only such a prefix
 * covers, as far as the ticket has room.
 */
void ctl_identity_grant_aliases(const struct ctl_identity *identity,
				const struct ctl_identity_who *who, const json_t *aliases,
				struct seal_ticket *ticket);
/**
 * Who could do what before and cannot after: [{subject, verb, resource}], a new reference. The
 * resource is "nodes", say, or "logs:PATTERN"; an issuer's people are "ISSUER:CLAIM=VALUE".
 */
json_t *ctl_identity_losses(const struct ctl_identity *before, const struct ctl_identity *after);

/* ---- tokens ---- */

/**
 * Tokens, tickets and revocations are ordered by positions. A position is an offset of the control
 * log plus a base that rises with each restore, because the offsets then repeat.
 */
uint64_t ctl_identity_position(const struct ctl_identity *identity, uint64_t offset);

/**
 * A token whose signature and times were found good. Ours carry `issued` as a claim, so that no
 * clock decides whether they are older than a revocation, or than the user who has their name now.
 */
struct ctl_identity_token {
	const char *subject;
	const char *id;	    /* `jti`; or NULL */
	const char *family; /* `fam` of ours; or NULL */
	uint64_t issued;    /* ours: the position of the state that vouched for it; else 0 */
	uint64_t issued_ms; /* another issuer's: `iat`; 0: it has none */
};

/**
 * Whether it was revoked, or its user, client or family is no more. A state whose position is
 * below `issued` may not know them yet: let it catch up first.
 */
bool ctl_identity_is_revoked(const struct ctl_identity *identity,
			     const struct ctl_identity_token *token);

#endif
