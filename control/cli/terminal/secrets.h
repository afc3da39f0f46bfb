/*
 * Passwords, secrets and tokens on their way in: from a prompt, standard input or a file. Never
 * from an argument, which every user of the machine can read.
 */
#ifndef CTL_CLI_SECRETS_H
#define CTL_CLI_SECRETS_H

#include <stdbool.h>

#define CTL_SECRETS_MAX 32768 /* bytes; more than the largest token */

/**
 * The first line, without its end. A terminal is asked, and does not show what is typed.
 * @param file    NULL or "-": standard input.
 * @param what    "password", for the prompt and for messages.
 * @param is_new  a terminal is asked twice.
 * @return to give to ctl_secret_free; NULL: there is none, which has been told.
 */
char *ctl_secrets_read(const char *file, const char *what, bool is_new);

#endif
