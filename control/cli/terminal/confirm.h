/*
 * Asking a person before something is changed: on a terminal, and not with --yes.
 */
#ifndef CTL_CLI_CONFIRM_H
#define CTL_CLI_CONFIRM_H

#include <stdbool.h>

/** Whether somebody is there to be asked. */
bool ctl_confirm_can(void);
/**
 * Whether the person agrees; if not, that nothing was changed has been told.
 * @param name  has to be typed, for what cannot be taken back; NULL: a 'y' will do.
 */
bool ctl_confirm(const char *name, const char *question, ...) __attribute__((format(printf, 2, 3)));

#endif
