/* The command line and the help of `quorate append`. */
#include "control/cli/records/append.h"
#include "control/cli/records/connection.h"
#include "control/shared/records/input.h"
#include "control/shared/records/moment.h"

#include <string.h>

static const char doc[] =
	"Append the lines of a file, or of standard input, to a log. Each line is a record."
	"\v"
	"A line may hold any bytes. The record does not include the newline; 'read' prints one "
	"after each record. With --raw the newline stays in the record, and 'read --raw' returns "
	"the exact bytes of the input.\n"
	"\n"
	"If the log has several partitions and you name none, records with the same key go to "
	"the same partition, in order. Records without a key go to each partition in turn.\n"
	"\n"
	"--input json reads what 'read -o json' prints: an object per line with \"data\", and "
	"optionally \"key\", \"headers\" and \"timestamp\".\n"
	"\n"
	"A line that is too long or malformed ends the command. The error names the line, and "
	"all earlier lines are in the log.\n"
	"\n"
	"--expect-offset stores the whole input at that offset, or nothing. --fence shuts out "
	"all other writers of the partition, until the next --fence or --lift-fence. A writer that "
	"a condition or a fence refuses exits with 4.\n"
	"\n"
	"--acks prints a line for every acknowledgement, in the order of the input: the offset "
	"of the first record, and the number of records that became durable with it. With "
	"several partitions, it prints PARTITION:OFFSET, the number, and the first line's "
	"number.\n"
	"\n"
	"Examples:\n"
	"  quorate append events /var/log/syslog\n"
	"  echo paid | quorate append orders --key ada --header source=shop\n"
	"  printf 'ada:paid\\nbob:open\\n' | quorate append orders --key-separator :\n"
	"  journalctl -f -o json | quorate append logs --key-field _HOSTNAME --retry forever\n"
	"  quorate read orders -o json | quorate append copy --input json\n"
	"  echo paid | quorate append orders/0 --expect-offset 42\n"
	"  quorate append backup --raw <dump.bin";

static void read_file(void *field, char *text, struct argp_state *state)
{
	const char **file = field;

	if (*file != NULL) {
		ctl_usage_refuse(state, "one file at a time: '%s' is too many; 'cat' joins them",
				 text);
	}
	*file = text;
}

static void read_separator(void *field, char *text, struct argp_state *state)
{
	const char *problem = ctl_input_separator(text, field);

	if (problem != NULL)
		ctl_usage_refuse(state, "'%s' %s", text, problem);
}

static void read_header(void *field, char *text, struct argp_state *state)
{
	if (!ctl_input_add_header(field, text))
		ctl_usage_refuse(state, "'%s' is not a header: give NAME=VALUE", text);
}

static void read_timestamp(void *field, char *text, struct argp_state *state)
{
	qr_ns *timestamp = field;
	const char *problem = ctl_moment_parse(text, ctl_moment_now(), timestamp);

	if (problem != NULL || *timestamp == 0) {
		ctl_usage_refuse(state, "'%s' %s", text,
				 problem != NULL ? problem : CTL_INPUT_ZERO_TIMESTAMP);
	}
}

static void read_format(void *field, char *text, struct argp_state *state)
{
	bool *is_json = field;

	*is_json = strcmp(text, "json") == 0;
	if (!*is_json && strcmp(text, "lines") != 0)
		ctl_usage_refuse(state, "'%s' is not an input format: give lines or json", text);
}

static void read_expected_offset(void *field, char *text, struct argp_state *state)
{
	struct ctl_append_choices *choices = field;

	ctl_usage_number(&choices->expected_offset, text, state);
	choices->has_expected_offset = true;
}

static void check(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;
	const struct ctl_append_choices *choices = &arguments->own->appending;
	const struct ctl_separator *separator = &choices->separator;

	if (separator->size_bytes != 0 && (choices->key != NULL || choices->is_json)) {
		ctl_usage_refuse(state, "--key-separator and %s both set the key: give one of them",
				 choices->is_json ? "--input json" : "--key");
	}
	if (choices->key_field != NULL &&
	    (choices->key != NULL || choices->is_json || separator->size_bytes != 0)) {
		ctl_usage_refuse(state, "--key-field sets the key: leave out --key, "
					"--key-separator and --input json");
	}
	if (choices->is_key_optional && choices->key_field == NULL)
		ctl_usage_refuse(state, "--key-optional applies to --key-field: add that option");
	if (memchr(separator->bytes, arguments->own->null ? '\0' : '\n', separator->size_bytes) !=
	    NULL)
		ctl_usage_refuse(state, "the key separator would end the record: give another one");
	if (choices->is_json && arguments->own->raw)
		ctl_usage_refuse(state, "--raw keeps lines as they are: leave out --input json");
	if (choices->takes_fence && choices->lifts_fence)
		ctl_usage_refuse(state, "--fence and --lift-fence contradict each other: give one");
	if (choices->epoch != NULL && (choices->takes_fence || choices->lifts_fence)) {
		ctl_usage_refuse(state,
				 "--epoch keeps the fence: leave out --fence and --lift-fence");
	}
	if (choices->has_expected_offset && arguments->own->window != 0) {
		ctl_usage_refuse(state,
				 "--expect-offset sends all lines at once: leave out --window");
	}
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "[FILE]", NULL, CTL_AT(file), read_file},
	{"file", 'f', "FILE", "the same as FILE; '-': standard input", CTL_AT(file), read_file},
	{"key", 'k', "KEY", "give every record this key", CTL_AT_OWN(appending.key), NULL},
	{"key-separator", 'K', "TEXT", "each line is a key, this text, and a value; '\\t' is a tab",
	 CTL_AT_OWN(appending.separator), read_separator},
	{"key-field", 0, "NAME", "each line is a JSON object, and this member is its key",
	 CTL_AT_OWN(appending.key_field), NULL},
	{"key-optional", 0, NULL, "store a line that lacks the member of --key-field without a key",
	 CTL_AT_OWN(appending.is_key_optional), NULL},
	{"header", 'H' | QR_OPTION_COLLECTS, "NAME=VALUE",
	 "add this header to every record; can be repeated", CTL_AT_OWN(appending), read_header},
	{"timestamp", 0, "TIME", "give every record this timestamp: now, RFC 3339 or @SECONDS",
	 CTL_AT_OWN(appending.timestamp), read_timestamp},
	{"input", 'i', "lines|json", "the format of the input; default lines",
	 CTL_AT_OWN(appending.is_json), read_format},
	{"expect-offset", 0, "N", "store the whole input at offset N, or nothing",
	 CTL_AT_OWN(appending), read_expected_offset},
	{"fence", 0, NULL, "take the partition's fence, which refuses all other writers",
	 CTL_AT_OWN(appending.takes_fence), NULL},
	{"lift-fence", 0, NULL, "lift the partition's fence, so that all may write again",
	 CTL_AT_OWN(appending.lifts_fence), NULL},
	{"epoch", 0, "N", "append only while this epoch of an election or a fence lasts",
	 CTL_AT_OWN(appending.epoch), NULL},
	{"window", 'w', "N", "keep at most N records unacknowledged; default: as many as fit",
	 CTL_AT_OWN(window), ctl_usage_number},
	{"retry", 0, "SECONDS|forever", CTL_CONNECTION_RETRY_HELP, CTL_AT(retry),
	 ctl_connection_read_retry},
	{"null", '0', NULL, "records end with NUL instead of a newline", CTL_AT_OWN(null), NULL},
	{"acks", 0, NULL, "print each acknowledgement when it arrives", CTL_AT_OWN(acks), NULL},
	{"raw", 0, NULL, "keep each record's newline (or NUL) in the record", CTL_AT_OWN(raw),
	 NULL},
	{0},
};

const struct ctl_verb ctl_append = {.doc = doc,
				    .items = {ctl_takes_log, ctl_takes_partition, items},
				    .check = check,
				    .run = ctl_append_run,
				    CTL_OWNS()};
