/*
 * One request, at whoever answers; who answered last is asked first. Owns nothing.
 *
 * A request goes from one daemon to the next while it meets nobody, one that cannot answer now
 * (503, 429), or one that permits it only to its own machine (403). Around the list once more,
 * while there is time and one of them says that it is worth it.
 */
#include "control/base/clock.h"
#include "control/base/heap.h"
#include "control/cli/api/api_internal.h"
#include "control/cli/terminal/interrupt.h"
#include "control/token/secret.h"

#include <stdlib.h>
#include <string.h>

#define MILLISECOND 1000000ull
#define SECOND 1000000000ull

static enum ctl_api_verdict verdict_of(const struct ctl_curl_answer *answer)
{
	if (answer->status == 0 && !answer->untrusted)
		return answer->refused ? CTL_API_ABSENT : CTL_API_BROKEN;
	/* a right that one daemon denies, all deny; and each would write that into the audit */
	if ((answer->status == 403 && strstr(answer->text, "/forbidden\"") == NULL) ||
	    answer->untrusted)
		return CTL_API_ELSEWHERE;
	return answer->status == 429 || answer->status == 503 ? CTL_API_LATER : CTL_API_ANSWERED;
}

/* On a 401 to a request without credentials. At a daemon's socket, the kernel vouches for us. */
static enum ctl_api_verdict verdict_on_stranger(struct ctl_api *api,
						const struct ctl_api_place *place)
{
	if (ctl_proof_is_late(&api->proof, place))
		return CTL_API_LATER;
	return api->places.all[0].socket_path != NULL ? CTL_API_ELSEWHERE : CTL_API_ANSWERED;
}

static void keep(struct ctl_api_asking *asking, struct ctl_curl_answer *answer,
		 enum ctl_api_verdict verdict)
{
	if (verdict <= asking->verdict) {
		ctl_curl_answer_fini(&asking->best);
		asking->best = *answer;
		asking->verdict = verdict;
	} else {
		ctl_curl_answer_fini(answer);
	}
}

/*
 * How long one may take while others are `left`: half of the time that remains. Who hangs keeps
 * nobody from the others, and who is only slow can still answer. A change that one may have begun
 * is the same one elsewhere, by its key.
 */
static qr_ns share_of(const struct ctl_api_asking *asking, uint32_t left)
{
	qr_ns now = ctl_clock_now();
	qr_ns remaining = asking->until > now + MILLISECOND ? asking->until - now : MILLISECOND;

	return left > 0 ? remaining / 2 : remaining;
}

bool ctl_api_ask_one(struct ctl_api_asking *asking, uint32_t number, uint32_t left)
{
	const struct ctl_api_place *place = &asking->api->places.all[number];
	struct ctl_curl_answer answer;
	enum ctl_api_verdict verdict;
	char *authorization;
	bool is_stranger;
	bool asked;
	char *url;

	if (!ctl_proof_show(&asking->api->proof, place, &authorization))
		return false;
	asking->request.url = url = ctl_heap_print("%s%s", place->url, asking->path);
	asking->request.authorization = authorization;
	asking->request.is_stopped = ctl_interrupt_is_wanted;
	asking->request.ca = asking->api->places.ca;
	asking->request.cluster = asking->api->places.cluster;
	asking->request.socket_path = place->socket_path;
	if (asking->until != 0)
		asking->request.timeout = share_of(asking, left);
	asked = ctl_curl_ask(&asking->request, &answer);
	is_stranger = authorization == NULL && asked && answer.status == 401;
	ctl_secret_free(authorization);
	free(url);
	if (!asked)
		return false;
	verdict = is_stranger ? verdict_on_stranger(asking->api, place) : verdict_of(&answer);
	if (answer.retry_after_s != 0)
		asking->pause = answer.retry_after_s * SECOND;
	if (verdict == CTL_API_ANSWERED)
		asking->api->latest = number;
	keep(asking, &answer, verdict);
	return true;
}

bool ctl_api_ask_once(struct ctl_api_asking *asking)
{
	const struct ctl_api *api = asking->api;
	uint32_t count = api->places.count;
	uint32_t first = api->latest;

	for (uint32_t i = 0; i < count && asking->verdict != CTL_API_ANSWERED; i++) {
		if (ctl_interrupt_is_wanted() ||
		    !ctl_api_ask_one(asking, (first + i) % count, count - i - 1))
			return false;
	}
	return true;
}

bool ctl_api_ask(struct ctl_api_asking *asking, bool once)
{
	do {
		asking->pause = CTL_API_PAUSE;
		if (!ctl_api_ask_once(asking))
			return false;
		if (asking->verdict != CTL_API_LATER && asking->verdict != CTL_API_BROKEN)
			return true;
	} while (!once && ctl_clock_now() + asking->pause < asking->until &&
		 !ctl_interrupt_wait_until(ctl_clock_now() + asking->pause));
	return true;
}
