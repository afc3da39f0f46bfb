/*
 * Which tokens no longer count. Owns nothing.
 *
 * A user or client has `since`: its tokens from before that offset are void. That takes no room.
 * The rest is in one table, under the names "token ID", "subject SUBJECT" and "all"; the last two
 * void what was issued before they were made. A full table never refuses: it revokes more, with
 * fewer entries. First those of the subject who has the most become one; else all do.
 */
#include "control/daemon/identity/internal.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define BASE_MAX ((uint64_t)1 << 46) /* a ticket has 48 bits for a position */
#define SKEW_MS 60000 /* a token is taken for 30 s after its end, by a clock that may be behind */

static json_t *table_of(const struct ctl_identity *identity)
{
	return identity->things[CTL_IDENTITY_REVOCATION];
}

static bool is_full(const struct deed *deed)
{
	return json_object_size(table_of(deed->identity)) ==
	       ctl_identity_kinds[CTL_IDENTITY_REVOCATION].max;
}

void ctl_revoke_tickets(const struct deed *deed, const char *subject)
{
	seal_policy_revoke(&deed->identity->policy, subject, deed->offset);
}

/* A new entry covers what `old` did, even if the clock of this record is behind that one's. */
static void cover(json_t *entry, const json_t *old)
{
	uint64_t old_ms = ctl_json_number(old, "created_ms");

	if (old_ms > ctl_json_number(entry, "created_ms"))
		ctl_json_set(entry, "created_ms", ctl_json_whole(old_ms));
}

/* The tokens that a subject has now. There is room for an entry. */
static void revoke_tokens(const struct deed *deed, const char *subject)
{
	enum ctl_identity_kind kind = ctl_identity_kind_of(subject);
	const json_t *holder = ctl_identity_find_subject(deed->identity, subject);

	if (json_object_get(holder, "since") != NULL) /* a built-in client has no tokens */
		ctl_thing_set(deed, kind, holder, "since", ctl_json_whole(deed->offset));
	if (kind == CTL_IDENTITY_KINDS) {
		char *name = ctl_heap_print("subject %s", subject);
		json_t *entry = ctl_thing_new(deed, name);

		cover(entry, json_object_get(table_of(deed->identity), name));
		ctl_thing_put(deed, CTL_IDENTITY_REVOCATION, entry);
		free(name);
	}
	ctl_revoke_tickets(deed, strchr(subject, ':')[1] != '\0' ? subject : NULL);
}

/* Drop the entries of tokens that have expired. @return how many each subject has left. */
static json_t *sweep(const struct deed *deed)
{
	json_t *table = table_of(deed->identity);
	json_t *counts = json_object();
	const char *name;
	json_t *entry;
	void *next;

	json_object_foreach_safe(table, next, name, entry)
	{
		const char *subject = json_string_value(json_object_get(entry, "subject"));

		if (json_object_get(entry, "expires_ms") != NULL &&
		    ctl_json_number(entry, "expires_ms") + SKEW_MS < deed->settled_ms) {
			(void)json_object_del(table, name);
		} else if (subject != NULL) {
			ctl_json_set(counts, subject,
				     ctl_json_whole(ctl_json_number(counts, subject) + 1));
		}
	}
	return counts;
}

/* The subject with the most, the first by name among equals; NULL: none has two. */
static const char *find_most(json_t *counts)
{
	const char *most = NULL;
	json_int_t highest = 1;
	const char *subject;
	json_t *count;

	json_object_foreach(counts, subject, count)
	{
		json_int_t number = json_integer_value(count);

		if (number > highest ||
		    (number == highest && most != NULL && strcmp(subject, most) < 0)) {
			most = subject;
			highest = number;
		}
	}
	return most;
}

static void revoke_everything(const struct deed *deed)
{
	json_t *all = ctl_thing_new(deed, "all");
	const char *name;
	json_t *entry;

	json_object_foreach(table_of(deed->identity), name, entry)
	{
		cover(all, entry);
	}
	(void)json_object_clear(table_of(deed->identity));
	ctl_thing_put(deed, CTL_IDENTITY_REVOCATION, all);
	ctl_revoke_tickets(deed, NULL);
}

uint64_t ctl_identity_position(const struct ctl_identity *identity, uint64_t offset)
{
	return identity->base + offset;
}

/* The base follows the clock, which outruns any log that averages under a record a millisecond. */
void ctl_identity_revoke_lost(struct ctl_identity *identity, uint64_t offset, uint64_t at_ms)
{
	identity->base = qr_later(identity->base, qr_earlier(at_ms, BASE_MAX));
	(void)json_object_clear(identity->things[CTL_IDENTITY_CODE]);
	(void)json_object_clear(identity->things[CTL_IDENTITY_FAMILY]);
	revoke_everything(&(struct deed){.identity = identity,
					 .offset = ctl_identity_position(identity, offset),
					 .at_ms = at_ms});
}

/* Only a full table is swept: one daemon whose clock is far ahead then rarely revives a token. */
static void make_room(const struct deed *deed)
{
	json_t *counts = is_full(deed) ? sweep(deed) : NULL;

	if (is_full(deed)) {
		const char *most = find_most(counts);

		if (most != NULL) {
			ctl_thing_drop_all(deed, CTL_IDENTITY_REVOCATION, "subject", most);
			revoke_tokens(deed, most);
		} else {
			revoke_everything(deed);
		}
		ctl_json_set(deed->outcome->values, "widened",
			     json_string(most != NULL ? most : "all"));
	}
	json_decref(counts);
}

void ctl_revoke_all_of(const struct deed *deed, const char *subject)
{
	if (ctl_identity_kind_of(subject) == CTL_IDENTITY_KINDS)
		make_room(deed);
	ctl_thing_drop_all(deed, CTL_IDENTITY_CODE, "subject", subject);
	ctl_thing_drop_all(deed, CTL_IDENTITY_FAMILY, "subject", subject);
	revoke_tokens(deed, subject);
}

bool ctl_revoke_subject(const struct deed *deed)
{
	const char *subject = ctl_json_word(deed->args, "subject");
	enum ctl_identity_kind kind = ctl_identity_kind_of(subject);

	if (kind != CTL_IDENTITY_KINDS &&
	    !ctl_identity_has(deed->identity, kind, strchr(subject, ':') + 1, deed->outcome))
		return false;
	ctl_revoke_all_of(deed, subject);
	return true;
}

bool ctl_revoke_token(const struct deed *deed)
{
	const char *subject = json_string_value(json_object_get(deed->args, "subject"));
	const json_t *expires_ms = json_object_get(deed->args, "expires_ms");
	char *name = ctl_heap_print("token %s", ctl_json_word(deed->args, "id"));
	const json_t *old = json_object_get(table_of(deed->identity), name);
	json_t *entry = ctl_thing_new(deed, name);

	if (subject != NULL)
		ctl_json_set(entry, "subject", json_string(subject));
	if (json_is_integer(expires_ms))
		ctl_json_set(entry, "expires_ms", json_deep_copy(expires_ms));
	if (old == NULL) {
		make_room(deed);
	} else {
		/* Two tokens may have one id. What they do not share is no longer known. */
		if (!json_equal(json_object_get(old, "subject"), json_object_get(entry, "subject")))
			(void)json_object_del(entry, "subject");
		if (!json_equal(json_object_get(old, "expires_ms"), expires_ms))
			(void)json_object_del(entry, "expires_ms");
		cover(entry, old);
	}
	ctl_thing_put(deed, CTL_IDENTITY_REVOCATION, entry);
	ctl_revoke_tickets(deed, subject);
	free(name);
	return true;
}

/* Whether an entry, named by a word and the first bytes of a text, voids the token. */
static bool voids(const struct ctl_identity *identity, const struct ctl_identity_token *token,
		  const char *word, size_t subject_bytes)
{
	char *name = ctl_heap_print("%s%.*s", word, (int)subject_bytes, token->subject);
	const json_t *entry = json_object_get(table_of(identity), name);

	free(name);
	if (entry == NULL)
		return false;
	return token->issued != 0 ? token->issued <= ctl_json_number(entry, "created")
				  : token->issued_ms <= ctl_json_number(entry, "created_ms");
}

static bool is_listed(const struct ctl_identity *identity, const char *id)
{
	char *name = ctl_heap_print("token %s", id);
	bool found = json_object_get(table_of(identity), name) != NULL;

	free(name);
	return found;
}

bool ctl_identity_is_revoked(const struct ctl_identity *identity,
			     const struct ctl_identity_token *token)
{
	const char *subject = token->subject;
	const json_t *holder = ctl_identity_find_subject(identity, subject);

	if ((token->id != NULL && is_listed(identity, token->id)) ||
	    voids(identity, token, "all", 0))
		return true;
	if (token->family != NULL &&
	    ctl_identity_find(identity, CTL_IDENTITY_FAMILY, token->family) == NULL)
		return true;
	if (ctl_identity_kind_of(subject) != CTL_IDENTITY_KINDS) {
		return json_object_get(holder, "since") == NULL ||
		       token->issued <= ctl_json_number(holder, "since");
	}
	return voids(identity, token, "subject ", strlen(subject)) ||
	       voids(identity, token, "subject ", strcspn(subject, ":") + 1);
}
