/*
 * One file of the directory: a registration, a list of them, or {"instances": [...]}. No I/O.
 */
#ifndef CTL_SERVICES_FILES_DOCUMENT_H
#define CTL_SERVICES_FILES_DOCUMENT_H

#include "consensus/base/codec.h"

#include <jansson.h>

#define CTL_FILES_FILE_MAX ((size_t)1 << 20) /* bytes */

/** What a file cannot know of the machine that reads it. */
struct ctl_files_machine {
	const char *address; /* of an instance that names none; NULL: each must name one */
	/** As ctl_reach_refusal_of_text. */
	const char *(*refusal)(const void *context, const char *address, uint16_t port);
	const void *context;
};

/**
 * @param ret_problem  "line N: cause; next step", to free(), if NULL is returned.
 * @return a list of normal forms (ctl_registration_check), each instance once.
 */
json_t *ctl_files_document_read(const char *text, const struct ctl_files_machine *machine,
				char **ret_problem);

#endif
