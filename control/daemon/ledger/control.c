/* The control state as a ledger's machine. Owns nothing. */
#include "consensus/base/assert.h"
#include "control/daemon/ledger/control_codec.h"
#include "control/daemon/ledger/internal.h"
#include "control/daemon/watch/watch.h"
#include "control/shared/base/clock.h"
#include "control/shared/cluster/access.h"
#include "control/shared/cluster/history.h"
#include "control/shared/cluster/upgrade.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

static void *create(void)
{
	return ctl_state_create();
}

static void destroy(void *state)
{
	ctl_state_destroy(state);
}

static void apply(void *state, uint64_t offset, const void *record, size_t size_bytes,
		  struct ctl_outcome *ret_outcome)
{
	ctl_state_apply(state, offset, record, size_bytes, ret_outcome);
}

static uint64_t next(const void *state)
{
	return ctl_state_next(state);
}

static bool was_last(const void *state, const void *record, size_t size_bytes)
{
	return ctl_state_was_last(state, record, size_bytes);
}

/** A restored state is its source's until cluster.restore. */
static bool is_own(const void *state)
{
	return ctl_history_includes(ctl_state_origin(state));
}

static enum qr_error write_state(void *state, const char *path)
{
	return ctl_state_write(state, path);
}

static enum qr_error read_state(const char *path, void **ret_state)
{
	struct ctl_state *state;
	enum qr_error error = ctl_state_read(path, &state);

	if (error == QR_OK)
		*ret_state = state;
	return error;
}

/* A record of the newest version proves the confirmation too, and needs no node to answer. */
int ctl_ledger_version(struct ctl_ledger *ledger)
{
	int version = ctl_state_version(ctl_ledger_lock(ledger));
	const struct ctl_picture *picture;
	int confirmed;

	ctl_ledger_unlock(ledger);
	if (version == CTL_STATE_VERSION || ledger->watch == NULL)
		return version;
	picture = ctl_watch_peek(ledger->watch);
	confirmed = wire_level_row(ctl_upgrade_level(picture->cluster))->state_version;
	ctl_watch_release(ledger->watch, picture);
	return confirmed > version ? confirmed : version;
}

static const struct ctl_ledger_machine machine = {
	.log = DP_CONFIG_CONTROL_LOG,
	.title = "control log",
	.file = "state",
	.if_unhosted = "no node hosts the control log yet: restart quorated, so that it reads "
		       "[control] in the configuration",
	.if_trimmed =
		"the control log no longer has the records that this daemon lacks, so the "
		"daemon looks for a checkpoint: if this lasts, update quorate on this machine",
	.record_max_bytes = CTL_STATE_RECORD_MAX,
	.snapshot_records = 1000,
	.snapshot_age = 60 * QR_SECOND,
	.poll_interval = QR_SECOND,
	.stall_timeout = 3 * QR_SECOND,
	.keeps_events = true,
	.version_now = ctl_ledger_version,
	.create = create,
	.destroy = destroy,
	.apply = apply,
	.next = next,
	.was_last = was_last,
	.is_own = is_own,
	.write = write_state,
	.read = read_state,
	.unlink = ctl_state_unlink,
	.codec = &ctl_control_codec,
	.checkpoint_is_due = ctl_control_checkpoint_is_due,
	.begin_checkpoint = ctl_control_begin_checkpoint,
	.is_urgent = ctl_control_is_urgent,
	.is_full = ctl_control_is_full,
};

const struct ctl_state *ctl_ledger_lock(struct ctl_ledger *ledger)
{
	QR_ASSERT(ledger->machine == &machine);
	return ctl_ledger_hold(ledger);
}

bool ctl_ledger_await_read_back(struct ctl_ledger *ledger, qr_ns timeout)
{
	qr_ns until = ctl_clock_now() + timeout;
	bool is_done;

	(void)pthread_mutex_lock(&ledger->lock);
	while (ledger->awaits_read_back && !ledger->stop &&
	       ctl_clock_await(&ledger->changed, &ledger->lock, until))
		;
	is_done = !ledger->awaits_read_back;
	(void)pthread_mutex_unlock(&ledger->lock);
	return is_done;
}

void ctl_ledger_note_read_back(struct ctl_ledger *ledger, uint64_t replacements, bool is_done)
{
	(void)pthread_mutex_lock(&ledger->lock);
	if (ledger->replacements == replacements && ledger->awaits_read_back == is_done) {
		ledger->awaits_read_back = !is_done;
		(void)pthread_cond_broadcast(&ledger->changed);
	}
	(void)pthread_mutex_unlock(&ledger->lock);
}

enum qr_error ctl_ledger_start(const struct ctl_ledger_options *options,
			       struct ctl_ledger **ret_ledger)
{
	const struct dp_config *config = options->target->config;
	struct ctl_ledger *ledger;

	if (mkdir(options->directory, 0700) != 0 && errno != EEXIST) {
		ctl_complain("%s: %s: give a directory that can be written with --state DIR",
			     options->directory, strerrordesc_np(errno));
		return QR_IO;
	}
	ledger = ctl_ledger_create(&machine, options);
	ledger->awaits_read_back = config != NULL && config->control_nodes != 0;
	/* before its first datagram: the node may have lost what it was told */
	ctl_access_raise_mode(
		ctl_identity_policy(ctl_state_identity(ctl_ledger_lock(ledger)))->mode);
	ctl_ledger_unlock(ledger);
	if ((config == NULL || config->control_nodes != 0) && ctl_ledger_open(ledger) != QR_OK) {
		ctl_ledger_stop(ledger);
		return QR_NO_MEMORY;
	}
	*ret_ledger = ledger;
	return QR_OK;
}
