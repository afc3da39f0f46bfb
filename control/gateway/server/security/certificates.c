/*
 * Logs a connection in with its client's certificate. One port serves SSL and SASL_SSL, so the
 * first request that needs a subject decides: it waits until a daemon has named that subject.
 * A SaslHandshake before then discards the certificate. Owns a connection's certificate login.
 */
#include "control/gateway/server/connection.h"
#include "control/gateway/server/security/daemon.h"
#include "control/gateway/server/worker.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/tls/client_ca.h"

#include "dataplane/client/internal/kafka_batch.h"

#include <stdlib.h>

struct kafka_certificate_login {
	json_t *verdict;  /* of ctl_client_ca_judge */
	unsigned edition; /* of the authorities that last accepted it */
	bool is_started;
	struct kafka_daemon_answer answer;
};

void kafka_certificate_notice(struct kafka_connection *connection)
{
	char *chain = ctl_client_ca_chain(connection->tls.session);
	struct kafka_certificate_login *login;

	if (chain == NULL)
		return;
	connection->sasl.certificate = login = ctl_heap_take(1, sizeof(*login));
	login->edition = ctl_client_ca_edition();
	login->verdict = ctl_client_ca_judge(chain);
	if (kafka_certificate_is_verified(
		    login)) /* clients open connections long before they use them */
		connection->sasl.deadline_ns = UINT64_MAX;
	free(chain);
}

void kafka_certificate_discard(struct kafka_sasl *sasl)
{
	if (sasl->certificate == NULL)
		return;
	json_decref(sasl->certificate->verdict);
	json_decref(sasl->certificate->answer.json);
	free(sasl->certificate);
	sasl->certificate = NULL;
}

bool kafka_certificate_is_verified(const struct kafka_certificate_login *login)
{
	return login != NULL && json_object_get(login->verdict, "refusal") == NULL;
}

/* Clients show the alert of a final refusal. Without one they quietly connect again. */
static void refuse(struct kafka_connection *connection, const char *refusal, bool is_final)
{
	char *problem = ctl_heap_print("the certificate '%s': %s",
				       ctl_json_word(connection->sasl.certificate->verdict, "name"),
				       refusal);

	if (is_final && connection->tls.session != NULL) {
		(void)gnutls_alert_send(connection->tls.session, GNUTLS_AL_FATAL,
					GNUTLS_A_BAD_CERTIFICATE);
	}
	kafka_connection_close(connection, problem);
	free(problem);
}

static void ask_daemon(struct kafka_request *request)
{
	struct kafka_certificate_login *login = request->connection->sasl.certificate;
	json_t *body = json_pack("{s:s, s:s, s:O*}", "mechanism", "SSL", "name",
				 ctl_json_word(login->verdict, "name"), "message",
				 json_object_get(login->verdict, "refusal"));

	login->answer = kafka_daemon_post(request, "/v1/gateway/logins", body);
	json_decref(body);
}

/* The login is a request of its own, so that rights and quotas apply to the client's first one. */
bool kafka_certificate_begin(struct kafka_connection *connection, struct qr_span frame)
{
	/* The key, version 0, a correlation id, an empty client id, and an empty message. */
	static const uint8_t login[14] = {0, KAFKA_KEY_sasl_authenticate};
	struct qr_reader reader = qr_reader_over(frame.data, frame.size_bytes);
	struct kafka_request *request;
	const char *problem;

	if (connection->sasl.certificate == NULL || connection->sasl.certificate->is_started ||
	    !kafka_sasl_needs_subject(dp_kafka_read(&reader, 2)))
		return false;
	request = kafka_request_create(connection->gateway, (struct qr_span){login, sizeof(login)},
				       &problem);
	QR_ASSERT(request != NULL);
	request->connection = connection;
	request->is_silent = connection->sasl.is_by_certificate = true;
	STAILQ_INSERT_TAIL(&connection->requests, request, link);
	kafka_request_advance(request);
	return true;
}

bool kafka_certificate_log_in(struct kafka_request *request)
{
	struct kafka_sasl *sasl = &request->connection->sasl;
	struct kafka_certificate_login *login = sasl->certificate;
	const json_t *answer;

	if (!login->is_started) {
		login->is_started = kafka_worker_start(request, ask_daemon);
		return false;
	}
	answer = login->answer.json;
	if (!kafka_certificate_is_verified(login)) {
		refuse(request->connection, ctl_json_word(login->verdict, "refusal"), true);
	} else if (login->answer.status != 200) {
		refuse(request->connection, login->answer.refusal.text, false);
	} else if (json_object_get(answer, "session") == NULL) {
		refuse(request->connection, ctl_json_word(answer, "refusal"),
		       !json_is_true(json_object_get(answer, "temporary")));
	} else {
		sasl->session = kafka_session_take(request->gateway, answer);
	}
	sasl->is_by_certificate = false;
	return true;
}

void kafka_certificate_review(struct kafka_connection *connection)
{
	struct kafka_certificate_login *login = connection->sasl.certificate;
	json_t *verdict;

	if (!kafka_certificate_is_verified(login) ||
	    (login->edition == ctl_client_ca_edition() &&
	     ctl_clock_wall_ms() <= ctl_json_number(login->verdict, "expires_ms")))
		return;
	login->edition = ctl_client_ca_edition();
	verdict = ctl_client_ca_judge(ctl_json_word(login->verdict, "chain"));
	if (json_object_get(verdict, "refusal") != NULL)
		refuse(connection, ctl_json_word(verdict, "refusal"), false);
	json_decref(verdict);
}
