/*
 * The CLI's one rule for changes that destroy something: ask on a terminal, and need --yes without
 * one. A change that destroys nothing does not come here.
 */
#ifndef CTL_CLI_CONFIRM_H
#define CTL_CLI_CONFIRM_H

#include "control/shared/base/complain.h"

#include <stdbool.h>

/** True if there is a terminal to ask on. For a command that works long before its question. */
bool ctl_confirm_can(void);
/**
 * Get the user's consent to a loss. Returns CTL_EXIT_OK, or else prints why not: CTL_EXIT_FAILED if
 * the user declines, and CTL_EXIT_USAGE if there is no terminal.
 * @param has_yes  the command has --yes.
 * @param word     must be typed, for the gravest losses; NULL: 'y' will do.
 * @param loss     the format of a sentence without its full stop.
 */
enum ctl_exit ctl_confirm_loss(bool has_yes, const char *word, const char *loss, ...)
	__attribute__((format(printf, 3, 4)));

#endif
