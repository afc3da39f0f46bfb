/*
 * Watching the certificate's dates, and the files of clients' authorities. Owns nothing.
 */
#include "control/daemon/expiry.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/admin.h"
#include "control/shared/cluster/exposure.h"
#include "control/shared/tls/client_ca.h"

#include <stdlib.h>

#define DAY_S 86400
#define PATIENCE_NS 500000000ull

/* A node forgets the expiry when it restarts, so the daemon repeats the command. */
static void tell_node(struct ctl_expiry *last, const struct ctl_daemon *daemon, uint64_t report)
{
	char *command = ctl_heap_print("policy certificate %u %llu", daemon->node,
				       (unsigned long long)report);
	char *answer =
		ctl_admin_ask_node(daemon->config->run_dir, daemon->node, command, PATIENCE_NS);

	last->is_node_clear = report == 0 && answer != NULL;
	free(answer);
	free(command);
}

static unsigned find_refusals(const struct ctl_tally *tally)
{
	bool by_gateway = tally->gateway.client_ca_refused != 0 &&
			  ctl_clock_now() < tally->gateway_heard_ns + CTL_GATEWAY_SILENT_NS;

	return (ctl_client_ca_is_refused() ? CTL_CA_REFUSED_BY_DAEMON : 0) |
	       (by_gateway ? CTL_CA_REFUSED_BY_GATEWAY : 0);
}

void ctl_expiry_watch(struct ctl_expiry *last, const struct ctl_daemon *daemon)
{
	const struct ctl_certificate_dates dates = ctl_http_certificate_dates(daemon->server);
	uint64_t now_s = ctl_clock_wall_ms() / 1000;
	uint64_t expiry_s = now_s >= dates.warning_s ? dates.expiry_s : 0;
	unsigned refusals = find_refusals(&daemon->tally);
	bool has_just_expired = last->warned_s <= expiry_s && expiry_s < now_s;

	if (expiry_s != 0 &&
	    (expiry_s != last->expiry_s || has_just_expired || now_s - last->warned_s >= DAY_S)) {
		ctl_complain("the certificate %s: renew its files",
			     ctl_units_expiry(expiry_s, now_s).text);
		last->warned_s = now_s;
	}
	last->expiry_s = expiry_s;
	if (refusals != 0 || expiry_s != 0 || !last->is_node_clear)
		tell_node(last, daemon, refusals != 0 ? refusals : expiry_s);
}
