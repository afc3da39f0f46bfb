/*
 * Asking all administration sockets of this machine which nodes are behind them. Owns nothing.
 */
#include "control/cli/cluster/admin.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/admin.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * No process hosts the node (0: any). @param error  errno of the latest exchange that failed;
 * ENOENT: there was none.
 */
static void complain_of_absence(const char *run_dir, qr_node node, int error)
{
	char who[32] = "no node";

	if (node != 0)
		(void)snprintf(who, sizeof(who), "node %u does not", node);
	if (error == EACCES || error == EPERM) {
		ctl_complain("%s: %s: run this as the user of quorated, or as root", run_dir,
			     strerrordesc_np(error));
	} else if (error == EAGAIN || error == EWOULDBLOCK) {
		ctl_complain("%s: a process does not answer: is its quorated stopped?", run_dir);
	} else {
		ctl_complain("%s run%s here: none of the sockets %s/admin-*.sock has it; start its "
			     "quorated, run this as its user, or use --run-dir DIR",
			     who, node != 0 ? "" : "s", run_dir);
	}
}

/* The number behind `word` in a line; 0: none. */
static qr_node number_after(const char *line, const char *word)
{
	const char *at = strstr(line, word);
	unsigned long number = at != NULL ? strtoul(at + strlen(word), NULL, 10) : 0;

	return number <= QR_NODE_MAX ? (qr_node)number : 0;
}

const char *ctl_admin_next_links(const char *text, struct ctl_links *ret_links)
{
	static const char link[] = "link to ";

	while (*text != '\0') {
		size_t length = strcspn(text, "\n");
		char line[512];
		const char *at = line;
		struct ctl_links links = {0};

		memcpy(line, text, length < sizeof(line) ? length : sizeof(line) - 1);
		line[length < sizeof(line) ? length : sizeof(line) - 1] = '\0';
		text += length + (text[length] == '\n');
		if (strncmp(line, "node ", 5) != 0)
			continue;
		links.node = number_after(line, "node ");
		while ((at = strstr(at, link)) != NULL) {
			qr_node peer = number_after(at, link);

			if (peer != 0)
				links.down |= qr_nodes_of(peer);
			at += strlen(link);
		}
		if (links.node != 0) {
			*ret_links = links;
			return text;
		}
	}
	return NULL;
}

struct looking {
	struct ctl_admin_nodes *nodes;
	qr_node wanted;
	qr_ns timeout;
	int error;
};

/* One that does not answer is no error: its socket may be a leftover. */
static bool ask(void *context, const char *socket_path)
{
	struct looking *looking = context;
	struct ctl_admin_nodes *nodes = looking->nodes;
	char *answer = ctl_admin_exchange(socket_path, "links", looking->timeout);
	const char *error = NULL;
	const char *at = answer != NULL ? ctl_admin_accepted(answer, &error) : NULL;
	struct ctl_links links;

	if (answer == NULL)
		looking->error = errno;
	if (error != NULL)
		ctl_complain("%s: %s", socket_path, error);
	while (at != NULL && (at = ctl_admin_next_links(at, &links)) != NULL) {
		if (looking->wanted != 0 && looking->wanted != links.node)
			continue;
		nodes->all = ctl_heap_resize(nodes->all, nodes->count + 1, sizeof(*nodes->all));
		nodes->all[nodes->count++] =
			(struct ctl_admin_node){links, ctl_heap_print("%s", socket_path)};
	}
	free(answer);
	return true;
}

static int compare(const void *a, const void *b)
{
	const struct ctl_admin_node *one = a;
	const struct ctl_admin_node *other = b;

	return (int)one->links.node - (int)other->links.node;
}

enum ctl_exit ctl_admin_find(struct ctl_options *options, const char *run_dir, qr_node node,
			     qr_ns timeout, struct ctl_admin_nodes *ret_nodes)
{
	struct looking looking = {ret_nodes, node, timeout, ENOENT};
	enum ctl_exit result = CTL_EXIT_OK;
	struct dp_config *config = NULL;

	*ret_nodes = (struct ctl_admin_nodes){0};
	if (run_dir == NULL) {
		config = ctl_options_config(options, true, &result);
		if (config == NULL)
			return result;
		run_dir = config->run_dir;
	}
	ctl_admin_ask_all(run_dir, ask, &looking);
	if (ret_nodes->count == 0) {
		complain_of_absence(run_dir, node, looking.error);
		result = CTL_EXIT_FAILED;
	} else {
		qsort(ret_nodes->all, ret_nodes->count, sizeof(*ret_nodes->all), compare);
	}
	free(config);
	return result;
}

void ctl_admin_nodes_fini(struct ctl_admin_nodes *nodes)
{
	for (size_t i = 0; i < nodes->count; i++)
		free(nodes->all[i].socket);
	free(nodes->all);
	*nodes = (struct ctl_admin_nodes){0};
}
