/*
 * Finding all problems of a configuration. A line with a problem is made a comment of blanks, so
 * that the others keep their numbers; the whole section goes with a heading that means nothing,
 * since its keys would be taken for those of the section before.
 */
#include "control/cli/config/config_problems.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/terminal.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/machines.h"
#include "control/shared/services/folder.h"
#include "control/shared/services/plan.h"

#include "consensus/base/address.h"
#include "dataplane/config/hosts.h"
#include "dataplane/config/text.h"
#include "dataplane/keys/keys.h"

#include <fnmatch.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The number in "NAME:12: text"; 0: there is none. */
static unsigned line_of(const struct dp_config_problem *problem, const char *name)
{
	size_t length = strlen(name);

	if (strncmp(problem->text, name, length) != 0 || problem->text[length] != ':')
		return 0;
	return (unsigned)strtoul(problem->text + length + 1, NULL, 10);
}

static char *find_line(char *text, unsigned line)
{
	while (--line > 0 && text != NULL) {
		text = strchr(text, '\n');
		text = text != NULL ? text + 1 : NULL;
	}
	return text;
}

static char *blank_line(char *line)
{
	size_t length = strcspn(line, "\n");

	memset(line, ' ', length);
	return line[length] == '\n' ? line + length + 1 : NULL;
}

static bool begins_section(const char *line)
{
	size_t blank;

	while ((blank = dp_text_blank(line)) != 0)
		line += blank;
	return *line == '[';
}

/* False: there is no such line. */
static bool take_out(char *text, unsigned number)
{
	char *line = find_line(text, number);
	bool is_heading;

	if (line == NULL || *line == '\0')
		return false;
	is_heading = begins_section(line);
	line = blank_line(line);
	while (is_heading && line != NULL && !begins_section(line))
		line = blank_line(line);
	return true;
}

/*
 * A file in an old code page is read byte by byte: a path would get another name than the editor
 * shows. The line of the first one that is no comment; 0: there is none.
 */
static unsigned foreign_line(const char *text)
{
	unsigned line = 1;
	bool is_comment = false;
	bool is_begin = true;

	for (size_t at = 0, bytes, size = strlen(text); at < size; at += bytes) {
		uint32_t point = ctl_terminal_point(text + at, size - at, &bytes);

		if (is_begin && strchr(" \t", text[at]) == NULL) {
			is_comment = strchr("#;", text[at]) != NULL;
			is_begin = false;
		}
		if (point >= 0x80 && bytes == 1 && !is_comment)
			return line;
		if (text[at] == '\n') {
			line++;
			is_begin = true;
		}
	}
	return 0;
}

/* @return its line. */
static unsigned add(json_t *problems, const struct dp_config_problem *problem, const char *name)
{
	unsigned line = line_of(problem, name);

	(void)json_array_append_new(problems,
				    json_pack("{s:o, s:o}", "line",
					      line != 0 ? json_integer(line) : json_null(), "text",
					      ctl_json_string(problem->text)));
	return line;
}

json_t *ctl_config_problems_find(const char *text, const char *name, struct dp_config *ret_config)
{
	char *copy = ctl_heap_print("%s", text);
	json_t *problems = json_array();
	struct dp_config_problem problem;
	unsigned line = 1;

	while (line != 0 && json_array_size(problems) < CTL_CONFIG_PROBLEMS_MAX) {
		dp_config_defaults(ret_config);
		if (dp_config_parse(ret_config, copy, name, &problem) == QR_OK)
			break;
		line = add(problems, &problem, name);
		if (line != 0 && !take_out(copy, line))
			break;
	}
	free(copy);
	line = json_array_size(problems) == 0 ? foreign_line(text) : 0;
	if (line != 0) {
		(void)snprintf(problem.text, sizeof(problem.text),
			       "%.200s:%u: holds a character that is not UTF-8: save the file as "
			       "UTF-8",
			       name, line);
		(void)add(problems, &problem, name);
	}
	/* what needs several keys means something only when each of them does */
	if (json_array_size(problems) == 0 &&
	    (dp_config_anchor(ret_config, name, &problem) != QR_OK ||
	     dp_config_environment(ret_config, &problem) != QR_OK ||
	     dp_config_finish(ret_config, &problem) != QR_OK))
		(void)add(problems, &problem, name);
	return problems;
}

bool ctl_config_is_bus_address(const char *device)
{
	return fnmatch("*:*.*", device, 0) == 0 ||
	       (strlen(device) >= IFNAMSIZ && fnmatch("*-*-*-*-*", device, 0) == 0);
}

/* A node opens only its own device. A file that some node can start with gets only warnings. */
void ctl_config_problems_add_devices(const struct dp_config *config, json_t *problems)
{
	bool needs_bus = config->profile == DP_PROFILE_BARE_METAL;
	qr_nodes wrong = 0;
	char *text;

	for (uint32_t i = 0; i < config->node_count && config->profile != DP_PROFILE_DEV; i++) {
		if (ctl_config_is_bus_address(config->nodes[i].device) != needs_bus)
			wrong |= qr_nodes_of(config->nodes[i].node);
	}
	text = ctl_heap_print("node %s cannot start: device must be %s in profile %s",
			      ctl_units_nodes(wrong).text,
			      needs_bus ? "a PCI address" : "an interface's name",
			      dp_profile_name(config->profile));
	if (qr_nodes_count(wrong) == config->node_count) {
		ctl_json_append(problems, json_pack("{s:n, s:s}", "line", "text", text));
	} else if (wrong != 0) {
		ctl_complain("warning: %s", text);
	}
	free(text);
}

char *ctl_config_find_key_problem(const struct dp_config *config)
{
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	enum qr_error error = dp_keys_load(config->security_key, &ring, &problem);

	seal_wipe(&ring, sizeof(ring));
	return error == QR_CONFIG ? ctl_heap_print("%s", problem.text) : NULL;
}

void ctl_config_problems_add_key(const struct dp_config *config, json_t *problems)
{
	char *text = ctl_config_find_key_problem(config);

	if (text != NULL && config->security_mode != SEAL_MODE_OFF) {
		ctl_json_append(problems,
				json_pack("{s:n, s:o}", "line", "text", ctl_json_string(text)));
	} else if (text != NULL) {
		ctl_complain("warning: %s", text);
	}
	free(text);
}

/* A file that some node can start with gets only a warning. */
void ctl_config_problems_add_exposure(struct dp_config *config, json_t *problems)
{
	struct dp_config_problem problem;
	uint32_t refused_count = 0;

	if (!config->has_security)
		dp_hosts_resolve(config, ~(qr_nodes)0);
	for (uint32_t i = config->node_count; i-- > 0;)
		refused_count += dp_config_secure(config, &config->nodes[i], &problem) != QR_OK;
	if (refused_count == config->node_count) {
		ctl_json_append(problems, json_pack("{s:n, s:o}", "line", "text",
						    ctl_json_string(problem.text)));
	} else if (refused_count != 0) {
		ctl_complain("warning: %s", problem.text);
	}
}

void ctl_config_problems_warn_of_machines(const struct dp_config *config)
{
	struct ctl_cluster *cluster = ctl_cluster_create();
	char *text;

	for (uint32_t i = 0; i < config->node_count; i++) {
		ctl_cluster_add_node(cluster,
				     &(struct wire_endpoint){.node = config->nodes[i].node,
							     .ip = config->nodes[i].host_ip});
	}
	for (uint32_t i = 0; i <= config->log_count; i++) {
		const struct dp_log_config *log = i == 0 ? &config->control : &config->logs[i - 1];
		struct wire_partition partition = {.group = log->first_group,
						   .replicas = log->replicas};

		memcpy(partition.name, log->name, sizeof(partition.name));
		if (log->partitions != 0)
			ctl_cluster_add(cluster, &partition);
	}
	text = ctl_machines_warning(cluster, true);
	if (text != NULL)
		ctl_complain("warning: %s", text);
	free(text);
	ctl_cluster_destroy(cluster);
}

/* Only a daemon can tell where it may connect, because that depends on the cluster's state. */
static const char *refuse_no_address(const void *context, const char *address, uint16_t port)
{
	(void)context;
	(void)address;
	(void)port;
	return NULL;
}

void ctl_config_problems_add_services(const struct dp_config *config, json_t *problems)
{
	char address[INET6_ADDRSTRLEN];
	struct ctl_files_folder folder = {
		.path = config->services_directory,
		.machine = {.address = qr_ip_print(config->nodes[0].host_ip, address),
			    .refusal = refuse_no_address},
	};
	struct ctl_files_plan plan;
	const char *problem;
	json_t *value;

	if (folder.path[0] == '\0')
		return;
	/* The folder reads a file when two scans have seen it unchanged. */
	(void)ctl_files_folder_scan(&folder);
	(void)ctl_files_folder_scan(&folder);
	/* The configuration may be meant for another machine, so this is not its problem. */
	if (folder.problem != NULL)
		ctl_complain("%s was not checked: %s", folder.path, folder.problem);
	ctl_files_plan_init(&plan, config->nodes[0].node, folder.files);
	json_object_foreach(plan.problems, problem, value)
	{
		char *text = ctl_heap_print("%s/%s", folder.path, problem);

		ctl_json_append(problems,
				json_pack("{s:n, s:o}", "line", "text", ctl_json_string(text)));
		free(text);
	}
	ctl_files_plan_fini(&plan);
	ctl_files_folder_fini(&folder);
}
