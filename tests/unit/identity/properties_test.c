/*
 * Seeded runs of records that get in each other's way. After each one:
 *   - a daemon that restarts from snapshots has the outcomes and the digest of one that does not;
 *   - whoever has lost a right, or a token, has lost the tickets, and the losses name them;
 *   - a ticket has exactly the rights that a request has;
 *   - a token that was revoked stays so;
 *   - a refusal has changed nothing, unless it is one of reuse.
 */
#include "control/daemon/identity/record.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "tests/unit/control/digest.h"
#include "tests/unit/control/requests.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RUNS 12
#define RECORDS 500
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static const char *const subjects[] = {"user:a",   "user:b",  "client:a",
				       "client:b", "idp-a:a", "idp-b:b"};
static const char *const logs[] = {"log-a", "log-ab", "log-b",	 "other",
				   "else",  "_audit", "_control"};

struct run {
	struct qr_prng prng;
	struct ctl_state *steady;
	struct ctl_state *restless;
	struct ctl_identity_token tokens[COUNT(subjects)]; /* one of each; subject NULL: none yet */
	unsigned rights_lost;
	unsigned tokens_lost;
	unsigned reuses;
};

/* "idp-X:V" has the value V in its claim. A new reference. */
static json_t *mapped_roles(const struct ctl_identity *identity, const char *subject)
{
	char *name = ctl_heap_print("%.5s", subject);
	const json_t *mappings =
		json_object_get(ctl_identity_find(identity, CTL_IDENTITY_ISSUER, name), "mappings");
	json_t *roles = json_array();

	for (size_t i = 0; i < json_array_size(mappings); i++) {
		const json_t *mapping = json_array_get(mappings, i);

		if (strcmp(ctl_json_word(mapping, "value"), subject + 6) == 0)
			ctl_json_append(roles, json_string(ctl_json_word(mapping, "role")));
	}
	free(name);
	return roles;
}

static unsigned rights_on(const struct ctl_identity *identity, const struct ctl_identity_who *who,
			  enum ctl_identity_resource resource, const char *log)
{
	struct ctl_identity_need need = {resource, SEAL_APPEND, log};
	unsigned rights = 0;

	for (; need.verb <= SEAL_ADMIN; need.verb <<= 1)
		rights |= ctl_identity_may(identity, who, &need) != NULL ? need.verb : 0;
	return rights;
}

/* Three bits for the nodes, and for each log. */
static unsigned rights_of(const struct ctl_identity *identity, const char *subject)
{
	json_t *roles = mapped_roles(identity, subject);
	const struct ctl_identity_who who = {subject, roles};
	struct seal_ticket ticket = seal_ticket_for(subject, 0);
	unsigned nodes = rights_on(identity, &who, CTL_IDENTITY_ON_NODES, NULL);
	unsigned all = nodes;

	assert_true(ctl_identity_grant(identity, &who, NULL, &ticket));
	assert_int_equal(ticket.monitors, (nodes & SEAL_READ) != 0);
	for (size_t i = 0; i < COUNT(logs); i++) {
		unsigned rights = rights_on(identity, &who, CTL_IDENTITY_ON_LOGS, logs[i]);
		unsigned members = logs[i][0] != '_' ? nodes & SEAL_ADMIN : 0;
		const struct ctl_identity_need consume = {CTL_IDENTITY_ON_CONSUMER_GROUPS,
							  CTL_IDENTITY_CONSUME, logs[i]};
		unsigned group =
			ctl_identity_may(identity, &who, &consume) != NULL ? SEAL_GROUP : 0;

		assert_int_equal(seal_ticket_rights(&ticket, logs[i]), rights | members | group);
		all = all << 3 | rights;
	}
	json_decref(roles);
	return all;
}

static bool is_void(const struct ctl_identity *identity, const char *subject, uint64_t issued)
{
	struct seal_ticket ticket = seal_ticket_for(subject, issued);

	return seal_policy_voids(ctl_identity_policy(identity), &ticket);
}

static bool is_named(const json_t *losses, const char *subject)
{
	char *people = ctl_heap_print("%.5s:roles=%s", subject, strchr(subject, ':') + 1);
	bool found = false;

	for (size_t i = 0; i < json_array_size(losses); i++) {
		const char *loser = ctl_json_word(json_array_get(losses, i), "subject");

		found = found || strcmp(loser, subject) == 0 || strcmp(loser, people) == 0;
	}
	free(people);
	return found;
}

static void check_subjects(struct run *run, const struct ctl_identity *before, uint64_t offset)
{
	const struct ctl_identity *after = ctl_state_identity(run->steady);
	json_t *losses = ctl_identity_losses(before, after);

	for (size_t i = 0; i < COUNT(subjects); i++) {
		const struct ctl_identity_token *token = &run->tokens[i];
		bool loses = (rights_of(before, subjects[i]) & ~rights_of(after, subjects[i])) != 0;
		bool was = token->subject != NULL && ctl_identity_is_revoked(before, token);
		bool is = token->subject != NULL && ctl_identity_is_revoked(after, token);

		assert_int_equal(is_named(losses, subjects[i]), loses);
		if (loses || is != was)
			assert_true(is_void(after, subjects[i], offset));
		assert_false(is_void(after, subjects[i], offset + 1));
		/* The names of families are few here; real ones never come twice. */
		assert_true(is || !was || token->family != NULL);
		run->rights_lost += loses;
		run->tokens_lost += is && !was;
	}
	json_decref(losses);
}

/* Now and then a subject gets a new token, if it can have one. */
static void issue(struct run *run, uint64_t at_ms)
{
	const struct ctl_identity *identity = ctl_state_identity(run->steady);
	const json_t *family = ctl_identity_find(identity, CTL_IDENTITY_FAMILY, CONTROL_HASH "a");
	size_t i = qr_prng_below(&run->prng, 8 * COUNT(subjects));
	struct ctl_identity_token token = {.issued_ms = at_ms + 1};

	if (i >= COUNT(subjects))
		return;
	token.subject = subjects[i];
	if (subjects[i][0] != 'i')
		token.issued = ctl_state_next(run->steady);
	if (strcmp(ctl_json_word(family, "subject"), subjects[i]) == 0)
		token.family = CONTROL_HASH "a";
	if (!ctl_identity_is_revoked(identity, &token))
		run->tokens[i] = token;
}

/* Through text with sorted keys, as the file has it: tables then have another order. */
static void restart(struct run *run)
{
	json_t *saved = ctl_state_save(run->restless);
	char *text = json_dumps(saved, JSON_SORT_KEYS);
	json_t *read = json_loads(text, 0, NULL);

	ctl_state_destroy(run->restless);
	assert_int_equal(ctl_state_restore(read, &run->restless), QR_OK);
	assert_int_equal(ctl_state_digest(run->restless), ctl_state_digest(run->steady));
	json_decref(read);
	json_decref(saved);
	free(text);
}

static void step(struct run *run, uint64_t offset)
{
	struct control_choices choices = {.prng = &run->prng};
	struct ctl_identity *before = ctl_identity_copy(ctl_state_identity(run->steady));
	json_t *saved[] = {ctl_identity_save(before), NULL, NULL};
	struct ctl_outcome outcomes[2];
	char id[24];
	char *text;

	(void)snprintf(id, sizeof(id), "%llu", (unsigned long long)offset);
	text = control_identity_text(&choices, id, offset * 1000);
	ctl_state_apply(run->steady, offset, text, strlen(text), &outcomes[0]);
	ctl_state_apply(run->restless, offset, text, strlen(text), &outcomes[1]);
	assert_null(ctl_state_broken(run->steady));
	assert_int_equal(outcomes[0].accepted, outcomes[1].accepted);
	saved[1] = ctl_identity_save(ctl_state_identity(run->steady));
	saved[2] = ctl_identity_save(ctl_state_identity(run->restless));
	assert_true(json_equal(saved[1], saved[2]));
	if (!outcomes[0].accepted && strstr(outcomes[0].problem, "-reused") != NULL) {
		run->reuses++;
	} else if (!outcomes[0].accepted) {
		assert_true(json_equal(saved[0], saved[1]));
	}
	check_subjects(run, before, offset);
	issue(run, offset * 1000);
	if (qr_prng_below(&run->prng, 32) == 0 || offset == RECORDS - 1)
		restart(run);
	for (size_t i = 0; i < COUNT(saved); i++)
		json_decref(saved[i]);
	ctl_identity_destroy(before);
	free(text);
}

static void all_holds_after_every_record(void **state)
{
	struct run run = {0};

	(void)state;
	for (uint64_t seed = 1; seed <= RUNS; seed++) {
		print_message("seed %llu\n", (unsigned long long)seed);
		qr_prng_init(&run.prng, seed);
		memset(run.tokens, 0, sizeof(run.tokens));
		run.steady = ctl_state_create();
		run.restless = ctl_state_create();
		for (uint64_t offset = 0; offset < RECORDS; offset++)
			step(&run, offset);
		ctl_state_destroy(run.steady);
		ctl_state_destroy(run.restless);
	}
	print_message("%u rights lost, %u tokens lost, %u reuses\n", run.rights_lost,
		      run.tokens_lost, run.reuses);
	assert_true(run.rights_lost > 100 && run.tokens_lost > 50 && run.reuses > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_holds_after_every_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
