/*
 * `quorate quota`: bytes a second for a subject or a Kafka client id.
 */
#include "control/cli/identity/thing.h"
#include "control/shared/base/json.h"
#include "control/shared/base/quotas.h"

#include "dataplane/config/quantity.h"

#include <string.h>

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

static json_t *rate_of(const char *text, const struct argp_state *state)
{
	uint64_t rate = 0;

	if (strcmp(text, "none") == 0)
		return json_null();
	if (!dp_config_size(text, &rate) || rate == 0 || rate > INT64_MAX) {
		ctl_usage_refuse(state, "'%s' is not a rate: give a size such as 10M, or 'none'",
				 text);
	}
	return ctl_json_whole(rate);
}

static void read_append_rate(void *body, char *text, struct argp_state *state)
{
	ctl_thing_set(body, CTL_QUOTA_RATE(QR_APPENDS), rate_of(text, state), state);
}

static void read_read_rate(void *body, char *text, struct argp_state *state)
{
	ctl_thing_set(body, CTL_QUOTA_RATE(QR_READS), rate_of(text, state), state);
}

static const struct ctl_usage_item items[] = {
	{"append", 0, "SIZE|none", "bytes a second that it may append", CTL_AT(body),
	 read_append_rate},
	{"read", 0, "SIZE|none", "bytes a second that it may read", CTL_AT(body), read_read_rate},
	{0},
};

static const struct ctl_row_column columns[] = {
	{"QUOTA", "name", CTL_ROW_WORD, 0},
	{"APPEND B/s", "append_rate", CTL_ROW_OFFSET, 0},
	{"READ B/s", "read_rate", CTL_ROW_OFFSET, 0},
	{0},
};

static enum ctl_exit complete(struct ctl_arguments *arguments, bool creates)
{
	(void)creates;
	if (json_object_size(arguments->body) != 0)
		return CTL_EXIT_OK;
	ctl_complain("nothing to change: give --append or --read");
	return CTL_EXIT_USAGE;
}

static const struct ctl_thing_kind quotas = {
	.noun = "quota", .columns = columns, .complete = complete};

const struct ctl_verb ctl_quota_list = {
	.doc = list_doc, .run = ctl_thing_list, .kind = &quotas, .lists = true};
const struct ctl_verb ctl_quota_set = {.doc = set_doc,
				       .items = {ctl_takes_name, items, ctl_takes_dry_run},
				       .run = ctl_thing_alter,
				       .kind = &quotas};
