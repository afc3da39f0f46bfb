/* What the commands that show and change logs share. */
#ifndef CTL_CLI_LOG_H
#define CTL_CLI_LOG_H

#include <jansson.h>

/**
 * Describe a log's retention with exact figures, such as "at least 36h". The caller frees the text.
 * @param log  as GET /v1/logs/NAME returns it.
 */
char *ctl_log_retention_text(const json_t *log);

#endif
