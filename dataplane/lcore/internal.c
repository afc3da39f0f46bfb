/* The helpers that every file of this folder may call, because they call none of those files. */
#include "dataplane/lcore/internal.h"

#include <urcu-qsbr.h>

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>

void dp_warn(const char *format, ...)
{
	char text[2 * PIPE_BUF];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	(void)fprintf(stderr, "quorated: %s\n", text);
}

enum qr_error dp_refuse(struct dp_problem *problem, enum qr_error error, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(problem->text, sizeof(problem->text), format, arguments);
	va_end(arguments);
	return error;
}

enum qr_error dp_host_explain(const struct dp_host *host, enum qr_error error,
			      struct dp_problem *problem)
{
	if (error == QR_OK)
		return QR_OK;
	return dp_refuse(problem, error, "node %u: %s", host->node, host->cause.text);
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

/*
 * CLOCK_MONOTONIC_RAW through the vDSO, which reads the TSC itself. It takes 21 ns where rdtsc
 * alone takes 9: 12 ns in a turn of several hundred do not pay for a calibration of our own and for
 * getting it wrong on a machine whose TSC is not to be trusted.
 */
qr_ns dp_clock_now(void)
{
	return dp_time_read(CLOCK_MONOTONIC_RAW);
}
