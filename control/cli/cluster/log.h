/* What the commands that show and change logs share. */
#ifndef CTL_CLI_LOG_H
#define CTL_CLI_LOG_H

#include <jansson.h>

/** What a log of the API keeps, with exact figures: "at least 36h". To free. */
char *ctl_log_retention_text(const json_t *log);

#endif
