/*
 * `quorate top`: the cluster live, on the whole screen. Owns the terminal while it runs: the second
 * screen, no cursor, keys without Enter; all of it is given back at the end, also after a signal.
 */
#include "control/cli/command.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/watch/top_view.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/terminal.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#define LINES_OTHERWISE 24

static const char doc[] =
	"Show the cluster live: records per second, the latency of each stage, and how far the "
	"slowest replica of each log is behind. It needs no control daemon."
	"\v"
	"Keys: q quits; r sorts the logs by records per second, l by lag, n by number.\n"
	"\n"
	"For programs there is 'quorate status --watch -o json'.\n"
	"\n"
	"Example:\n"
	"  quorate top";

/* ---- the terminal ---- */

static void take_terminal(struct termios *ret_before)
{
	struct termios raw;

	(void)tcgetattr(STDIN_FILENO, ret_before);
	raw = *ret_before;
	raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	raw.c_cc[VMIN] = 0;
	raw.c_cc[VTIME] = 0;
	raw.c_cc[VSUSP] = _POSIX_VDISABLE; /* a shell would get the terminal as it is now */
	(void)tcsetattr(STDIN_FILENO, TCSANOW, &raw);
	(void)setvbuf(stdout, NULL, _IOFBF, 1 << 16); /* a redraw is one write */
	fputs("\033[?1049h\033[?25l", stdout);
}

static void give_terminal_back(const struct termios *before)
{
	fputs("\033[?25h\033[?1049l", stdout);
	(void)fflush(stdout);
	(void)tcsetattr(STDIN_FILENO, TCSANOW, before);
}

static unsigned lines_of_terminal(void)
{
	struct winsize size;

	return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0 ? size.ws_row
									       : LINES_OTHERWISE;
}

/* ---- the loop ---- */

struct top {
	struct ctl_options *options;
	struct ctl_cluster *before; /* the picture of the look before */
	qr_ns at;
	qr_ns span;
	enum ctl_top_order order;
	bool ended;
};

static void draw(const struct top *top)
{
	struct ctl_top_view view = {
		.cluster = top->options->cluster,
		.before = top->before,
		.span = top->span,
		.order = top->order,
		.columns = ctl_terminal_columns(stdout),
		.lines = lines_of_terminal(),
	};

	fputs("\033[H\033[J", stdout);
	ctl_top_view_print(&view, stdout);
	fprintf(stdout, "\033[%u;1H%sq quit   sort logs by: r records/s   l lag   n number%s",
		view.lines, ctl_terminal_style(stdout, CTL_STYLE_DIM),
		ctl_terminal_style(stdout, CTL_STYLE_NONE));
	(void)fflush(stdout);
}

static void take_key(struct top *top, char key)
{
	if (key == 'q' || key == 'Q') {
		top->ended = true;
	} else if (key == 'r') {
		top->order = CTL_TOP_BY_RATE;
	} else if (key == 'l') {
		top->order = CTL_TOP_BY_LAG;
	} else if (key == 'n') {
		top->order = CTL_TOP_BY_NAME;
	}
}

/* Until it is time to ask again. A key shows at once. */
static void wait_for_keys(struct top *top, qr_ns until)
{
	struct pollfd wait[] = {{.fd = STDIN_FILENO, .events = POLLIN},
				{.fd = ctl_interrupt_fd(), .events = POLLIN}};
	char key;

	for (qr_ns now = ctl_clock_now(); now < until && !top->ended; now = ctl_clock_now()) {
		if (poll(wait, 2, ctl_clock_poll_ms(now, until)) <= 0)
			continue;
		if (ctl_interrupt_is_wanted() || (wait[0].revents & (POLLHUP | POLLERR)) != 0) {
			top->ended = true;
		} else if (read(STDIN_FILENO, &key, 1) == 1) {
			take_key(top, key);
			draw(top);
		}
	}
}

static enum ctl_exit show(struct top *top)
{
	enum ctl_exit result = CTL_EXIT_OK;

	while (!top->ended) {
		struct ctl_cluster *oldest = top->before;
		qr_ns begun = ctl_clock_now();

		top->before = top->options->cluster;
		top->options->cluster = oldest;
		result = ctl_options_look(top->options);
		if (result != CTL_EXIT_OK)
			break;
		top->span = top->at != 0 ? ctl_clock_now() - top->at : 0;
		top->at = ctl_clock_now();
		draw(top);
		wait_for_keys(top, begun + QR_SECOND);
	}
	return result;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct top top = {.options = arguments->options};
	struct termios before;
	enum ctl_exit result;

	if (!ctl_terminal_is(stdout) || !ctl_terminal_is(stdin) || top.options->json) {
		ctl_complain("top needs a terminal: for programs there is 'quorate status --watch "
			     "-o json'");
		return CTL_EXIT_USAGE;
	}
	result = ctl_options_discover(top.options);
	if (result != CTL_EXIT_OK)
		return result;
	ctl_interrupt_catch();
	take_terminal(&before);
	result = show(&top);
	give_terminal_back(&before);
	ctl_cluster_destroy(top.before);
	return result;
}

const struct ctl_verb ctl_top = {.doc = doc, .run = run};
