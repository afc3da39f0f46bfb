/*
 * Asking the administration sockets of this machine for figures. A process may host several nodes,
 * and several processes share the run directory, so each socket is asked until one has the node.
 */
#include "control/daemon/metrics/figures.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/admin.h"

#include <stdlib.h>

struct asking {
	qr_node node;
	qr_ns until;
	struct ctl_figures *figures; /* NULL: none yet */
};

/** A page. @return false: none came, or another process has the node. */
static bool take_page(const char *socket_path, const struct asking *asking,
		      struct ctl_figures *figures, uint64_t *next)
{
	char *command = ctl_heap_print("figures %u %llu", asking->node, (unsigned long long)*next);
	qr_ns now = ctl_clock_now();
	char *answer = now < asking->until
			       ? ctl_admin_exchange(socket_path, command, asking->until - now)
			       : NULL;
	bool taken = answer != NULL && ctl_figures_take(figures, answer, next) == QR_OK;

	free(answer);
	free(command);
	return taken;
}

/** All pages, or nothing. */
static bool take_all(void *context, const char *socket_path)
{
	struct asking *asking = context;
	struct ctl_figures *figures = ctl_heap_take(1, sizeof(*figures));
	uint64_t next = 0;
	uint64_t asked;

	do {
		asked = next;
		if (!take_page(socket_path, asking, figures, &next))
			break;
		if (next == 0) {
			asking->figures = figures;
			return false;
		}
	} while (next > asked);
	ctl_figures_destroy(figures);
	return true;
}

struct ctl_figures *ctl_figures_ask(const char *run_dir, qr_node node, qr_ns timeout)
{
	struct asking asking = {.node = node, .until = ctl_clock_now() + timeout};

	ctl_admin_ask_all(run_dir, take_all, &asking);
	return asking.figures;
}
