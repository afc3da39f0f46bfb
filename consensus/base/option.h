/*
 * Warns of a command-line option that replaces an earlier value of itself. Scripts rely on the last
 * value winning, so a repeat is not an error. For programs only: pure code has no command line.
 */
#ifndef QR_BASE_OPTION_H
#define QR_BASE_OPTION_H

#include <argp.h>
#include <stdio.h>
#include <string.h>

#define QR_OPTIONS_MAX 64 /* rows of one table */
/* A flag of an option that collects its values. It lies above those of argp, and above letters. */
#define QR_OPTION_COLLECTS 0x100

/** The last value of each option on one command line, by row. Start with zeros. */
struct qr_option_values {
	const char *last[QR_OPTIONS_MAX];
};

/**
 * Call this first in an argp parser, with the parser's arguments. An option with
 * QR_OPTION_COLLECTS gets no warning.
 */
static inline void qr_option_warn_of_repeat(struct qr_option_values *values,
					    const struct argp_option *table, int key,
					    const char *value, const struct argp_state *state)
{
	for (size_t i = 0; i < QR_OPTIONS_MAX && (table[i].name != NULL || table[i].doc != NULL);
	     i++) {
		if (table[i].key != key || table[i].arg == NULL)
			continue;
		if (values->last[i] != NULL && strcmp(values->last[i], value) != 0 &&
		    (table[i].flags & QR_OPTION_COLLECTS) == 0) {
			fprintf(stderr,
				"%s: warning: --%s takes one value, so only the last one counts\n",
				state->name, table[i].name);
		}
		values->last[i] = value;
		return;
	}
}

#endif
