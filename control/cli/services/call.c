/*
 * `quorate service call`: a request to a healthy instance. Its answer goes to stdout byte for byte;
 * a terminal gets it as plain text.
 */
#include "control/cli/api/api.h"
#include "control/cli/api/api_relay.h"
#include "control/cli/services/service.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/percent.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/terminal.h"

#include "dataplane/client/internal/call.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct own_arguments {
	const char *method;
	const char *path;
	const char *data;
	bool shows_head;
};

static const char doc[] =
	"Send a request to a healthy instance of a service, through a control daemon, and print "
	"the answer as it comes."
	"\v"
	"Without --data and --file, the methods POST, PUT and PATCH send standard input, unless "
	"that is a terminal. Bodies may be binary and of any size. --timeout bounds the whole "
	"call; "
	"without it the instance has 30 s to begin its answer. The exit code is 1 if the call "
	"fails or the status is 400 or above.\n"
	"\n"
	"Examples:\n"
	"  quorate service call orders '/orders?open=1'\n"
	"  quorate service call orders /orders -H 'Content-Type: text/plain' -d tea\n"
	"  tar c photos | quorate service call archive /photos.tar -X PUT";

/* ---- the line ---- */

static void read_header(void *body, char *text, struct argp_state *state)
{
	const char *refusal = dp_call_header_refusal(text);

	if (refusal != NULL)
		ctl_usage_refuse(state, "%s", refusal);
	ctl_json_append(ctl_request_member(body, "headers", json_array), json_string_nocheck(text));
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "[PATH]", NULL, CTL_AT_OWN(path), NULL},
	{"method", 'X', "METHOD", "default GET; with a body POST", CTL_AT_OWN(method), NULL},
	{"header", 'H' | QR_OPTION_COLLECTS, "'NAME: VALUE'", "send this header; may be repeated",
	 CTL_AT(body), read_header},
	{"data", 'd', "TEXT", "send this as the body", CTL_AT_OWN(data), NULL},
	{"file", 'f', "FILE", "send this file; '-' is standard input", CTL_AT(file), NULL},
	{"include", 'i', NULL, "print the status and the headers first", CTL_AT_OWN(shows_head),
	 NULL},
	{0},
};

static void check(void *context, const struct argp_state *state)
{
	struct ctl_arguments *arguments = context;
	bool has_body = arguments->own->data != NULL || arguments->file != NULL;
	const char *refusal;

	if (arguments->own->data != NULL && arguments->file != NULL)
		ctl_usage_refuse(state, "a request has one body: use --data or --file");
	if (arguments->own->method == NULL)
		arguments->own->method = has_body ? "POST" : "GET";
	if (has_body && strcmp(arguments->own->method, "HEAD") == 0)
		ctl_usage_refuse(state, "HEAD has no body: leave out --data and --file");
	refusal = dp_call_refusal(arguments->own->method, "");
	if (refusal != NULL)
		ctl_usage_refuse(state, "%s", refusal);
}

/* A person types names as they are; what is encoded already stays so. */
static char *path_of(const struct ctl_arguments *arguments)
{
	const char *at = arguments->own->path != NULL ? arguments->own->path : "";
	char *path = ctl_heap_print("/v1/services/%s/call/", ctl_api_quote(arguments->name).text);

	ctl_percent_add(&path, "", at + (*at == '/'), "!\"$%&'()*+,-./:;<=>?@[\\]^_`{|}~");
	return path;
}

/* ---- the answer ---- */

struct output {
	bool shows_head;
	bool is_terminal;
	unsigned status;
	char held[4]; /* for a terminal: the beginning of a character, or a CR */
	size_t held_bytes;
	char last; /* that a terminal got */
	int error; /* of a write */
};

/* How many bytes at the end may belong to a character, or a line end, that is not whole yet. */
static size_t unfinished(const char *text, size_t size_bytes)
{
	for (size_t back = 1; back <= 3 && back <= size_bytes; back++) {
		unsigned char byte = (unsigned char)text[size_bytes - back];

		if (byte >= 0xc0)
			return back < (byte >= 0xf0 ? 4u : byte >= 0xe0 ? 3u : 2u) ? back : 0;
		if (byte < 0x80)
			return back == 1 && byte == '\r';
	}
	return 0;
}

static void show(struct output *output, const char *bytes, size_t size_bytes, bool is_end)
{
	char *text = ctl_heap_take(output->held_bytes + size_bytes + 1, 1);
	size_t whole_bytes = 0;
	char *plain;

	memcpy(text, output->held, output->held_bytes);
	memcpy(text + output->held_bytes, bytes, size_bytes);
	size_bytes += output->held_bytes;
	output->held_bytes = is_end ? 0 : unfinished(text, size_bytes);
	size_bytes -= output->held_bytes;
	memcpy(output->held, text + size_bytes, output->held_bytes);
	for (size_t i = 0; i < size_bytes; i++) {
		if (text[i] != '\r' || text[i + 1] != '\n')
			text[whole_bytes++] = text[i];
	}
	plain = ctl_plain_text(text, whole_bytes, &size_bytes);
	(void)fwrite(plain, 1, size_bytes, stdout);
	if (size_bytes != 0)
		output->last = plain[size_bytes - 1];
	free(plain);
	free(text);
}

static bool take_body(void *context, const char *bytes, size_t size_bytes)
{
	struct output *output = context;

	if (output->is_terminal) {
		show(output, bytes, size_bytes, false);
	} else {
		(void)fwrite(bytes, 1, size_bytes, stdout);
	}
	if (fflush(stdout) != 0 || ferror(stdout))
		output->error = errno;
	return output->error == 0;
}

static bool take_head(void *context, unsigned status, const char *head)
{
	struct output *output = context;

	output->status = status;
	return !output->shows_head || take_body(output, head, strlen(head));
}

/* ---- the call ---- */

static bool reads_input(const struct ctl_arguments *arguments)
{
	if (arguments->file != NULL)
		return strcmp(arguments->file, "-") == 0;
	return arguments->own->data == NULL && !ctl_terminal_is(stdin) &&
	       (strcmp(arguments->own->method, "POST") == 0 ||
		strcmp(arguments->own->method, "PUT") == 0 ||
		strcmp(arguments->own->method, "PATCH") == 0);
}

static enum ctl_exit conclude(const struct ctl_arguments *arguments, struct output *output,
			      enum ctl_exit result)
{
	if (output->is_terminal) {
		show(output, "", 0, true);
		fputs(output->last != '\n' ? "\n" : "", stdout);
		(void)fflush(stdout);
	}
	if (output->error != 0 && output->error != EPIPE && output->error != EINTR) {
		ctl_complain("the answer cannot be written (%s): check where the output goes",
			     strerrordesc_np(output->error));
	}
	arguments->options->is_answered = output->status != 0 || ctl_interrupt_is_wanted();
	if (result != CTL_EXIT_OK || output->status < 400)
		return result;
	ctl_complain("an instance of '%s' answered with status %u%s", arguments->name,
		     output->status, output->shows_head ? "" : ": --include shows which one");
	return CTL_EXIT_FAILED;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct output output = {.shows_head = arguments->own->shows_head ||
					      strcmp(arguments->own->method, "HEAD") == 0,
				.is_terminal = ctl_terminal_is(stdout),
				.last = '\n'};
	struct ctl_api_relay relay = {.method = arguments->own->method,
				      .headers = json_object_get(arguments->body, "headers"),
				      .text = arguments->own->data,
				      .fd = reads_input(arguments) ? STDIN_FILENO : -1,
				      .take_head = take_head,
				      .take_body = take_body,
				      .context = &output};
	enum ctl_exit result;
	char *path;

	if (arguments->file != NULL && relay.fd < 0) {
		relay.fd = open(arguments->file, O_RDONLY | O_CLOEXEC | O_NOCTTY);
		if (relay.fd < 0) {
			ctl_complain("%s cannot be read (%s): check --file", arguments->file,
				     strerrordesc_np(errno));
			return CTL_EXIT_USAGE;
		}
	}
	relay.path = path = path_of(arguments);
	ctl_interrupt_catch();
	result = ctl_api_relay(arguments->options, &relay);
	free(path);
	if (relay.fd > STDIN_FILENO)
		(void)close(relay.fd);
	return conclude(arguments, &output, result);
}

const struct ctl_verb ctl_service_call = {
	.doc = doc, .items = {ctl_takes_service, items}, .check = check, .run = run, CTL_OWNS()};
