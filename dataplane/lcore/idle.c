/* The idle policy's decision. Owns no state but the idler's. */
#include "dataplane/lcore/idle.h"

#define SLEEP_WORTH_NS 20000u /* a system call and a wake-up take about this */
#define YIELDS_AVERAGED 8u
#define CONTENDED_FACTOR 32u /* times a slow yield, until the next yield */
#define CONTENDED_MAX_NS 2000000000u
#define SOCKET_PAUSE_NS 5000u
#define SOCKET_SILENT_NS 10000000u
#define SOCKET_SILENT_PAUSE_NS 200000u

_Static_assert(SLEEP_WORTH_NS < DP_IDLE_SLEEP_MIN_NS, "the shortest sleep is worth its cost");

void dp_idler_init(struct dp_idler *idler, enum dp_idle policy, bool isolated, qr_ns now_ns)
{
	*idler = (struct dp_idler){
		.policy = policy,
		.isolated = isolated,
		.sleep_max_ns = DP_IDLE_SLEEP_MAX_NS,
		.busy_at_ns = now_ns,
		.yielded_at_ns = now_ns,
	};
}

void dp_idler_yielded(struct dp_idler *idler, qr_ns began_ns, qr_ns now_ns)
{
	qr_ns took_ns = now_ns - began_ns;

	/* One slow yield may be a pause of the whole machine, so its weight is limited. */
	idler->yield_ns -= idler->yield_ns / YIELDS_AVERAGED;
	idler->yield_ns += qr_earlier(took_ns / YIELDS_AVERAGED, DP_IDLE_CONTENDED_NS * 3 / 4);
	if (idler->yield_ns >= DP_IDLE_CONTENDED_NS) {
		idler->contended_until_ns =
			now_ns + qr_earlier(CONTENDED_FACTOR * took_ns, CONTENDED_MAX_NS);
	}
}

bool dp_idler_busy(struct dp_idler *idler, qr_ns now_ns)
{
	if (idler->is_woken && now_ns - idler->busy_at_ns >= DP_IDLE_LONE_NS) {
		idler->lone_left = DP_IDLE_LONE_TURNS;
	} else if (idler->lone_left != 0) {
		idler->lone_left--;
	}
	idler->busy_at_ns = now_ns;
	if (idler->isolated || now_ns < idler->contended_until_ns ||
	    now_ns - idler->yielded_at_ns < DP_IDLE_BUSY_NS)
		return false;
	idler->yielded_at_ns = now_ns;
	return true;
}

enum dp_idle_action dp_idler_next(struct dp_idler *idler, qr_ns now_ns, qr_ns deadline_ns,
				  qr_ns *ret_sleep_ns)
{
	qr_ns idle_ns = now_ns - idler->busy_at_ns;
	qr_ns left_ns = deadline_ns > now_ns ? deadline_ns - now_ns : 0;
	qr_ns spin_ns = idler->awaits_write ? DP_IDLE_WRITE_NS : DP_IDLE_SPIN_NS;
	qr_ns sleep_ns = idle_ns / 8;
	bool is_contended = now_ns < idler->contended_until_ns;

	idler->yielded_at_ns = now_ns; /* whatever comes out of it, others get the CPU */
	if (idler->policy == DP_IDLE_POLL)
		return idler->isolated ? DP_IDLE_SPIN : DP_IDLE_YIELD;
	if (idler->policy == DP_IDLE_ADAPTIVE && idle_ns < spin_ns && idler->lone_left == 0 &&
	    !is_contended && !idler->expects_wait)
		return DP_IDLE_YIELD;
	if (sleep_ns < DP_IDLE_SLEEP_MIN_NS)
		sleep_ns = DP_IDLE_SLEEP_MIN_NS;
	if (sleep_ns > idler->sleep_max_ns)
		sleep_ns = idler->sleep_max_ns;
	if (idler->is_woken)
		sleep_ns = DP_IDLE_WOKEN_MAX_NS;
	if (sleep_ns > left_ns)
		sleep_ns = left_ns;
	if (sleep_ns < SLEEP_WORTH_NS)
		return is_contended ? DP_IDLE_SPIN : DP_IDLE_YIELD;
	*ret_sleep_ns = sleep_ns;
	return DP_IDLE_SLEEP;
}

qr_ns dp_idle_socket_pause(qr_ns silent_ns, qr_ns idle_ns)
{
	return silent_ns >= SOCKET_SILENT_NS && idle_ns < DP_IDLE_SPIN_NS ? SOCKET_SILENT_PAUSE_NS
									  : SOCKET_PAUSE_NS;
}
