/* `quorate archive`, and the archive's line in `quorate status`. */
#ifndef CTL_CLI_ARCHIVE_H
#define CTL_CLI_ARCHIVE_H

#include <jansson.h>

/** Print the newest restorable time from an answer of GET /v1/archive. */
void ctl_archive_print_line(const json_t *status);

#endif
