/*
 * `quorate quota`: bytes a second for a subject or a Kafka client id.
 */
#include "control/cli/identity/thing.h"

static const char list_doc[] = "List the quotas."
			       "\v"
			       "Example:\n"
			       "  quorate quota list";

static const char set_doc[] =
	"Limit the bytes a second that a client appends or reads at each server."
	"\v"
	"NAME is a subject, or 'default' for each subject without a rate of its own. For Kafka's "
	"clients it can also be client-id=ID or default-client-id.\n"
	"\n"
	"Examples:\n"
	"  quorate quota set client:shop --append 10M --read 50M\n"
	"  quorate quota set default --append none";

static const struct ctl_row_column columns[] = {
	{"QUOTA", "name", CTL_ROW_WORD, 0},
	{"APPEND B/s", "append_rate", CTL_ROW_OFFSET, 0},
	{"READ B/s", "read_rate", CTL_ROW_OFFSET, 0},
	{0},
};

static void check(void *arguments, const struct argp_state *state)
{
	if (((struct ctl_arguments *)arguments)->body == NULL)
		ctl_usage_refuse(state, "nothing to change: give --append or --read");
}

static const struct ctl_thing_kind quotas = {.noun = "quota", .columns = columns};

const struct ctl_verb ctl_quota_list = {
	.doc = list_doc, .run = ctl_thing_list, .kind = &quotas, .lists = true};
const struct ctl_verb ctl_quota_set = {CTL_THING_CHANGE(quotas, alter_quota), .doc = set_doc,
				       .check = check};
