/*
 * Hides the words of a text that look like secrets. Messages quote what an operator has typed, so
 * they can hold a secret that was put in the wrong place.
 */
#ifndef CTL_CLI_DOCTOR_REDACT_H
#define CTL_CLI_DOCTOR_REDACT_H

/**
 * A copy to free, with "(hidden)" in place of keys in hexadecimal, JSON Web Tokens, USER:PASSWORD
 * before an '@', and the query of a URL. JSON stays valid.
 */
char *ctl_redact(const char *text);

#endif
