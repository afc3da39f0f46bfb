/*
 * Messages for a person. stderr is buffered by line, so a message that was given is out. Owns what
 * a daemon has said lately: a message that is not among the last TOLD_MAX different ones is told.
 */
#include "control/shared/base/complain.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/terminal.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TOLD_MAX 32
#define TOLD_BYTES 512
#define SILENCE 60000000000ull

struct told {
	char text[TOLD_BYTES];
	qr_ns at;
	unsigned again; /* since then */
};

static const char *daemon_name; /* NULL: a command */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct told all[TOLD_MAX]; /* under the lock */

void ctl_complain_as_daemon(const char *program)
{
	daemon_name = program;
}

/* Whether it is to be told now. @param ret_again  how often it was not, since it was told last. */
static bool is_news(const char *text, unsigned *ret_again)
{
	qr_ns now = ctl_clock_now();
	struct told *found = &all[0];

	*ret_again = 0;
	for (unsigned i = 0; i < TOLD_MAX; i++) {
		if (all[i].text[0] != '\0' && strcmp(all[i].text, text) == 0) {
			found = &all[i];
			break;
		}
		if (all[i].at < found->at)
			found = &all[i];
	}
	if (strcmp(found->text, text) == 0) {
		if (now - found->at < SILENCE) {
			found->again++;
			return false;
		}
		*ret_again = found->again;
	}
	(void)snprintf(found->text, sizeof(found->text), "%s", text);
	found->at = now;
	found->again = 0;
	return true;
}

static void tell_as_daemon(const char *format, va_list arguments)
	__attribute__((format(printf, 1, 0)));

static void tell_as_daemon(const char *format, va_list arguments)
{
	char text[TOLD_BYTES];
	unsigned again;

	(void)vsnprintf(text, sizeof(text), format, arguments);
	(void)pthread_mutex_lock(&lock);
	if (is_news(text, &again)) {
		fprintf(stderr, "%s: ", daemon_name);
		ctl_plain_print(stderr, text); /* a line of a peer's is no line of the journal */
		if (again > 0)
			fprintf(stderr, " (%u times more in between)", again);
		fputc('\n', stderr);
	}
	(void)pthread_mutex_unlock(&lock);
}

static _Thread_local bool is_muted;

void ctl_complain_mute(bool mutes)
{
	is_muted = mutes;
}

void ctl_complain(const char *format, ...)
{
	va_list arguments;
	char *text;

	if (is_muted)
		return;
	va_start(arguments, format);
	if (daemon_name != NULL) {
		tell_as_daemon(format, arguments);
		va_end(arguments);
		return;
	}
	text = ctl_names_expand(ctl_heap_vprint(format, arguments));
	va_end(arguments);
	if (ctl_terminal_is(stderr))
		fputs("\r\033[K", stderr);
	fprintf(stderr, "%squorate:%s ", ctl_terminal_style(stderr, CTL_STYLE_BAD),
		ctl_terminal_style(stderr, CTL_STYLE_NONE));
	if (ctl_terminal_is(stderr)) {
		ctl_plain_print(stderr, text);
	} else {
		fputs(text, stderr);
	}
	fputc('\n', stderr);
	free(text);
}
