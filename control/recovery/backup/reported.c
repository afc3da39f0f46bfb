/* Maps the file that `quorate backup` has passed (reported.h). */
#include "control/recovery/backup/reported.h"

#include "consensus/base/search.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>

struct tool_reported tool_reported_load(uint64_t cluster)
{
	const char *number = secure_getenv(CTL_REPORTED_ENDS_VARIABLE);
	int fd = number != NULL ? (int)strtol(number, NULL, 10) : -1;
	const struct ctl_reported_end *ends;
	struct stat status;

	if (fstat(fd, &status) != 0 || status.st_size < (off_t)sizeof(*ends))
		return (struct tool_reported){0};
	ends = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
	if (ends == MAP_FAILED || ends->cluster != cluster) /* The configuration is another's. */
		return (struct tool_reported){0};
	return (struct tool_reported){ends, (uint32_t)((size_t)status.st_size / sizeof(*ends))};
}

const struct ctl_reported_end *tool_reported_find(const struct tool_reported *reported,
						  qr_group group)
{
	uint32_t at = QR_SEARCH(reported->ends, reported->count, group, group);

	return at < reported->count && reported->ends[at].group == group ? &reported->ends[at]
									 : NULL;
}
