/*
 * Answers SaslHandshake and SaslAuthenticate. The gateway reads the messages, and a daemon judges
 * the credentials.
 *
 * Clients give up after SASL_AUTHENTICATION_FAILED. So if the credentials could not be judged, the
 * connection closes without an answer, and the client tries again.
 */
#include "control/gateway/server/security/sasl.h"

#include "control/gateway/server/connection.h"
#include "control/gateway/server/security/daemon.h"
#include "control/gateway/server/security/sasl_text.h"
#include "control/gateway/server/worker.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include "dataplane/keys/keys.h"

#include <inttypes.h>
#include <stdlib.h>

#define DEADLINE_NS (10 * QR_SECOND)
#define LIFE_MAX_MS ((uint64_t)INT32_MAX) /* some clients count in 32 bits */

struct kafka_mechanism {
	const char *name;
	bool (*read_first)(struct qr_span message, struct kafka_sasl_text *text);
};

static const struct kafka_mechanism mechanisms[] = {
	{"PLAIN", kafka_sasl_read_plain},
	{"SCRAM-SHA-256", kafka_sasl_read_scram_first},
	{"SCRAM-SHA-512", kafka_sasl_read_scram_first},
	{"OAUTHBEARER", kafka_sasl_read_bearer},
};
#define MECHANISM_COUNT (sizeof(mechanisms) / sizeof(mechanisms[0]))

struct round {
	struct kafka_sasl_text text;
	bool is_started;
	struct kafka_daemon_answer answer;
};

/* ---- the connection ---- */

static void end_exchange(struct kafka_sasl *sasl)
{
	free(sasl->name);
	free(sasl->nonce);
	free(sasl->transcript);
	*sasl = (struct kafka_sasl){.session = sasl->session,
				    .expires_ns = sasl->expires_ns,
				    .certificate = sasl->certificate};
}

void kafka_sasl_init(struct kafka_connection *connection)
{
	connection->sasl.expires_ns = UINT64_MAX;
	connection->sasl.deadline_ns = kafka_sasl_is_stranger(connection)
					       ? connection->gateway->now_ns + DEADLINE_NS
					       : UINT64_MAX;
}

void kafka_sasl_fini(struct kafka_connection *connection)
{
	end_exchange(&connection->sasl);
	kafka_certificate_discard(&connection->sasl);
	kafka_session_release(connection->gateway, connection->sasl.session);
}

bool kafka_sasl_is_stranger(const struct kafka_connection *connection)
{
	return connection->gateway->policy.is_secured && connection->sasl.session == NULL &&
	       !kafka_certificate_is_verified(connection->sasl.certificate);
}

bool kafka_sasl_is_over(const struct kafka_connection *connection)
{
	const struct kafka_sasl *sasl = &connection->sasl;

	return connection->gateway->now_ns >= sasl->deadline_ns ||
	       kafka_session_has_ended(sasl->session);
}

bool kafka_sasl_needs_subject(int64_t key)
{
	return key != KAFKA_KEY_sasl_handshake && key != KAFKA_KEY_sasl_authenticate &&
	       key != KAFKA_KEY_api_versions;
}

const char *kafka_sasl_forbids(const struct kafka_connection *connection, int64_t key)
{
	if (!kafka_sasl_needs_subject(key))
		return NULL;
	if ((connection->gateway->policy.is_secured && connection->sasl.session == NULL) ||
	    connection->sasl.mechanism != NULL) {
		return "a request before authentication: give the client a SASL mechanism, or a "
		       "certificate that --client-ca signs";
	}
	if (connection->gateway->now_ns >= connection->sasl.expires_ns)
		return "a request after its token has expired";
	return NULL;
}

/* ---- the handshake ---- */

bool kafka_sasl_handshake(struct kafka_request *request, struct kafka_sasl_handshake_request *in,
			  struct kafka_sasl_handshake_response *out)
{
	struct kafka_connection *connection = request->connection;
	struct kafka_sasl *sasl = &connection->sasl;
	const struct kafka_mechanism *chosen = NULL;

	if (sasl->session == NULL)
		kafka_certificate_discard(sasl);
	if (kafka_connection_is_confidential(connection)) {
		KAFKA_LIST_TAKE(&request->pool, &out->mechanisms, MECHANISM_COUNT);
	} else { /* so the client sends no secret */
		kafka_connection_complain(connection, "SASL from another machine without TLS: "
						      "start the gateway with --certificate, and "
						      "give the client SASL_SSL");
	}
	for (uint32_t m = 0; m < out->mechanisms.count; m++) {
		out->mechanisms.at[m].value = kafka_text(mechanisms[m].name);
		if (kafka_is_same(in->mechanism, out->mechanisms.at[m].value))
			chosen = &mechanisms[m];
	}
	if (sasl->mechanism != NULL || chosen == NULL) {
		out->error = chosen == NULL ? KAFKA_UNSUPPORTED_SASL_MECHANISM
					    : KAFKA_ILLEGAL_SASL_STATE;
		end_exchange(sasl);
		return true;
	}
	sasl->mechanism = chosen;
	sasl->is_raw = request->dialect.version == 0;
	sasl->deadline_ns = qr_earlier(sasl->deadline_ns, request->gateway->now_ns + DEADLINE_NS);
	return true;
}

/* ---- a round ---- */

static char *text_of(struct qr_span bytes)
{
	return ctl_heap_print("%.*s", (int)bytes.size_bytes,
			      bytes.data != NULL ? (const char *)bytes.data : "");
}

static bool read_round(struct kafka_sasl *sasl, struct qr_span message,
		       struct kafka_sasl_text *text)
{
	size_t size_bytes;

	if (message.size_bytes > KAFKA_SASL_FRAME_MAX_BYTES)
		return false;
	if (sasl->transcript == NULL) {
		if (!sasl->mechanism->read_first(message, text))
			return false;
		sasl->name = text_of(text->name);
		return true;
	}
	/* Older versions of librdkafka put their own part of the nonce in front once more. */
	size_bytes = strlen(sasl->nonce);
	if (!kafka_sasl_read_scram_final(message, text) || text->nonce.size_bytes < size_bytes ||
	    memcmp(text->nonce.data + text->nonce.size_bytes - size_bytes, sasl->nonce,
		   size_bytes) != 0)
		return false;
	ctl_heap_add(&sasl->transcript, ",%.*s", (int)text->signed_part.size_bytes,
		     (const char *)text->signed_part.data);
	return true;
}

static void ask_daemon(struct kafka_request *request)
{
	const struct kafka_sasl *sasl = &request->connection->sasl;
	struct round *round = request->state;
	char *secret = text_of(round->text.secret);
	json_t *body = json_pack("{s:s, s:s, s:s}", "mechanism", sasl->mechanism->name, "name",
				 sasl->name, "secret", secret);

	if (body != NULL &&
	    (sasl->transcript == NULL ||
	     json_object_set_new(body, "message", json_string(sasl->transcript)) == 0)) {
		round->answer = kafka_daemon_post(request, "/v1/gateway/logins", body);
	} else {
		round->answer = (struct kafka_daemon_answer){
			.status = 200,
			.json = json_pack("{s:s}", "refusal", "a text is not UTF-8")};
	}
	json_decref(body);
	free(secret);
}

static void fail(struct kafka_request *request, int16_t error, const char *refusal)
{
	struct kafka_sasl_authenticate_response *out = request->out;

	out->error = error;
	out->error_message = kafka_pool_copy(&request->pool, kafka_text(refusal));
	request->is_fatal |= request->connection->sasl.is_raw; /* it has no room for an error */
	end_exchange(&request->connection->sasl);
}

static void challenge(struct kafka_request *request, const struct round *round, const char *salt)
{
	struct kafka_sasl_authenticate_response *out = request->out;
	struct kafka_sasl *sasl = &request->connection->sasl;
	uint64_t random[2];
	size_t start;

	dp_keys_random(random, sizeof(random));
	sasl->nonce = text_of(round->text.nonce);
	ctl_heap_add(&sasl->nonce, "%016" PRIx64 "%016" PRIx64, random[0], random[1]);
	sasl->transcript = text_of(round->text.signed_part);
	start = strlen(sasl->transcript) + 1;
	ctl_heap_add(&sasl->transcript, ",r=%s,%s", sasl->nonce, salt);
	out->message = kafka_pool_copy(&request->pool, kafka_text(sasl->transcript + start));
}

static void admit(struct kafka_request *request, const json_t *verdict)
{
	struct kafka_sasl_authenticate_response *out = request->out;
	struct kafka_sasl *sasl = &request->connection->sasl;
	uint64_t life_ms = qr_earlier(ctl_json_number(verdict, "life_ms"), LIFE_MAX_MS);
	struct kafka_session *old = sasl->session;

	if (old != NULL && strcmp(old->subject, ctl_json_word(verdict, "subject")) != 0) {
		fail(request, KAFKA_SASL_AUTHENTICATION_FAILED,
		     "a connection cannot change its subject");
		return;
	}
	end_exchange(sasl);
	sasl->session = kafka_session_take(request->gateway, verdict);
	sasl->expires_ns = life_ms != 0 ? request->gateway->now_ns + life_ms * QR_MS : UINT64_MAX;
	sasl->deadline_ns = UINT64_MAX;
	kafka_session_release(request->gateway, old);
	out->session_lifetime_ms = (int64_t)life_ms;
	out->message = kafka_pool_copy(&request->pool, kafka_text(ctl_json_word(verdict, "reply")));
}

static void conclude(struct kafka_request *request, const struct round *round)
{
	const json_t *verdict = round->answer.json;
	const char *refusal = round->answer.status == 200 ? ctl_json_word(verdict, "refusal")
							  : round->answer.refusal.text;

	if (round->answer.status == 200 && refusal[0] == '\0') {
		if (round->text.secret.data == NULL) {
			challenge(request, round, ctl_json_word(verdict, "reply"));
		} else {
			admit(request, verdict);
		}
		return;
	}
	/* A daemon without a key knows no subjects, and that does not pass by itself. */
	request->is_fatal = round->answer.status == 200
				    ? json_is_true(json_object_get(verdict, "temporary"))
				    : strcmp(round->answer.problem, "no-key") != 0;
	if (request->is_fatal) {
		char *problem = ctl_heap_print("a login that must wait: %s", refusal);

		kafka_connection_complain(request->connection, problem);
		free(problem);
	}
	fail(request, KAFKA_SASL_AUTHENTICATION_FAILED, refusal);
}

static void drop_answer(void *context)
{
	struct round *round = context;

	json_decref(round->answer.json);
}

bool kafka_sasl_authenticate(struct kafka_request *request,
			     struct kafka_sasl_authenticate_request *in,
			     struct kafka_sasl_authenticate_response *out)
{
	struct kafka_sasl *sasl = &request->connection->sasl;
	bool is_first = request->state == NULL;
	struct round *round = kafka_request_state(request, sizeof(*round));

	if (sasl->is_by_certificate)
		return kafka_certificate_log_in(request);
	if (sasl->mechanism == NULL) {
		fail(request, KAFKA_ILLEGAL_SASL_STATE, "SaslHandshake must come first");
		return true;
	}
	if (is_first && !read_round(sasl, in->message, &round->text)) {
		fail(request, KAFKA_SASL_AUTHENTICATION_FAILED,
		     "the message is malformed, or asks to act as another identity");
		return true;
	}
	if (is_first)
		kafka_request_on_abandon(request, drop_answer, round);
	if (!round->is_started) {
		round->is_started = kafka_worker_start(request, ask_daemon);
		return false;
	}
	request->is_silent = sasl->is_raw;
	conclude(request, round);
	drop_answer(round);
	if (request->is_silent) {
		kafka_buffer_add_int(&request->response, (int64_t)out->message.size_bytes, 4);
		kafka_buffer_add(&request->response, out->message.data, out->message.size_bytes);
		request->frame_bytes = request->response.size_bytes;
	}
	return true;
}
