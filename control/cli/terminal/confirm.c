/*
 * Questions go to stderr, so that what a program reads from stdout stays clean.
 */
#include "control/cli/terminal/confirm.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/terminal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool ctl_confirm_can(void)
{
	return ctl_terminal_is(stdin) && ctl_terminal_is(stderr);
}

static bool ask(const char *word, const char *loss)
{
	char *question = ctl_names_expand(
		word != NULL ? ctl_heap_print("%s. Type '%s' to continue: ", loss, word)
			     : ctl_heap_print("%s. Continue? [y/N] ", loss));
	char *plain = ctl_plain_for(stderr, question);
	char answer[256] = "";

	(void)fputs(plain, stderr);
	(void)fflush(stderr);
	free(plain);
	free(question);
	if (fgets(answer, sizeof(answer), stdin) != NULL)
		answer[strcspn(answer, "\r\n")] = '\0';
	return word != NULL ? strcmp(SEAL_LOG_NAME(answer), SEAL_LOG_NAME(word)) == 0
			    : answer[0] == 'y' || answer[0] == 'Y';
}

enum ctl_exit ctl_confirm_loss(bool has_yes, const char *word, const char *loss, ...)
{
	enum ctl_exit result = CTL_EXIT_OK;
	va_list arguments;
	char *text;

	if (has_yes)
		return CTL_EXIT_OK;
	va_start(arguments, loss);
	text = ctl_heap_vprint(loss, arguments);
	va_end(arguments);
	(void)fflush(stdout);
	if (!ctl_confirm_can()) {
		ctl_complain("%s. Nothing was changed: without a terminal, add --yes", text);
		result = CTL_EXIT_USAGE;
	} else if (!ask(word, text)) {
		ctl_complain("%snothing was changed", word != NULL ? "that does not match: " : "");
		result = CTL_EXIT_FAILED;
	}
	free(text);
	return result;
}
