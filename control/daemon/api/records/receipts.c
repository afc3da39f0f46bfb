/*
 * The answers to appends that had an Idempotency-Key. Owns one JSON object, whose members are in
 * the order of their claims. A member without a status belongs to a request that is still running.
 *
 * The receipts are in this daemon's memory alone. The partitions remember the keys (commit.c); a
 * receipt adds the offsets of the first answer, and stands in for a partition that keeps no keys.
 */
#include "control/daemon/api/records/life.h"
#include "control/daemon/api/records/records.h"

#include "consensus/wire/idempotency.h"
#include "control/daemon/http/relay.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/records/moment.h"
#include "control/shared/token/secret.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define LIFE_NS (3600 * QR_SECOND)
#define AHEAD_MAX_S 10 /* A key with a later date counts as undated. */
#define MEMORY_MAX ((size_t)64 << 20)
#define OVERHEAD_BYTES 1024u /* of a receipt, besides its answer */

struct ctl_receipts {
	pthread_mutex_t lock;
	json_t *all;
	size_t size_bytes; /* of the settled receipts */
};

struct ctl_receipts *ctl_receipts_create(void)
{
	struct ctl_receipts *receipts = ctl_heap_take(1, sizeof(*receipts));

	(void)pthread_mutex_init(&receipts->lock, NULL);
	receipts->all = json_object();
	return receipts;
}

void ctl_receipts_destroy(struct ctl_receipts *receipts)
{
	if (receipts == NULL)
		return;
	json_decref(receipts->all);
	(void)pthread_mutex_destroy(&receipts->lock);
	free(receipts);
}

static size_t size_of(const json_t *receipt)
{
	return OVERHEAD_BYTES + json_string_length(json_object_get(receipt, "answer"));
}

/* Under the lock. */
static void expire(struct ctl_receipts *receipts)
{
	const char *name;
	json_t *receipt;
	void *next;

	json_object_foreach_safe(receipts->all, next, name, receipt)
	{
		if (ctl_json_number(receipt, "status") == 0)
			continue;
		if (receipts->size_bytes <= MEMORY_MAX &&
		    ctl_json_number(receipt, "until") > ctl_clock_now())
			break;
		receipts->size_bytes -= size_of(receipt);
		(void)json_object_del(receipts->all, name);
	}
}

/* A hash of all that decides which records a request has; to free. NULL: in the answer. */
static char *fingerprint(const struct ctl_http_call *call)
{
	const char *type = ctl_http_header(call->request, "Content-Type");
	uint8_t hash[CTL_SECRET_HASH_BYTES];
	struct ctl_http_relayed relayed;
	char *digest;
	char *text;

	if (!ctl_http_relayed(call, &relayed))
		return NULL;
	ctl_secret_hash(call->request->raw, call->request->raw_bytes, hash);
	text = ctl_heap_print("%s\n%s\n", relayed.target, type != NULL ? type : "");
	for (size_t i = 0; i < sizeof(hash); i++)
		ctl_heap_add(&text, "%02x", hash[i]);
	digest = ctl_secret_digest(text);
	free(text);
	return digest;
}

bool ctl_receipts_answer(struct ctl_http_answer *answer, enum dp_key_verdict verdict)
{
	if (verdict == DP_KEY_TAKEN) {
		ctl_http_problem(answer, 409, "id-taken", "give each request a key of its own",
				 "a request with another query or body had this Idempotency-Key");
	} else if (verdict == DP_KEY_UNDECIDED) {
		ctl_http_problem(answer, 503, "undecided", "try again with the same key",
				 "the first request with this Idempotency-Key is still running");
		answer->retry_after_s = 1;
	} else if (verdict == DP_KEY_NO_ROOM) {
		ctl_http_problem(answer, 429, "too-many-keys",
				 "use UUIDs of version 7 as keys, which have no such limit",
				 "the partition has no room to remember another Idempotency-Key of "
				 "this caller for a day");
		answer->retry_after_s = 60;
	} else if (verdict == DP_KEY_TOO_OLD) {
		ctl_http_problem(
			answer, 409, "key-too-old",
			"read the log to see whether it has the records, or send them with "
			"a new key",
			"the partition no longer remembers the keys from the time in this "
			"UUID, so it cannot tell whether the request is a repeat");
	} else if (verdict == DP_KEY_REPEATED) {
		ctl_http_answer_header(answer, "Idempotent-Replayed", "true");
	}
	return verdict != DP_KEY_NO_OBSTACLE && verdict != DP_KEY_UNSUPPORTED;
}

static void repeat(struct ctl_http_answer *answer, const json_t *receipt, const char *request)
{
	enum dp_key_verdict verdict = DP_KEY_REPEATED;

	if (strcmp(ctl_json_word(receipt, "request"), request) != 0) {
		verdict = DP_KEY_TAKEN;
	} else if (ctl_json_number(receipt, "status") == 0) {
		verdict = DP_KEY_UNDECIDED;
	} else {
		answer->status = (unsigned)ctl_json_number(receipt, "status");
		answer->type = answer->status >= 400 ? "application/problem+json" : NULL;
		answer->json = json_loads(ctl_json_word(receipt, "answer"), 0, NULL);
	}
	(void)ctl_receipts_answer(answer, verdict);
}

/* Partitions store these hashes, so every release must compute the same ones. */
static uint64_t hash_of(const char *name, const char *request)
{
	char *text = ctl_heap_print("%s\n%s", name, request);
	uint8_t hash[CTL_SECRET_HASH_BYTES] = {0};
	struct qr_reader reader = qr_reader_over(hash, sizeof(hash));

	ctl_secret_hash(text, strlen(text), hash);
	free(text);
	return qr_read_u64(&reader);
}

/* The time in a UUID of version 7 (RFC 9562), in seconds since 1970. 0: the key has none. */
static uint64_t date_of(const char *key)
{
	static const char form[] = "xxxxxxxx-xxxx-7xxx-xxxx-xxxxxxxxxxxx";
	uint64_t time_s;

	key += key[0] == '"'; /* the header's draft standard has quotes */
	for (size_t i = 0; form[i] != '\0'; i++) {
		if (form[i] == 'x' ? !isxdigit((uint8_t)key[i]) : key[i] != form[i])
			return 0;
	}
	/* With a suffix, the UUID may name something far older than the request. */
	if (key[strlen(form)] != '\0' && strcmp(key + strlen(form), "\"") != 0)
		return 0;
	time_s = (strtoull(key, NULL, 16) << 16 | strtoull(key + 9, NULL, 16)) / 1000;
	return time_s <= ctl_moment_now() / QR_SECOND + AHEAD_MAX_S ? time_s : 0;
}

/* Whose share of the partition's table the key uses. */
static uint64_t caller_of(const struct ctl_http_request *request, bool is_dated)
{
	/* A repeat must meet the horizon of its dated key, even from another address. */
	const char *anonymous = is_dated ? "" : request->peer.name;
	const char *name =
		request->caller.via != CTL_VIA_NONE ? request->caller.subject : anonymous;

	return hash_of(name, "") % WIRE_KEY_DATED + (is_dated ? WIRE_KEY_DATED : 0);
}

bool ctl_receipts_claim(const struct ctl_http_call *call, char **ret_claim,
			struct dp_idempotency_key *key)
{
	struct ctl_receipts *receipts = call->daemon->receipts;
	struct ctl_api_key given;
	json_t *earlier;
	char *request;
	char *name;

	if (ctl_http_header(call->request, "Idempotency-Key") == NULL) {
		*ret_claim = NULL;
		return true;
	}
	if (!ctl_api_take_key(call, &given) || (request = fingerprint(call)) == NULL)
		return false;
	name = ctl_heap_print("%s %s", ctl_records_log(call), given.id);
	key->hash = hash_of(name, "");
	key->created_s = date_of(given.text);
	key->fingerprint = wire_key_fingerprint(hash_of(name, request),
						caller_of(call->request, key->created_s != 0));
	(void)pthread_mutex_lock(&receipts->lock);
	expire(receipts);
	earlier = json_object_get(receipts->all, name);
	if (earlier != NULL) {
		repeat(call->answer, earlier, request);
		free(name);
	} else {
		ctl_json_set(receipts->all, name, json_pack("{s:s}", "request", request));
		*ret_claim = name;
	}
	(void)pthread_mutex_unlock(&receipts->lock);
	free(request);
	return earlier == NULL;
}

void ctl_receipts_settle(const struct ctl_http_call *call, char *claim, bool is_final)
{
	struct ctl_receipts *receipts = call->daemon->receipts;
	unsigned status = call->answer->status != 0 ? call->answer->status : 200;
	json_t *receipt;
	char *text;

	if (claim == NULL)
		return;
	text = json_dumps(call->answer->json, JSON_COMPACT);
	(void)pthread_mutex_lock(&receipts->lock);
	receipt = json_object_get(receipts->all, claim);
	if (is_final) {
		ctl_json_set(receipt, "status", ctl_json_whole(status));
		ctl_json_set(receipt, "answer", json_string(text));
		ctl_json_set(receipt, "until", ctl_json_whole(ctl_clock_now() + LIFE_NS));
		receipts->size_bytes += size_of(receipt);
	} else {
		(void)json_object_del(receipts->all, claim);
	}
	(void)pthread_mutex_unlock(&receipts->lock);
	free(text);
	free(claim);
}
