/*
 * Reading a secret. Owns the terminal's echo while it asks: a signal ends the question, and the
 * terminal is as it was.
 */
#include "control/cli/terminal/secrets.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/token/secret.h"
#include "dataplane/host/text.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

/* Byte by byte: no buffer of stdio keeps a copy, and what follows the line stays unread. */
static char *read_line(int fd, const char *source, const char *what)
{
	char *line = ctl_heap_take(CTL_SECRETS_MAX + 2, 1);
	const char *problem;
	struct qr_span text;
	size_t length = 0;
	ssize_t got = 0;

	while (length <= CTL_SECRETS_MAX && (got = read(fd, &line[length], 1)) == 1 &&
	       line[length] != '\n' && line[length] != '\0')
		length++;
	text = (struct qr_span){(uint8_t *)line, length};
	problem = dp_text_skip_mark(&text);
	if (got < 0) {
		ctl_complain("no %s from %s: %s", what, source, strerrordesc_np(errno));
	} else if (problem != NULL) {
		ctl_complain("%s %s", source, problem);
	} else if (length > CTL_SECRETS_MAX || (got == 1 && line[length] == '\0')) {
		ctl_complain("%s holds no %s: give one line of text, of %d bytes at most", source,
			     what, CTL_SECRETS_MAX);
	} else {
		length = text.size_bytes - (text.size_bytes > 0 && line[length - 1] == '\r');
		memmove(line, text.data, length);
		explicit_bzero(line + length, CTL_SECRETS_MAX + 2 - length);
		if (line[0] != '\0')
			return line;
		ctl_complain("no %s came from %s: give it as the first line", what, source);
	}
	ctl_secret_free(line);
	return NULL;
}

static char *ask(const char *what, const char *again)
{
	struct termios before = {0};
	struct termios silent;
	char *line;

	ctl_interrupt_catch();
	(void)tcgetattr(STDIN_FILENO, &before);
	silent = before;
	silent.c_lflag = (silent.c_lflag & ~(tcflag_t)ECHO) | ECHONL;
	(void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
	fprintf(stderr, "%s%s: ", what, again);
	(void)fflush(stderr);
	line = read_line(STDIN_FILENO, "the terminal", what);
	(void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
	return line;
}

static char *ask_twice(const char *what)
{
	char *first = ask(what, "");
	char *second = first != NULL ? ask(what, " again") : NULL;
	bool agree = second != NULL && strcmp(first, second) == 0;

	if (second != NULL && !agree)
		ctl_complain("the two differ: nothing was changed; try again");
	ctl_secret_free(second);
	if (agree)
		return first;
	ctl_secret_free(first);
	return NULL;
}

char *ctl_secrets_read(const char *file, const char *what, bool is_new)
{
	char *line;
	int fd;

	if (file == NULL || strcmp(file, "-") == 0) {
		if (!isatty(STDIN_FILENO))
			return read_line(STDIN_FILENO, "standard input", what);
		return is_new ? ask_twice(what) : ask(what, "");
	}
	fd = open(file, O_RDONLY | O_CLOEXEC);
	if (fd < 0) {
		/* without its name: that may be the secret itself, given by mistake */
		ctl_complain("the file with the %s cannot be read: %s; name a file, or '-' for "
			     "standard input",
			     what, strerrordesc_np(errno));
		return NULL;
	}
	line = read_line(fd, file, what);
	(void)close(fd);
	return line;
}
