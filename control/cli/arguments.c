/*
 * What several commands take, described once.
 */
#include "control/cli/arguments.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/records/moment.h"

#include "dataplane/config/quantity.h"
#include "dataplane/config/text.h"

#include <stdlib.h>
#include <string.h>

const struct ctl_usage_item ctl_takes_log[] = {
	{NULL, 0, "LOG[/PARTITION]", "which log? 'quorate log list' names them", CTL_AT(log),
	 ctl_read_log},
	{0},
};
const struct ctl_usage_item ctl_takes_any_log[] = {
	{NULL, 0, "[LOG[/PARTITION]]", NULL, CTL_AT(log), ctl_read_log}, {0}};

const struct ctl_usage_item ctl_takes_partition[] = {
	{"partition", 'p', "P", "one partition of the log: the same as LOG/P",
	 CTL_AT(log.partition), ctl_usage_number},
	{0},
};
const struct ctl_usage_item ctl_takes_node[] = {
	{NULL, 0, "NODE", "which node? 'quorate node list' names them", CTL_AT(node),
	 ctl_usage_node},
	{0},
};
const struct ctl_usage_item ctl_takes_file[] = {{NULL, 0, "[FILE]", NULL, CTL_AT(file), NULL}, {0}};
const struct ctl_usage_item ctl_takes_dry_run[] = {
	{"dry-run", 0, NULL, "say what would happen, and change nothing", CTL_AT(dry_run), NULL},
	{0},
};
const struct ctl_usage_item ctl_takes_yes[] = {
	{"yes", 0, NULL, "if the change destroys something, do not ask first", CTL_AT(yes), NULL},
	{0}};
const struct ctl_usage_item ctl_takes_no_wait[] = {
	{"no-wait", 0, NULL, "return once it has begun", CTL_AT(no_wait), NULL}, {0}};
const struct ctl_usage_item ctl_takes_run_dir[] = {
	{"run-dir", 0, "DIR", "where the sockets are, instead of the configuration's",
	 CTL_AT(run_dir), NULL},
	{0},
};

void ctl_read_log(void *field, char *text, struct argp_state *state)
{
	struct ctl_log_name *name = field;
	uint64_t partition = name->partition;
	char *slash = strchr(text, '/');

	if (slash != NULL && ctl_units_parse_u64(slash + 1, UINT32_MAX, &partition) != QR_OK) {
		ctl_usage_refuse(
			state,
			"'%s' is not a partition: give LOG or LOG/PARTITION, such as events/0",
			text);
	}
	if (name->partition != CTL_PARTITION_UNSET && name->partition != partition) {
		ctl_usage_refuse(state, "%s and --partition %llu conflict: use one of them", text,
				 (unsigned long long)name->partition);
	}
	if (slash != NULL)
		*slash = '\0';
	*name = (struct ctl_log_name){text, partition};
}

unsigned ctl_read_nodes(const char *word, const struct argp_state *state,
			qr_node ret_nodes[QR_NODE_MAX])
{
	char *copy = ctl_heap_print("%s", word);
	char *list = dp_text_trim(copy);
	size_t length = strlen(list);
	const char *at = list;
	struct dp_config_range range;
	enum qr_error error;
	unsigned count = 0;

	/* "1, 2,3" is two words to a shell, and the first one ends with a comma */
	if (length > 1 && list[length - 1] == ',')
		list[length - 1] = '\0';
	while ((error = dp_config_range_next(&at, QR_NODE_MAX, &range)) == QR_OK) {
		if (range.first == 0)
			break;
		if (count + range.last - range.first >= QR_NODE_MAX)
			ctl_usage_refuse(state, "a node is named twice in '%s'", word);
		for (uint32_t node = range.first; node <= range.last; node++)
			ret_nodes[count++] = (qr_node)node;
	}
	if (error != QR_NOT_FOUND || count == 0) {
		at += strspn(at, ", ");
		ctl_usage_refuse(state,
				 "'%s' is not a node: give a number from 1 to %d, or several, such "
				 "as 4,5 or 1-3",
				 *at != '\0' ? at : word, QR_NODE_MAX);
	}
	free(copy);
	return count;
}

void ctl_read_moment(void *field, char *text, struct argp_state *state)
{
	qr_ns *moment = field;
	const char *problem = ctl_moment_parse(text, ctl_moment_now(), moment);

	if (problem != NULL) {
		ctl_usage_refuse(state, "--%s: '%s' %s", ctl_usage_current_item(state)->name, text,
				 problem);
	}
	*moment = qr_later(*moment, 1);
}

void ctl_read_command(void *field, char *text, struct argp_state *state)
{
	if (state->quoted == 0) {
		ctl_usage_refuse(state, "'%s' is one word too many: put a command after '--'",
				 text);
	}
	*(char ***)field = state->argv + state->next - 1;
	state->next = state->argc;
}

void ctl_read_whole_log(void *field, char *text, struct argp_state *state)
{
	struct ctl_log_name *name = field;

	ctl_read_log(name, text, state);
	if (name->partition != CTL_PARTITION_UNSET) {
		ctl_usage_refuse(state, "this command covers all partitions: give '%s' alone",
				 name->log);
	}
}

const struct ctl_usage_item ctl_takes_whole_log[] = {{NULL, 0, "LOG",
						      "which log? 'quorate log list' names them",
						      CTL_AT(log), ctl_read_whole_log},
						     {0}};
