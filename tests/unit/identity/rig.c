#include "tests/unit/identity/rig.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>

struct records records;

int rig_set_up(void **state)
{
	(void)state;
	records = (struct records){.state = ctl_state_create(), .at_ms = 1766000000000};
	return 0;
}

int rig_tear_down(void **state)
{
	(void)state;
	records_restart(&records);
	ctl_state_destroy(records.state);
	return 0;
}

const char *rig_problem(struct ctl_outcome outcome)
{
	return outcome.accepted ? "" : outcome.problem;
}

const struct ctl_identity *rig_identity(void)
{
	return ctl_state_identity(records.state);
}

json_t *rig_json(const char *text)
{
	char *quoted = ctl_heap_print("%s", text);
	json_t *value;

	for (char *at = quoted; *at != '\0'; at++) {
		if (*at == '\'')
			*at = '"';
	}
	value = json_loads(quoted, JSON_DECODE_ANY, NULL);
	free(quoted);
	assert_non_null(value);
	return value;
}

void rig_expect(json_t *value, const char *expected)
{
	json_t *wanted = rig_json(expected);
	char *texts[] = {json_dumps(value, JSON_SORT_KEYS | JSON_ENCODE_ANY),
			 json_dumps(wanted, JSON_SORT_KEYS | JSON_ENCODE_ANY)};

	assert_non_null(texts[0]);
	assert_string_equal(texts[0], texts[1]);
	free(texts[0]);
	free(texts[1]);
	json_decref(wanted);
	json_decref(value);
}

struct ctl_identity_token rig_token(const char *subject, const char *id, const char *family)
{
	return (struct ctl_identity_token){subject, id, family, ctl_state_next(records.state), 0};
}

bool rig_is_revoked(struct ctl_identity_token token)
{
	return ctl_identity_is_revoked(rig_identity(), &token);
}

bool rig_is_void(struct ctl_identity_token token)
{
	struct seal_ticket ticket = seal_ticket_for(token.subject, token.issued);

	return seal_policy_voids(ctl_identity_policy(rig_identity()), &ticket);
}
