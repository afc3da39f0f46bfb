/*
 * A control state for one test, and short words to ask its identity. JSON is written with ' for ".
 */
#ifndef TESTS_IDENTITY_RIG_H
#define TESTS_IDENTITY_RIG_H

#include "control/daemon/identity/record.h"
#include "tests/unit/control/records.h"
#include "tests/unit/unit.h"

#define HASH "0123456789abcdef" /* and something behind it */
#define PASSWORD "$argon2id$v=19$m=8,t=1,p=1$c2FsdA$"

extern struct records records;

int rig_set_up(void **state);
/** The state must also come through a snapshot unchanged. */
int rig_tear_down(void **state);
#define RIG_TEST(test) cmocka_unit_test_setup_teardown(test, rig_set_up, rig_tear_down)

/** "": it was accepted. */
const char *rig_problem(struct ctl_outcome outcome);
#define ACCEPTED(...) REFUSED("", __VA_ARGS__)
#define REFUSED(problem, ...)                                                                      \
	assert_string_equal(rig_problem(records_apply(&records, __VA_ARGS__)), problem)

const struct ctl_identity *rig_identity(void);
/** A new reference. */
json_t *rig_json(const char *text);
/** Takes `value` over. */
void rig_expect(json_t *value, const char *expected);

/** One that is issued now; `id` and `family` may be NULL. */
struct ctl_identity_token rig_token(const char *subject, const char *id, const char *family);
bool rig_is_revoked(struct ctl_identity_token token);
/** Whether a ticket is void that was given for the token when that was new. */
bool rig_is_void(struct ctl_identity_token token);

#endif
