/*
 * Questions go to stderr, so that what a program reads from stdout stays clean.
 */
#include "control/cli/terminal/confirm.h"
#include "control/shared/base/complain.h"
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

bool ctl_confirm(const char *name, const char *question, ...)
{
	va_list arguments;
	char *expanded;
	char *plain;
	char answer[256] = "";
	bool agrees;

	va_start(arguments, question);
	expanded = ctl_names_expand(ctl_heap_vprint(question, arguments));
	va_end(arguments);
	plain = ctl_plain_for(stderr, expanded);
	(void)fflush(stdout);
	(void)fputs(plain, stderr);
	(void)fflush(stderr);
	free(plain);
	free(expanded);
	if (fgets(answer, sizeof(answer), stdin) != NULL)
		answer[strcspn(answer, "\r\n")] = '\0';
	agrees = name != NULL ? strcmp(SEAL_LOG_NAME(answer), SEAL_LOG_NAME(name)) == 0
			      : answer[0] == 'y' || answer[0] == 'Y';
	if (!agrees)
		ctl_complain("%snothing was changed", name != NULL ? "that is not its name: " : "");
	return agrees;
}
