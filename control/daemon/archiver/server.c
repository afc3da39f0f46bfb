/* Owns a thread, which waits for the program and restarts it. */
#include "control/daemon/archiver/server.h"

#include "control/daemon/archiver/tool.h"
#include "control/shared/base/json.h"

#include <stdlib.h>

#define RESTART_NS 1000000000u

static bool is_wanted(void *context)
{
	return !((struct ctl_archive_server *)context)->thread.is_stopping;
}

/* A failed read begins with "@GROUP ". */
static void take_failure(void *context, const char *line)
{
	const struct ctl_archive_server *server = context;
	char *cause = NULL;
	qr_group group = line[0] == '@' ? (qr_group)strtoul(line + 1, &cause, 10) : 0;

	server->on_failure(server->daemon->archiver, group,
			   cause != NULL ? cause + (*cause == ' ') : line);
}

static void *run(void *context)
{
	struct ctl_archive_server *server = context;
	const struct dp_config *config = server->daemon->config;

	do {
		const struct ctl_archive_job job = {"serve",	json_deep_copy(server->order),
						    UINT64_MAX, is_wanted,
						    server,	take_failure};
		json_t *answer;

		ctl_json_set(job.input, "run_dir", ctl_json_string(config->run_dir));
		ctl_json_set(job.input, "node", json_integer(server->daemon->node));
		answer = ctl_archive_run(config, &job);
		if (is_wanted(server))
			take_failure(server, ctl_json_word(answer, "problem"));
		json_decref(answer);
	} while (ctl_thread_sleep(&server->thread, RESTART_NS));
	return NULL;
}

void ctl_archive_server_run(struct ctl_archive_server *server, const json_t *order)
{
	if (server->thread.is_started && json_equal(order, server->order))
		return;
	ctl_archive_server_stop(server);
	server->order = json_deep_copy(order);
	(void)ctl_thread_start(&server->thread, run, server); /* the next round tries again */
}

void ctl_archive_server_stop(struct ctl_archive_server *server)
{
	ctl_thread_stop(&server->thread);
	json_decref(server->order);
	*server = (struct ctl_archive_server){server->daemon, .on_failure = server->on_failure};
}
