/*
 * Relaying a call. Owns one transfer of libcurl at a time. The upload pauses while its descriptor
 * has nothing, so the answer keeps coming meanwhile.
 *
 * A daemon that hangs still accepts connections, and then looks like a slow instance. So a daemon
 * must answer /livez before it gets the call, unless it is the last one.
 */
#include "control/cli/api/api_relay.h"
#include "control/base/clock.h"
#include "control/base/heap.h"
#include "control/base/json.h"
#include "control/cli/api/api_internal.h"
#include "control/cli/terminal/interrupt.h"
#include "control/token/secret.h"

#include "consensus/base/verify_result.h"
#include "dataplane/client/call.h"
#include "dataplane/client/loaded.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MILLISECOND 1000000ull
#define ALIVE_TIMEOUT (1000 * MILLISECOND)
#define VERDICT_MS 1000		     /* after the deadline, for the daemon to say who was late */
#define KEPT_MAX ((size_t)256 << 10) /* of a head, or of a daemon's refusal */
#define BUFFER_BYTES (256L << 10)

#define SET(option, value) (void)dp_curl.easy_setopt(transfer->handle, CURLOPT_##option, value)

struct transfer {
	const struct ctl_api_relay *relay;
	qr_ns timeout; /* 0: the daemon's own */
	off_t start;   /* of the body in its file; negative: it is no regular file */
	off_t size_bytes;
	bool has_read;
	bool is_paused;
	int read_error;

	CURL *handle;
	struct curl_slist *headers;
	char *head;
	bool is_delivering; /* the takers have got something */
	bool is_unwanted;   /* and refused it */
	char *refusal;	    /* the body of the daemon's own answer */
};

/* ---- the two directions ---- */

static size_t give(char *bytes, size_t one, size_t room_bytes, void *context)
{
	struct transfer *transfer = context;
	struct pollfd ready = {.fd = transfer->relay->fd, .events = POLLIN};
	ssize_t got;

	(void)one; /* it is 1 */
	transfer->is_paused = poll(&ready, 1, 0) <= 0;
	if (transfer->is_paused)
		return CURL_READFUNC_PAUSE;
	got = read(ready.fd, bytes, room_bytes);
	if (got < 0) {
		transfer->read_error = errno;
		return CURL_READFUNC_ABORT;
	}
	transfer->has_read = transfer->has_read || got > 0;
	return (size_t)got;
}

static bool keep(char **text, const char *bytes, size_t size_bytes)
{
	ctl_heap_add(text, "%.*s", (int)size_bytes, bytes);
	return strlen(*text) <= KEPT_MAX;
}

static unsigned status_of(const struct transfer *transfer)
{
	long status = 0;

	(void)dp_curl.easy_getinfo(transfer->handle, CURLINFO_RESPONSE_CODE, &status);
	return (unsigned)status;
}

static size_t take_line(const char *line, size_t one, size_t size_bytes, void *context)
{
	struct transfer *transfer = context;
	const struct ctl_api_relay *relay = transfer->relay;
	size_t length = size_bytes;

	(void)one;
	if (transfer->is_delivering)
		return size_bytes; /* a trailer */
	while (length > 0 && (line[length - 1] == '\n' || line[length - 1] == '\r'))
		length--;
	if (!keep(&transfer->head, line, length) || !keep(&transfer->head, "\n", 1))
		return 0;
	if (length != 0)
		return size_bytes;
	if (status_of(transfer) >= 200 &&
	    strcasestr(transfer->head, "\n" DP_CALL_INSTANCE ":") != NULL) {
		transfer->is_delivering = true;
		transfer->is_unwanted =
			!relay->take_head(relay->context, status_of(transfer), transfer->head);
	}
	transfer->head[0] = '\0';
	return transfer->is_unwanted ? 0 : size_bytes;
}

static size_t take_body(const char *bytes, size_t one, size_t size_bytes, void *context)
{
	struct transfer *transfer = context;
	const struct ctl_api_relay *relay = transfer->relay;

	(void)one;
	if (!transfer->is_delivering)
		return keep(&transfer->refusal, bytes, size_bytes) ? size_bytes : 0;
	transfer->is_unwanted = !relay->take_body(relay->context, bytes, size_bytes);
	return transfer->is_unwanted ? 0 : size_bytes;
}

/* ---- one transfer ---- */

static void add_header(struct transfer *transfer, const char *name, const char *value)
{
	char *line = ctl_heap_print("%s%s", name, value);

	line[strcspn(line, "\r\n")] = '\0'; /* one header, whatever a file held */
	transfer->headers = dp_curl.slist_append(transfer->headers, line);
	ctl_secret_free(line);
}

static void set_headers(struct transfer *transfer, const char *cluster, const char *authorization)
{
	bool has_type = false;
	const json_t *line;
	size_t i;

	json_array_foreach(transfer->relay->headers, i, line)
	{
		add_header(transfer, json_string_value(line), "");
		has_type = has_type || dp_call_header_is(json_string_value(line), "Content-Type");
	}
	if (!has_type) /* or libcurl would call a text a form */
		add_header(transfer, "Content-Type:", "");
	add_header(transfer, "Expect:", ""); /* libcurl would hold the body back for a second */
	if (authorization != NULL)
		add_header(transfer, "Authorization: ", authorization);
	if (cluster[0] != '\0')
		add_header(transfer, "Quorate-Cluster: ", cluster);
	if (transfer->timeout != 0) {
		char *number = ctl_heap_print("%llu", transfer->timeout / MILLISECOND);

		add_header(transfer, DP_CALL_DEADLINE ": ", number);
		add_header(transfer, "Quorate-Idle-Timeout-Ms: ", number);
		SET(TIMEOUT_MS, (long)(transfer->timeout / MILLISECOND + VERDICT_MS));
		free(number);
	}
	SET(HTTPHEADER, transfer->headers);
}

static void prepare(struct transfer *transfer, const struct ctl_api_place *place, const char *ca)
{
	const struct ctl_api_relay *relay = transfer->relay;
	char *url = ctl_heap_print("%s%s", place->url, relay->path);

	SET(URL, url);
	free(url);
	SET(PROTOCOLS_STR, "http,https");
	SET(PATH_AS_IS, 1L);
	SET(PROXY, "");
	SET(NOSIGNAL, 1L);
	SET(TCP_KEEPALIVE, 1L);
	SET(CONNECTTIMEOUT_MS, (long)(ALIVE_TIMEOUT / MILLISECOND));
	SET(UNIX_SOCKET_PATH, place->socket_path);
	SET(CUSTOMREQUEST, relay->method);
	SET(NOBODY, (long)(strcmp(relay->method, "HEAD") == 0));
	SET(BUFFERSIZE, BUFFER_BYTES);
	SET(HEADERFUNCTION, take_line);
	SET(HEADERDATA, transfer);
	SET(WRITEFUNCTION, take_body);
	SET(WRITEDATA, transfer);
	if (ca != NULL) {
		SET(CAINFO, ca);
		SET(CAPATH, NULL);
	}
	if (relay->text != NULL) {
		SET(POSTFIELDS, relay->text);
	} else if (relay->fd >= 0) {
		SET(UPLOAD, 1L);
		SET(UPLOAD_BUFFERSIZE, BUFFER_BYTES);
		SET(INFILESIZE_LARGE, (curl_off_t)transfer->size_bytes);
		SET(READFUNCTION, give);
		SET(READDATA, transfer);
	}
}

static CURLcode perform(struct transfer *transfer)
{
	CURLM *multi = dp_curl.multi_init();
	CURLMcode code = dp_curl.multi_add_handle(multi, transfer->handle);
	const CURLMsg *message;
	CURLcode result;
	int count = 1;

	while (code == CURLM_OK && !ctl_interrupt_is_wanted()) {
		struct curl_waitfd others[] = {{ctl_interrupt_fd(), CURL_WAIT_POLLIN, 0},
					       {transfer->relay->fd, CURL_WAIT_POLLIN, 0}};

		code = dp_curl.multi_perform(multi, &count);
		if (code != CURLM_OK || count == 0)
			break;
		code = dp_curl.multi_wait(multi, others, transfer->is_paused ? 2 : 1, 1000, NULL);
		/* libcurl does not report the end of a pipe, so `give` looks for itself. */
		if (transfer->is_paused &&
		    poll(&(struct pollfd){others[1].fd, POLLIN, 0}, 1, 0) > 0) {
			transfer->is_paused = false;
			(void)dp_curl.easy_pause(transfer->handle, CURLPAUSE_CONT);
		}
	}
	message = dp_curl.multi_info_read(multi, &count);
	result = message != NULL ? message->data.result : CURLE_ABORTED_BY_CALLBACK;
	(void)dp_curl.multi_remove_handle(multi, transfer->handle);
	(void)dp_curl.multi_cleanup(multi);
	return result;
}

/* ---- one daemon after the other ---- */

enum outcome { DELIVERED, ENDED, REFUSED, MOVES };

static bool can_begin_again(struct transfer *transfer)
{
	return !transfer->has_read ||
	       (transfer->start >= 0 && lseek(transfer->relay->fd, transfer->start, SEEK_SET) >= 0);
}

static enum outcome judge_refusal(struct transfer *transfer, struct ctl_api_asking *asking)
{
	json_t *problem = json_loads(transfer->refusal, 0, NULL);
	bool moves = dp_call_may_move(ctl_json_word(problem, "type"),
				      dp_call_is_idempotent(transfer->relay->method));

	json_decref(problem);
	ctl_curl_answer_fini(&asking->best);
	asking->best = (struct ctl_curl_answer){.status = status_of(transfer),
						.text = ctl_heap_print("%s", transfer->refusal),
						.size_bytes = strlen(transfer->refusal)};
	asking->verdict = CTL_API_LATER;
	return moves && can_begin_again(transfer) ? MOVES : REFUSED;
}

static enum outcome judge(struct transfer *transfer, CURLcode code, struct ctl_api_asking *asking)
{
	const char *cause = dp_curl.easy_strerror(code);
	const char *date_problem;
	long verify_result = 0;
	long sent_bytes = 0;

	(void)dp_curl.easy_getinfo(transfer->handle, CURLINFO_REQUEST_SIZE, &sent_bytes);
	(void)dp_curl.easy_getinfo(transfer->handle, CURLINFO_SSL_VERIFYRESULT, &verify_result);
	date_problem = qr_verify_result_date_problem(verify_result);
	if (code == CURLE_OK)
		return transfer->is_delivering ? DELIVERED : judge_refusal(transfer, asking);
	if (transfer->is_unwanted || ctl_interrupt_is_wanted())
		return ENDED;
	if (transfer->read_error != 0) {
		ctl_complain("the body cannot be read (%s): give a file or a pipe",
			     strerrordesc_np(transfer->read_error));
	} else if (code == CURLE_PEER_FAILED_VERIFICATION && date_problem != NULL) {
		ctl_complain("the request was not sent to the daemon: %s", date_problem);
	} else if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
		ctl_complain("the request was not sent (%s): name the authority of its certificate "
			     "with --ca FILE",
			     cause);
	} else if (transfer->is_delivering) {
		ctl_complain("the answer broke off (%s), so the output is incomplete: 'quorate "
			     "service top' says whether the instance failed",
			     cause);
	} else if (sent_bytes != 0 && (code == CURLE_OPERATION_TIMEDOUT ||
				       !dp_call_is_idempotent(transfer->relay->method) ||
				       !can_begin_again(transfer))) {
		ctl_complain(
			"the daemon gave no answer (%s), and an instance may have acted on the "
			"call: find out before you repeat it",
			cause);
	} else {
		if (code != CURLE_COULDNT_CONNECT && asking->verdict > CTL_API_BROKEN) {
			asking->verdict = CTL_API_BROKEN;
			(void)snprintf(asking->best.problem, sizeof(asking->best.problem), "%s",
				       cause);
		}
		return MOVES;
	}
	return ENDED;
}

static enum outcome relay_at(struct transfer *transfer, struct ctl_api_asking *asking,
			     const struct ctl_api_place *place)
{
	struct ctl_api *api = asking->api;
	enum outcome outcome;
	char *authorization;

	if (!ctl_proof_show(&api->proof, place, &authorization))
		return ENDED;
	transfer->handle = dp_curl.easy_init();
	transfer->refusal = ctl_heap_print("%s", "");
	transfer->headers = NULL;
	transfer->head = NULL;
	transfer->is_paused = false;
	prepare(transfer, place, api->places.ca);
	set_headers(transfer, api->places.cluster, authorization);
	ctl_secret_free(authorization);
	outcome = judge(transfer, perform(transfer), asking);
	dp_curl.easy_cleanup(transfer->handle);
	dp_curl.slist_free_all(transfer->headers);
	free(transfer->refusal);
	free(transfer->head);
	return outcome;
}

/* It shows no credentials. @param asking  learns why not, unless it knows something better. */
static bool is_alive(struct ctl_api_asking *asking, const struct ctl_api_place *place)
{
	char *url = ctl_heap_print("%s/livez", place->url);
	const struct ctl_curl_request request = {.method = "GET",
						 .url = url,
						 .socket_path = place->socket_path,
						 .accept = "*/*",
						 .ca = asking->api->places.ca,
						 .timeout = ALIVE_TIMEOUT};
	struct ctl_curl_answer answer;
	bool is_there = ctl_curl_ask(&request, &answer) && answer.status != 0;

	free(url);
	if (!is_there && !answer.refused && asking->verdict > CTL_API_BROKEN) {
		asking->verdict = CTL_API_BROKEN;
		asking->best = answer;
	} else {
		ctl_curl_answer_fini(&answer);
	}
	return is_there;
}

static void measure_body(struct transfer *transfer)
{
	struct stat file;

	transfer->start = transfer->size_bytes = -1;
	/* files of /proc have no size, and something in them */
	if (fstat(transfer->relay->fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_size > 0) {
		transfer->start = lseek(transfer->relay->fd, 0, SEEK_CUR);
		transfer->size_bytes = file.st_size - transfer->start;
	}
}

enum ctl_exit ctl_api_relay(struct ctl_options *options, const struct ctl_api_relay *relay)
{
	static const struct ctl_api_request look;
	enum ctl_exit result = ctl_api_open(options);
	struct ctl_api_asking asking = {
		.api = options->daemons, .path = relay->path, .verdict = CTL_API_ABSENT};
	struct transfer transfer = {.relay = relay, .timeout = options->timeout};
	enum outcome outcome = MOVES;
	json_t *answer = NULL;

	if (result != CTL_EXIT_OK)
		return result;
	if (!dp_loaded_curl()) {
		ctl_complain(
			"libcurl cannot be loaded: install it (Debian: apt-get install libcurl4)");
		return CTL_EXIT_FAILED;
	}
	measure_body(&transfer);
	for (uint32_t i = 0; i < asking.api->places.count && outcome == MOVES; i++) {
		const struct ctl_api_place *place = &asking.api->places.all[i];

		if (i + 1 == asking.api->places.count || is_alive(&asking, place))
			outcome = relay_at(&transfer, &asking, place);
	}
	if ((outcome == MOVES || outcome == REFUSED) &&
	    ctl_api_conclude(&asking, &look, &answer) == CTL_EXIT_OK) {
		ctl_complain("the server is not a control daemon: check --api, and any proxy in "
			     "between");
	}
	json_decref(answer);
	ctl_curl_answer_fini(&asking.best);
	return outcome == DELIVERED ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}
