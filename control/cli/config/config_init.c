/*
 * `quorate config init`: a first configuration, of a cluster on this machine that is secured from
 * its first start on.
 */
#include "control/cli/command.h"
#include "control/cli/config/own.h"
#include "control/shared/base/heap.h"

#include "dataplane/config/keys.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NODES 3

static const char doc[] =
	"Write a configuration for a secured cluster of three nodes on this machine, with one "
	"log.\v"
	"The file is ./quorate.ini unless you name another; '-' is standard output. An existing "
	"file is not overwritten. The first start of a node creates the key beside it.\n\n"
	"Example:\n"
	"  quorate config init --cluster shop && quorated --node 1 --node 2 --node 3";

static char *text_of(const char *cluster, const char *data)
{
	char *text = ctl_heap_print("# 'quorate config show' prints all that can be set.\n"
				    "[cluster]\n"
				    "name = %s\n\n"
				    "# Nodes and daemons require credentials. Any user who can "
				    "read the key may do everything.\n"
				    "[security]\n"
				    "mode = required\n"
				    "key = cluster.key\n\n"
				    "[control]\n"
				    "nodes = 1,2,3\n\n",
				    cluster);

	for (unsigned node = 1; node <= NODES; node++)
		ctl_heap_add(&text, "[node %u]\ndata = \"%s/%u\"\n\n", node, data, node);
	ctl_heap_add(&text, "[log events]\nreplicas = 1,2,3\n");
	return text;
}

/* So that the nodes find their logs from whichever directory they are started. */
static char *absolute(const char *path)
{
	char *here = path[0] != '/' ? getcwd(NULL, 0) : NULL;
	char *whole =
		ctl_heap_print("%s%s%s", here != NULL ? here : "", here != NULL ? "/" : "", path);

	free(here);
	return whole;
}

static enum ctl_exit write_new(const char *file, const char *text)
{
	FILE *stream = fopen(file, "wxe");
	bool written = stream != NULL && fputs(text, stream) >= 0;

	if (stream != NULL)
		written = fclose(stream) == 0 && written;
	if (!written) {
		ctl_complain("%s cannot be created (%s): name another file", file,
			     strerrordesc_np(errno));
		return CTL_EXIT_FAILED;
	}
	ctl_complain("%s was written: 'quorated --config %s --node 1 --node 2 --node 3' starts it",
		     file, file);
	return CTL_EXIT_OK;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	const char *file = arguments->file != NULL ? arguments->file : "quorate.ini";
	const char *cluster = arguments->options->target.cluster;
	enum ctl_exit result;
	char *data;
	char *text;

	if (cluster == NULL)
		cluster = "quorate";
	if (!dp_config_name_is_valid(cluster)) {
		ctl_complain(
			"'%s' is not a name: letters, digits, '.', '_' and '-', at most %d of them",
			cluster, WIRE_NAME_MAX);
		return CTL_EXIT_USAGE;
	}
	data = absolute(arguments->own->data != NULL ? arguments->own->data : "quorate-data");
	text = text_of(cluster, data);
	if (!ctl_own_is_valid(text, file)) {
		result = CTL_EXIT_USAGE;
	} else if (strcmp(file, "-") == 0) {
		result = fputs(text, stdout) >= 0 ? CTL_EXIT_OK : CTL_EXIT_FAILED;
	} else {
		result = write_new(file, text);
	}
	free(text);
	free(data);
	return result;
}

static const struct ctl_usage_item items[] = {
	{"data", 0, "DIRECTORY", "where the nodes keep their logs; default ./quorate-data",
	 CTL_AT_OWN(data), NULL},
	{0},
};

const struct ctl_verb ctl_config_init = {
	.doc = doc, .items = {ctl_takes_file, items}, .run = run, .has_no_json = true, CTL_OWNS()};
