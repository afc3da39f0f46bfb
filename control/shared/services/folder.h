/*
 * The directory of services, as the daemon last saw it.
 *
 * Threads: one.
 */
#ifndef CTL_SERVICES_FILES_FOLDER_H
#define CTL_SERVICES_FILES_FOLDER_H

#include "control/shared/services/document.h"

#define CTL_FILES_COUNT_MAX 4096
#define CTL_FILES_BYTES_MAX ((size_t)16 << 20) /* of all files */
#define CTL_FILES_NAME_MAX 110		       /* bytes: the name becomes part of a source */

struct ctl_files_folder {
	const char *path;
	struct ctl_files_machine machine;
	/*
	 * By name: {"instances": as the file last had them, absent if it was never good; "problem":
	 * absent if it is good now; and the folder's own members}.
	 */
	json_t *files;
	char *problem;	/* of the whole directory; NULL: none */
	unsigned scans; /* good ones in a row, up to 2: then `files` is complete */
};

/** Set `path` and `machine`, and zeros. */
void ctl_files_folder_fini(struct ctl_files_folder *folder);

/**
 * Look at the directory again. A file counts as written, or as deleted, when two scans in a row
 * have seen the same. A directory that cannot be read changes nothing.
 * @return whether the instances or a problem may have changed.
 */
bool ctl_files_folder_scan(struct ctl_files_folder *folder);

#endif
