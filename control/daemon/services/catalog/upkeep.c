/*
 * When the services log needs a checkpoint, or a higher retention. Owns nothing.
 *
 * The log keeps at least `retention_bytes` behind its end. Every daemon adds up what the records
 * behind the newest whole checkpoint can take on disk at most, and keeps that below the retention:
 * see enum ctl_pressure. So retention never reaches that checkpoint.
 */
#include "control/daemon/services/catalog/internal.h"

#define KEEPERS_TIME (QR_SECOND / 2)
#define PATIENCE (2 * QR_SECOND)
#define CHECKPOINTS_KEPT 8 /* the retention is at least so many times a checkpoint */

static uint64_t retention_of(struct ctl_catalog *catalog)
{
	uint64_t retention_bytes;

	(void)pthread_mutex_lock(&catalog->lock);
	retention_bytes = catalog->retention_bytes;
	(void)pthread_mutex_unlock(&catalog->lock);
	return retention_bytes;
}

static uint64_t behind_base(struct ctl_catalog *catalog)
{
	const struct ctl_copy *copy = ctl_ledger_hold(catalog->ledger);
	uint64_t size_bytes = copy->cost_bytes - copy->base.cost_bytes;

	ctl_ledger_unlock(catalog->ledger);
	return size_bytes;
}

/* Double the retention, and give the keepers time to tell their nodes. */
static enum qr_error raise_retention(struct ctl_catalog *catalog, uint64_t retention_bytes)
{
	char *refusal;
	json_t *args = json_pack("{s:s, s:I}", "name", WIRE_SERVICES_LOG, "retention_bytes",
				 2 * (json_int_t)retention_bytes);
	enum qr_error error =
		ctl_daemon_submit(catalog->daemon, "log.alter", args, PATIENCE, &refusal);

	if (error == QR_OK && (refusal != NULL || !ctl_ledger_pause(catalog->ledger, KEEPERS_TIME)))
		error = QR_NO_SPACE;
	free(refusal);
	return error;
}

enum qr_error ctl_catalog_make_room(struct ctl_ledger *ledger, uint64_t written_bytes)
{
	struct ctl_catalog *catalog = ctl_ledger_context(ledger);
	enum qr_error error = ctl_ledger_catch_up(ledger, PATIENCE);
	uint64_t retention_bytes = retention_of(catalog);

	if (error != QR_OK || retention_bytes == 0)
		return error;
	if (written_bytes * CHECKPOINTS_KEPT > retention_bytes ||
	    ctl_checkpoint_pressure(behind_base(catalog), retention_bytes) == CTL_PRESSURE_TIGHT)
		return raise_retention(catalog, retention_bytes);
	return QR_OK;
}

/* Also if retention has deleted the checkpoint: a leading node may not know of a raise. */
bool ctl_catalog_checkpoint_is_due(struct ctl_ledger *ledger)
{
	struct ctl_catalog *catalog = ctl_ledger_context(ledger);
	struct ctl_ledger_health health;
	const struct ctl_copy *copy;
	bool is_lost;

	ctl_catalog_look(catalog, &health);
	copy = ctl_ledger_hold(catalog->ledger);
	is_lost = health.start > 0 && health.start >= copy->base.next;
	ctl_ledger_unlock(catalog->ledger);
	if (!health.exists || !health.following || health.applied == 0)
		return false;
	return is_lost || ctl_checkpoint_pressure(behind_base(catalog), retention_of(catalog)) >=
				  CTL_PRESSURE_DUE;
}
