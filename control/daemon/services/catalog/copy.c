/*
 * The registry as a ledger's machine, and its snapshot file: the pieces of a checkpoint, one a
 * line.
 *
 * The file is written as PATH.tmp, synced and renamed, so a crash leaves the old or the new one.
 * A file that is lost or damaged costs only time: the log has a checkpoint.
 */
#include "control/daemon/services/catalog/internal.h"

#include "control/shared/base/heap.h"
#include "dataplane/host/file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- the file ---- */

static enum qr_error write_file(void *image, const char *path)
{
	struct dp_file file;
	bool is_written = dp_file_begin(&file, path, 0600);
	enum qr_error error = QR_OK;
	char *line;

	while (is_written && (line = ctl_checkpoint_next(image)) != NULL) {
		is_written = dprintf(file.fd, "%s\n", line) >= 0;
		free(line);
	}
	if (!dp_file_end(&file, is_written))
		error = errno == ENOSPC || errno == EDQUOT ? QR_NO_SPACE : QR_IO;
	ctl_checkpoint_end(image);
	return error;
}

static enum qr_error read_file(const char *path, void **ret_copy)
{
	FILE *file = fopen(path, "re");
	struct ctl_assembly assembly = {.codec = &ctl_copy_codec};
	char *line;

	if (file == NULL)
		return errno == ENOENT ? QR_NOT_FOUND : QR_IO;
	line = ctl_heap_take(CTL_REGISTRY_RECORD_MAX, 1);
	while (assembly.error == QR_OK && fgets(line, (int)CTL_REGISTRY_RECORD_MAX, file) != NULL) {
		struct wire_piece piece;

		if (wire_piece_parse(line, strcspn(line, "\n"), &piece)) {
			ctl_assembly_add(&assembly, &piece);
		} else {
			assembly.error = QR_CORRUPT;
		}
	}
	free(line);
	(void)fclose(file);
	return ctl_assembly_finish(&assembly, ret_copy);
}

static void unlink_file(const char *path)
{
	(void)unlink(path);
}

/* ---- the machine ---- */

static void *create(void)
{
	return ctl_copy_create();
}

static void apply(void *copy, uint64_t offset, const void *record, size_t size_bytes,
		  struct ctl_outcome *ret_outcome)
{
	(void)ctl_copy_apply(copy, offset, record, size_bytes, ret_outcome);
}

static uint64_t next(const void *state)
{
	const struct ctl_copy *copy = state;

	return ctl_registry_next(copy->registry);
}

static bool was_last(const void *state, const void *record, size_t size_bytes)
{
	const struct ctl_copy *copy = state;

	return ctl_registry_was_last(copy->registry, record, size_bytes);
}

static void *freeze(const void *copy)
{
	return ctl_copy_freeze(copy, ctl_ledger_make_checkpoint_id());
}

static struct ctl_checkpoint *begin_checkpoint(struct ctl_ledger *ledger)
{
	struct ctl_checkpoint *checkpoint = freeze(ctl_ledger_hold(ledger));

	ctl_ledger_unlock(ledger);
	return checkpoint;
}

const struct ctl_ledger_machine ctl_catalog_machine = {
	.log = WIRE_SERVICES_LOG,
	.title = "services log",
	.file = "services",
	.if_unhosted = "no node hosts the services log yet: start quorate-controld "
		       "on the nodes of the control log",
	.if_trimmed = "the services log has no checkpoint that this daemon can use: start a daemon "
		      "that has the registry, which writes a new one",
	.record_max_bytes = CTL_REGISTRY_RECORD_MAX,
	.snapshot_records = 100000,
	.snapshot_age = 600 * QR_SECOND,
	.poll_interval = QR_SECOND * 2 / 5,
	.stall_timeout = QR_SECOND,
	.has_asker = true,
	.skips_history = true,
	.version = CTL_REGISTRY_VERSION,
	.create = create,
	.destroy = ctl_copy_destroy,
	.apply = apply,
	.next = next,
	.was_last = was_last,
	.freeze = freeze,
	.write = write_file,
	.read = read_file,
	.unlink = unlink_file,
	.codec = &ctl_copy_codec,
	.checkpoint_is_due = ctl_catalog_checkpoint_is_due,
	.begin_checkpoint = begin_checkpoint,
	.make_room = ctl_catalog_make_room,
};
