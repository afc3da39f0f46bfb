/* Owns this process's copy of its node's history. */
#include "control/shared/cluster/history.h"
#include "control/shared/base/heap.h"

#include "storage/format/history.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

static uint64_t tag;
static _Atomic uint64_t own_origin;
static _Atomic uint64_t heard_origin;
static atomic_bool has_heard;
static atomic_bool has_own;
static _Atomic uint32_t flags;
static atomic_bool is_blank; /* the node began empty, and has met no history yet */

/** Frees the path. */
static bool load(char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	uint8_t bytes[QR_HISTORY_BYTES] = {0};
	struct qr_reader reader = qr_reader_over(bytes, sizeof(bytes));
	struct qr_history history;

	free(path);
	if (fd < 0)
		return false;
	reader.failed = pread(fd, bytes, sizeof(bytes), STORE_HISTORY_AT) != sizeof(bytes);
	(void)close(fd);
	history = qr_history_read(&reader);
	if (reader.failed)
		return false;
	/* The tag is stored first, so a thread that sees the new origin uses the new tag. */
	__atomic_store_n(&tag, qr_history_tag(&history), __ATOMIC_RELAXED);
	flags = history.flags;
	own_origin = history.origin;
	is_blank = qr_history_is_open(&history) && history.origin == 0;
	has_own = !is_blank;
	return true;
}

void ctl_history_follow(const struct dp_config *config, qr_node node)
{
	const char *data = dp_config_node(config, node)->data;

	/* The copy may be older than a restore, so it counts only where the directory is hidden. */
	if (!load(ctl_heap_print("%s/" STORE_HISTORY_FILE, data)) && access(data, X_OK) != 0)
		(void)load(ctl_heap_print(STORE_HISTORY_COPY, config->run_dir, node));
}

void ctl_history_hear(uint64_t origin)
{
	if (origin != 0) /* A full page of a status does not tell. */
		heard_origin = origin;
	has_heard = true;
}

bool ctl_history_is_known(void)
{
	return has_own || has_heard;
}

void ctl_history_bind(uint64_t origin)
{
	__atomic_store_n(&tag, origin, __ATOMIC_RELAXED);
}

const uint64_t *ctl_history_tag(void)
{
	return &tag;
}

uint64_t ctl_history_origin(void)
{
	return has_own ? own_origin : heard_origin;
}

bool ctl_history_has(enum qr_history_flag flag)
{
	return (flags & flag) != 0;
}

bool ctl_history_includes(uint64_t origin)
{
	return is_blank || origin == own_origin;
}
