/*
 * One transfer of libcurl, which the library has prepared. Its connection ends with it.
 */
#include "control/cli/api/api_internal.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/units.h"

#include <poll.h>

#define WAIT_MS 1000
#define REFUSAL_MAX ((size_t)256 << 10)

size_t ctl_api_add_refusal(struct quorate_response *response, const char *bytes, size_t size_bytes)
{
	bool fits = response->body.size_bytes + size_bytes <= REFUSAL_MAX;

	return fits && dp_bytes_add(&response->body, bytes, size_bytes) ? size_bytes : 0;
}

/* A change without a quorum takes until its deadline, and a silent command would seem to hang. */
static void tell_waiting(struct ctl_api_transfer *transfer, qr_ns until)
{
	qr_ns now = ctl_clock_now();

	if (transfer->tell_at == 0 || now < transfer->tell_at || now >= until)
		return;
	transfer->tell_at = 0;
	ctl_complain("waiting for an answer, for %s at most; 'quorate status' says what is wrong",
		     ctl_units_span(until - now).text);
}

CURLcode ctl_api_perform(CURL *handle, const struct dp_request *request,
			 struct quorate_response *response)
{
	struct ctl_api_transfer plain = {0};
	struct ctl_api_transfer *transfer = request->context != NULL ? request->context : &plain;
	CURLM *multi = dp_curl.multi_init();
	const CURLMsg *message;
	CURLcode result;
	CURLMcode code;
	int count = 1;

	if (transfer->begin != NULL)
		transfer->begin(transfer->context, handle, response);
	code = dp_curl.multi_add_handle(multi, handle);
	while (code == CURLM_OK && !ctl_interrupt_is_wanted()) {
		struct curl_waitfd others[] = {{ctl_interrupt_fd(), CURL_WAIT_POLLIN, 0},
					       {transfer->fd, CURL_WAIT_POLLIN, 0}};

		tell_waiting(transfer, request->until_ns);
		code = dp_curl.multi_perform(multi, &count);
		if (code != CURLM_OK || count == 0)
			break;
		code = dp_curl.multi_wait(multi, others, transfer->is_paused ? 2 : 1, WAIT_MS,
					  NULL);
		/* libcurl does not report the end of a pipe, so poll the descriptor again. */
		if (transfer->is_paused &&
		    poll(&(struct pollfd){transfer->fd, POLLIN, 0}, 1, 0) > 0) {
			transfer->is_paused = false;
			(void)dp_curl.easy_pause(handle, CURLPAUSE_CONT);
		}
	}
	message = dp_curl.multi_info_read(multi, &count);
	result = message != NULL ? message->data.result : CURLE_ABORTED_BY_CALLBACK;
	(void)dp_curl.multi_remove_handle(multi, handle);
	(void)dp_curl.multi_cleanup(multi);
	return transfer->end != NULL ? transfer->end(transfer->context, result) : result;
}
