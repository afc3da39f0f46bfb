/*
 * The records that make an identity (docs/formats/control.md; *: needed). HASH is 16 to 128
 * characters of hexadecimal or base64url, made by whoever writes the record: no secret comes here.
 *
 *	user.create, .alter	name*, password (as ctl_password_hash gives it), roles, uid
 *	client.create, .alter	name*, secret (HASH; needed unless public), roles, redirects, public
 *				Both take `scram`, which a new secret without one removes.
 *				Both take `grant` and `revoke`, which edit their own `grants`.
 *				A user takes `scram_sha_256` and `scram_sha_512`.
 *	role.create, .alter	name*, grants: [{resource*, verbs*, pattern}]
 *	issuer.create, .alter	name*, url*, audience*, and the rest of shared/token/issuer.h;
 *				`secret` is sealed
 *	key.create, .alter	name* (`kid`), public* (JWK), sealed* (text), under (number of the
 *				cluster's key); first (only if there is none: "key-exists"), alone
 *				(all others go). The key before gets `retired_ms`.
 *	KIND.delete		name*
 *	quota.alter		name*, append_rate, read_rate; it also creates and deletes
 *	security.mode		mode*: it only rises
 *	code.issue		code* (HASH), client*, subject*, redirect*, challenge*, scope,
 *				issued (the position when the password was looked up)
 *	code.redeem		code*, client*, redirect*, challenge* (S256 of the verifier),
 *				family* (HASH: a new name), refresh* (HASH)
 *	family.refresh		family*, client*, refresh* (what was presented), next* (HASH)
 *	family.revoke		family*
 *	token.revoke		id* (`jti`), subject and expires_ms (where they are known)
 *	subject.revoke		subject*: its tokens, codes, families and tickets until now
 *
 * An alter needs only the name, and null removes a member. code.redeem and family.refresh give
 * {subject, family, expires_ms, scope}; they refuse with "bad-grant", or with "code-reused" or
 * "refresh-reused", which also end the family. Any other `refresh` than the newest counts as reuse,
 * and access tokens show the family's name: so make that name a hash of a part of the refresh token
 * that stays the same, and only its holders can name the family.
 */
#ifndef CTL_IDENTITY_RECORD_H
#define CTL_IDENTITY_RECORD_H

#include "control/daemon/identity/identity.h"
#include "control/shared/base/limits.h"

#define CTL_IDENTITY_CODE_LIFE_MS 60000ull
#define CTL_IDENTITY_FAMILY_IDLE_MS (7 * 86400000ull)  /* without a refresh */
#define CTL_IDENTITY_FAMILY_LIFE_MS (30 * 86400000ull) /* at most */
#define CTL_IDENTITY_DETAIL_MAX 511

struct ctl_identity_record {
	const char *type;
	const json_t *args; /* an object */
	uint64_t offset;    /* above that of the record before */
	uint64_t at_ms;
	uint64_t ahead_ms; /* `at_ms` may be too late by this much */
};

struct ctl_identity_outcome {
	char problem[32]; /* "": it was accepted */
	char detail[CTL_IDENTITY_DETAIL_MAX + 1];
	json_t *values; /* an object of the caller's, which gets what the record gives */
};

struct ctl_identity *ctl_identity_create(void);
/** For a rehearsal. Cheap: the two share their things. */
struct ctl_identity *ctl_identity_copy(const struct ctl_identity *identity);
/** NULL is fine. */
void ctl_identity_destroy(struct ctl_identity *identity);

/** The argument that says what a record of this type is about; NULL: it is none of these. */
const char *ctl_identity_about(const char *type);
/** A record of one of these types. False: it was refused. */
bool ctl_identity_apply(struct ctl_identity *identity, const struct ctl_identity_record *record,
			struct ctl_identity_outcome *outcome);
/**
 * After a restore: void all tokens, tickets and logins, also those that the lost records issued.
 */
void ctl_identity_revoke_lost(struct ctl_identity *identity, uint64_t offset, uint64_t at_ms);
/**
 * Put "(hidden)" in the place of the secrets among the `args` of a whole record, as it stands in
 * the control log. Any other JSON stays as it is.
 */
void ctl_identity_hide(json_t *record);

/** The lowest version, from 3, that a record with this type and these arguments can have. */
int ctl_identity_record_version(const char *type, const json_t *args);

/** As one JSON object: a new reference. */
json_t *ctl_identity_save(const struct ctl_identity *identity);
/** NULL: not what save made. */
struct ctl_identity *ctl_identity_restore(const json_t *saved);
/** What must hold once the records before `next` were applied, and does not; NULL: all holds. */
const char *ctl_identity_broken(const struct ctl_identity *identity, uint64_t next);

#endif
