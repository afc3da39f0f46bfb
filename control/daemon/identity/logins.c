/*
 * Authorization codes and the families of refresh tokens that they become (RFC 9700 §4.5, §4.14).
 * Owns nothing. The times are those of the records. An access token counts only while its family
 * is there, so whatever ends a family, be it lack of room, errs on the safe side.
 *
 * A second use is refused and has an effect all the same: a caller that overlooks the difference
 * then hands out nothing.
 */
#include "control/daemon/identity/internal.h"

#include <string.h>

#define CODE_KEPT_MS 600000 /* so long a second use is told from an unknown code */
#define OF_ONE_MAX 64	    /* codes, and families, of one user: nobody crowds the others out */

static bool is_same(const json_t *thing, const json_t *args, const char *member)
{
	return strcmp(ctl_json_word(thing, member), ctl_json_word(args, member)) == 0;
}

static void take(json_t *to, const json_t *from, const char *member)
{
	const char *text = json_string_value(json_object_get(from, member));

	if (text != NULL)
		ctl_json_set(to, member, json_string(text));
}

static uint64_t end_of(enum ctl_identity_kind kind, const json_t *thing)
{
	return kind == CTL_IDENTITY_CODE ? ctl_json_number(thing, "created_ms") + CODE_KEPT_MS
					 : ctl_json_number(thing, "expires_ms");
}

/*
 * Drop what is over; then, for want of room, what would be next: the subject's own, or anybody's.
 */
static void make_room(const struct deed *deed, enum ctl_identity_kind kind, const char *subject)
{
	json_t *things = ctl_identity_list(deed->identity, kind);
	const json_t *next = NULL;
	const json_t *next_own = NULL;
	size_t own_count = 0;

	for (size_t i = 0; i < json_array_size(things); i++) {
		const json_t *thing = json_array_get(things, i);
		uint64_t end_ms = end_of(kind, thing);

		if (end_ms < deed->settled_ms) {
			ctl_thing_drop(deed, kind, thing);
			continue;
		}
		if (next == NULL || end_ms < end_of(kind, next))
			next = thing;
		if (strcmp(ctl_json_word(thing, "subject"), subject) != 0)
			continue;
		own_count++;
		if (next_own == NULL || end_ms < end_of(kind, next_own))
			next_own = thing;
	}
	if (own_count >= OF_ONE_MAX) {
		ctl_thing_drop(deed, kind, next_own);
	} else if (json_object_size(deed->identity->things[kind]) == ctl_identity_kinds[kind].max) {
		ctl_thing_drop(deed, kind, next);
	}
	json_decref(things);
}

static bool refuse(const struct deed *deed, const char *cause)
{
	return ctl_identity_refuse(deed->outcome, "bad-grant", "%s: log in again", cause);
}

bool ctl_login_issue(const struct deed *deed)
{
	static const char *const kept[] = {"client", "subject", "redirect", "challenge", "scope"};
	const char *name = ctl_json_word(deed->args, "code");
	const char *subject = ctl_json_word(deed->args, "subject");
	const json_t *user = ctl_identity_find_subject(deed->identity, subject);
	json_t *code;

	if (!ctl_identity_kinds[CTL_IDENTITY_CODE].agrees(deed->identity, deed->args,
							  deed->outcome))
		return false;
	if (json_is_integer(json_object_get(deed->args, "issued")) &&
	    ctl_json_number(deed->args, "issued") <= ctl_json_number(user, "since"))
		return refuse(deed, "the user's password was changed or revoked meanwhile");
	if (ctl_identity_find(deed->identity, CTL_IDENTITY_CODE, name) != NULL)
		return refuse(deed, "this code was issued before");
	make_room(deed, CTL_IDENTITY_CODE, subject);
	code = ctl_thing_new(deed, name);
	for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++)
		take(code, deed->args, kept[i]);
	ctl_thing_put(deed, CTL_IDENTITY_CODE, code);
	return true;
}

/* Keep a family with its newest refresh token, and tell of it. Takes it over. */
static void renew(const struct deed *deed, json_t *family, const char *refresh)
{
	uint64_t idle_ms = deed->at_ms + CTL_IDENTITY_FAMILY_IDLE_MS;
	uint64_t last_ms = ctl_json_number(family, "created_ms") + CTL_IDENTITY_FAMILY_LIFE_MS;
	uint64_t end_ms = idle_ms < last_ms ? idle_ms : last_ms;
	json_t *values = deed->outcome->values;

	end_ms = end_ms < INT64_MAX ? end_ms : INT64_MAX;
	ctl_json_set(family, "refresh", json_string(refresh));
	ctl_json_set(family, "expires_ms", ctl_json_whole(end_ms));
	take(values, family, "subject");
	take(values, family, "scope");
	take(values, deed->args, "family");
	ctl_json_set(values, "expires_ms", ctl_json_whole(end_ms));
	ctl_thing_put(deed, CTL_IDENTITY_FAMILY, family);
}

/* Somebody else has had it. Which of the two is the thief is not known, so both lose. */
static bool refuse_reuse(const struct deed *deed, const json_t *used, const char *family_name,
			 const char *problem)
{
	const json_t *family = ctl_identity_find(deed->identity, CTL_IDENTITY_FAMILY, family_name);

	take(deed->outcome->values, used, "subject");
	if (family != NULL)
		ctl_thing_drop(deed, CTL_IDENTITY_FAMILY, family);
	return ctl_identity_refuse(deed->outcome, problem,
				   "it was used before, so that login has ended: log in again");
}

bool ctl_login_redeem(const struct deed *deed)
{
	const json_t *args = deed->args;
	const json_t *code =
		ctl_identity_find(deed->identity, CTL_IDENTITY_CODE, ctl_json_word(args, "code"));
	const char *name = ctl_json_word(args, "family");
	uint64_t made_ms = ctl_json_number(code, "created_ms");
	json_t *family;

	if (code == NULL)
		return refuse(deed, "the code is not known");
	/* First: whoever has only seen the code cannot end the login with it. */
	if (!is_same(code, args, "client") || !is_same(code, args, "redirect") ||
	    !is_same(code, args, "challenge"))
		return refuse(deed, "the code is for another client, redirect or verifier");
	if (json_object_get(code, "family") != NULL)
		return refuse_reuse(deed, code, ctl_json_word(code, "family"), "code-reused");
	if (deed->at_ms > made_ms + CTL_IDENTITY_CODE_LIFE_MS ||
	    made_ms > deed->at_ms + CTL_IDENTITY_CODE_LIFE_MS)
		return refuse(deed, "the code has expired, or the daemons' clocks differ");
	if (ctl_identity_find(deed->identity, CTL_IDENTITY_FAMILY, name) != NULL)
		return refuse(deed, "another login has this family");
	make_room(deed, CTL_IDENTITY_FAMILY, ctl_json_word(code, "subject"));
	family = ctl_thing_new(deed, name);
	take(family, code, "client");
	take(family, code, "subject");
	take(family, code, "scope");
	renew(deed, family, ctl_json_word(args, "refresh"));
	ctl_thing_set(deed, CTL_IDENTITY_CODE, code, "family", json_string(name));
	return true;
}

bool ctl_login_refresh(const struct deed *deed)
{
	const char *name = ctl_json_word(deed->args, "family");
	const json_t *family = ctl_identity_find(deed->identity, CTL_IDENTITY_FAMILY, name);

	if (family == NULL || !is_same(family, deed->args, "client"))
		return refuse(deed, "the refresh token is not known, or is another client's");
	if (!is_same(family, deed->args, "refresh"))
		return refuse_reuse(deed, family, name, "refresh-reused");
	if (deed->at_ms > ctl_json_number(family, "expires_ms"))
		return refuse(deed, "the refresh token has expired");
	renew(deed, json_copy((json_t *)family), ctl_json_word(deed->args, "next"));
	return true;
}

/* One that is not there is as good as revoked (RFC 7009 §2.2). */
bool ctl_login_revoke(const struct deed *deed)
{
	const json_t *family = ctl_identity_find(deed->identity, CTL_IDENTITY_FAMILY,
						 ctl_json_word(deed->args, "family"));

	if (family != NULL) {
		take(deed->outcome->values, family, "subject");
		ctl_thing_drop(deed, CTL_IDENTITY_FAMILY, family);
	}
	return true;
}
