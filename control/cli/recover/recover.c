/* The command line of `quorate recover`, which does all that one machine needs after a disaster. */
#include "control/cli/recover/recovery.h"

#include "dataplane/config/hosts.h"
#include "dataplane/host/listener.h"

static const char doc[] =
	"Rebuild this machine's node from an archive, from backups, or from the survivors of a "
	"lost majority. Run the same command on each machine, and then start the services in any "
	"order. With --control-log, replace only the control log: stop all nodes, and start them "
	"once the command has run on all machines.\v"
	"The node and its control daemon must be stopped. Their old files are moved aside, and "
	"nothing is deleted. The command prints what would be lost before it asks. If it is "
	"interrupted, repeat it; with --survivors, on all survivors. Nodes that were recovered "
	"from different data lock each other out, and 'quorate status' says so.\n\n"
	"The command finds a bucket's credentials as the control daemon does.\n\n"
	"Examples:\n"
	"  quorate recover --archive URL --archive-key archive.key --at '2027-01-31 12:00'\n"
	"  quorate recover prod.backup --trial\n"
	"  quorate recover --survivors 1,2\n"
	"  quorate recover --control-log prod.backup";

static const struct dp_node_config *choose_node(const struct dp_config *config, qr_node wanted)
{
	const struct dp_node_config *chosen = wanted != 0 ? dp_config_node(config, wanted) : NULL;
	uint32_t count = chosen != NULL;

	for (uint32_t i = 0; wanted == 0 && i < config->node_count; i++) {
		struct qr_ip ip = dp_hosts_address(&config->nodes[i], config->nodes[i].host_ip);

		if (!qr_ip_is_none(ip) && dp_listener_is_local(ip)) {
			chosen = &config->nodes[i];
			count++;
		}
	}
	if (count == 1)
		return chosen;
	if (wanted != 0) {
		ctl_complain("%s lacks [node %u]", config->source, wanted);
	} else {
		ctl_complain(
			"%s has %u nodes with this machine's addresses: correct the addresses, "
			"or choose a node with --node",
			config->source, count);
	}
	return NULL;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct ctl_target target;
	struct ctl_recovery recovery = {arguments, arguments->own, .target = &target};
	enum ctl_exit result = ctl_target_init(
		&target, &(struct ctl_target_choice){.config = arguments->options->target.config});

	if (result != CTL_EXIT_OK)
		return result;
	ctl_launch_pass_names(arguments->options);
	recovery.node = choose_node(target.config, arguments->node);
	result = CTL_EXIT_USAGE;
	if (recovery.node != NULL) {
		bool is_done = ctl_place_open(&recovery.place, recovery.node) &&
			       (arguments->own->is_control_log ? ctl_recover_control_log(&recovery)
							       : ctl_recover_node(&recovery));

		ctl_place_close(&recovery.place);
		result = is_done ? CTL_EXIT_OK : CTL_EXIT_FAILED;
	}
	ctl_target_fini(&target);
	return result;
}

/* ---- the command line ---- */

static void read_backup(void *field, char *text, struct argp_state *state)
{
	struct ctl_arguments *arguments = field;

	if (arguments->own->directory_count == DP_CONFIG_NODES_MAX - 1)
		ctl_usage_refuse(state, "more than %d backups", DP_CONFIG_NODES_MAX - 1);
	arguments->own->directories[arguments->own->directory_count++] = text;
}

static void read_survivors(void *field, char *text, struct argp_state *state)
{
	qr_node nodes[QR_NODE_MAX];
	qr_nodes *survivors = field;

	for (unsigned left = ctl_read_nodes(text, state, nodes); left != 0;)
		*survivors |= qr_nodes_of(nodes[--left]);
	if (qr_nodes_count(*survivors) > QR_VOTERS_MAX)
		ctl_usage_refuse(state, "at most %d nodes can be survivors", QR_VOTERS_MAX);
}

static void check(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;
	const struct own_arguments *choices = arguments->own;
	bool has_source = choices->archive != NULL || arguments->own->directory_count != 0;

	if (choices->is_control_log) {
		if (choices->archive != NULL || choices->survivors != 0 || choices->at_ns != 0 ||
		    choices->timeline != NULL || choices->cut != NULL || choices->is_trial ||
		    choices->accepts_damage) {
			ctl_usage_refuse(
				state,
				"--control-log takes only backups, --archive-key and --incomplete");
		}
		return;
	}
	if (has_source == (choices->survivors != 0)) {
		ctl_usage_refuse(
			state, "name one source: --archive, backups, --survivors or --control-log");
	}
	if (!has_source && (choices->is_trial || choices->at_ns != 0))
		ctl_usage_refuse(state, "--trial and --at do not go with --survivors");
	if (has_source && choices->accepts_damage)
		ctl_usage_refuse(state, "--up-to-damage needs --survivors");
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "BACKUP...", NULL, 0, read_backup},
	{"archive", 0, "URL", "restore this archive", CTL_AT_OWN(archive), NULL},
	{"archive-key", 0, "FILE", "the key of the archive, or of encrypted backups",
	 CTL_AT_OWN(key), NULL},
	{"at", 0, "TIME", "the archive's state at this time; default: the newest",
	 CTL_AT_OWN(at_ns), ctl_read_moment},
	{"timeline", 0, "ID", "this timeline of the archive, if several fit", CTL_AT_OWN(timeline),
	 NULL},
	{"incomplete", 0, NULL, "accept missing logs, and partitions that end early",
	 CTL_AT_OWN(is_incomplete), NULL},
	{"trial", 0, NULL, "make a copy that leaves its source and the bucket alone",
	 CTL_AT_OWN(is_trial), NULL},
	{"survivors", 0, "NODES", "the majority is lost: continue with the data of these nodes",
	 CTL_AT_OWN(survivors), read_survivors},
	{"up-to-damage", 0, NULL, "with --survivors: end a log before a damaged entry",
	 CTL_AT_OWN(accepts_damage), NULL},
	{"control-log", 0, NULL,
	 "replace only the control log, by that of the backups or by an empty one",
	 CTL_AT_OWN(is_control_log), NULL},
	{"cut", 0, "MODE", "whole, partial or none: what to do about torn transactions",
	 CTL_AT_OWN(cut), NULL},
	{"node", 0, "N", "the node to rebuild; default: the one with this machine's address",
	 CTL_AT(node), ctl_usage_node},
	{0},
};

const struct ctl_verb ctl_recover = {.doc = doc,
				     .items = {items, ctl_takes_dry_run, ctl_takes_yes},
				     .check = check,
				     .run = run,
				     .has_no_json = true,
				     CTL_OWNS()};
