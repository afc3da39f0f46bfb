/* Owns a round for the length of one call. */
#include "control/daemon/compaction/run.h"

#include "dataplane/client/internal/batches.h"
#include "dataplane/config/config.h"
#include "dataplane/keys/keys.h"

#define STRETCH_BYTES (4u << 20) /* small enough that few other entries lie between two pieces */

static void leave(void *client, struct dp_producer *producer)
{
	dp_producer_end_session(client, producer);
}

static int check_ended(void *round)
{
	return ctl_round_turn(round) ? QUORATE_OK : QUORATE_AGAIN;
}

enum qr_error ctl_compact(struct quorate_client *client, const atomic_bool *is_stopped,
			  const struct ctl_compaction *job, qr_offset *ret_obstacle)
{
	struct ctl_round_host host = {.client = dp_admin_machine(client),
				      .timeout_ns = dp_admin_timeout_ns(client),
				      .stretch_bytes = STRETCH_BYTES,
				      .stored_max_bytes = QR_RECORD_MAX_BYTES,
				      .leave = leave,
				      .context = client};
	struct ctl_cleaner_round *round;
	int error = QUORATE_AGAIN;

	dp_keys_random(host.random, sizeof(host.random));
	round = ctl_round_create(job, &host);
	while ((error == QUORATE_AGAIN || error == QUORATE_INTERRUPTED) && !atomic_load(is_stopped))
		error = dp_wait(client, 100, check_ended, round);
	*ret_obstacle = UINT64_MAX;
	if (error == QUORATE_OK)
		error = (int)ctl_round_result(round, ret_obstacle);
	ctl_round_destroy(round);
	return error == QUORATE_INTERRUPTED ? QR_AGAIN : (enum qr_error)error;
}
