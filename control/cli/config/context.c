/*
 * Edits the file of contexts, which dataplane/config/choice.c parses. The file is small and belongs
 * to one person, so it is read whole, changed in memory, and written anew beside the old one, which
 * it replaces by rename: a crash leaves either.
 */
#include "control/cli/config/context.h"
#include "control/shared/base/folders.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/suggest.h"

#include "dataplane/host/file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

const struct dp_context *ctl_contexts_need(const struct dp_contexts *contexts, const char *name)
{
	const struct dp_context *found = dp_contexts_find(contexts, name);
	const char **names;
	const char *near;

	if (found != NULL)
		return found;
	names = ctl_heap_take(contexts->count + 1, sizeof(*names));
	for (size_t i = 0; i < contexts->count; i++)
		names[i] = contexts->all[i].name;
	near = ctl_suggest(name, names, contexts->count);
	if (near != NULL) {
		ctl_complain("no context '%s': did you mean '%s'?", name, near);
	} else if (contexts->count != 0) {
		ctl_complain("no context '%s': 'quorate context list' lists them", name);
	} else {
		ctl_complain(
			"no context '%s', nor any other: create it with 'quorate context add %s "
			"--api URL', the address of its page",
			name, name);
	}
	free(names);
	return NULL;
}

/* ---- the file ---- */

enum ctl_exit ctl_contexts_load(struct dp_contexts *ret_contexts)
{
	struct dp_config_problem problem;
	enum qr_error error = dp_contexts_load(ret_contexts, &problem);

	if (error == QR_OK)
		return CTL_EXIT_OK;
	ctl_complain("%s", problem.text);
	return error == QR_CONFIG ? CTL_EXIT_USAGE : CTL_EXIT_FAILED;
}

static bool print_field(int fd, const char *key, const char *value)
{
	const char *quote = value != NULL && strpbrk(value, "#;") != NULL ? "\"" : "";

	return value == NULL || dprintf(fd, "%s = %s%s%s\n", key, quote, value, quote) > 0;
}

static bool write_all(const struct dp_contexts *contexts, int fd)
{
	bool written =
		dprintf(fd, "# Written by 'quorate context'; comments are not kept.\n") > 0 &&
		print_field(fd, "use", contexts->used);

	for (size_t i = 0; i < contexts->count; i++) {
		written = written && dprintf(fd, "\n[%s]\n", contexts->all[i].name) > 0;
#define PRINT(key) written = written && print_field(fd, #key, contexts->all[i].key);
		DP_CONTEXT_KEYS(PRINT)
#undef PRINT
	}
	return written;
}

enum ctl_exit ctl_contexts_save(const struct dp_contexts *contexts)
{
	struct dp_file file;

	if (contexts->path == NULL) {
		ctl_complain("nowhere to keep contexts: set HOME or XDG_CONFIG_HOME");
		return CTL_EXIT_FAILED;
	}
	ctl_folders_make(contexts->path);
	if (dp_file_begin(&file, contexts->path, DEFFILEMODE) &&
	    dp_file_end(&file, write_all(contexts, file.fd)))
		return CTL_EXIT_OK;
	ctl_complain("%s: cannot be written (%s): free some space there, or check its permissions",
		     contexts->path, strerrordesc_np(errno));
	return CTL_EXIT_FAILED;
}
