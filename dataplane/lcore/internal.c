/* The helpers that every file of this folder may call, because they call none of those files. */
#include "dataplane/lcore/internal.h"

#include <urcu-qsbr.h>

#include <stdarg.h>
#include <stdio.h>

void dp_complain(struct dp_problem *problem, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(problem->text, sizeof(problem->text), format, arguments);
	va_end(arguments);
}

enum qr_error dp_refuse(struct dp_problem *problem, enum qr_error error, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(problem->text, sizeof(problem->text), format, arguments);
	va_end(arguments);
	return error;
}

struct dp_host *dp_process_host(const struct dp_process *process, qr_node node)
{
	for (uint32_t h = 0; h < process->host_count; h++) {
		if (process->hosts[h].node == node)
			return &process->hosts[h];
	}
	return NULL;
}

void dp_host_publish(struct dp_host *host, struct dp_published published)
{
	/* The version before the one in force: a grace period has passed since it was replaced. */
	struct dp_published *next =
		host->published == &host->versions[0] ? &host->versions[1] : &host->versions[0];

	*next = published;
	rcu_assign_pointer(host->published, next);
	synchronize_rcu();
}
