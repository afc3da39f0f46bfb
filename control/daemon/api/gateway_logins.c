/*
 * Verifies the credentials of a Kafka gateway's client, with the limits on guesses and the audit
 * of any other login. A refusal is an answer like any other, so that the gateway does not repeat
 * the guess at the next daemon.
 */
#include "control/daemon/api/gateway.h"

#include "control/daemon/api/api.h"
#include "control/daemon/gate/guesses.h"
#include "control/daemon/gate/scram.h"
#include "control/daemon/gate/session.h"
#include "control/daemon/identity/password.h"
#include "control/daemon/oauth/provider.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/memo.h"
#include "control/shared/token/secret.h"

#include "consensus/base/crc.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define REMEMBER_NS (600 * QR_SECOND) /* a right password; clients open many connections */
#define NAME_LOCKS 64u

/*
 * A password counts as a guess until it is found right. So the logins of one name take turns: many
 * at once then stay within the limits, and only the first computes the hash.
 */
static pthread_mutex_t name_locks[NAME_LOCKS] = {[0 ... NAME_LOCKS - 1] =
							 PTHREAD_MUTEX_INITIALIZER};

enum mechanism { PLAIN, SCRAM_SHA_256, SCRAM_SHA_512, OAUTHBEARER, SSL };
static const char *const mechanisms[] = {"PLAIN",	"SCRAM-SHA-256", "SCRAM-SHA-512",
					 "OAUTHBEARER", "SSL",		 NULL};

struct login {
	enum mechanism mechanism;
	const char *name;
	const char *secret;
	const char *message;

	/* the outcome */
	struct ctl_http_caller caller;
	const char *result; /* for the audit */
	const char *refusal;
	bool is_temporary;
	json_t *reply;
};

/* clang-format off */
const struct ctl_resource ctl_api_gateway_credentials = {
	.name = "GatewayCredentials",
	.is_body = true,
	.fields = (const struct ctl_field[]){
		CTL_FIELD(WORD, "mechanism", struct login, mechanism, .needed = true, .words = mechanisms),
		CTL_FIELD(TEXT, "name", struct login, name, .about = "NAME, user:NAME or client:NAME; with SSL, a certificate's name"),
		CTL_FIELD(TEXT, "secret", struct login, secret, .about = "A password, a secret, a token, or SCRAM's proof"),
		CTL_FIELD(TEXT, "message", struct login, message, .about = "SCRAM's AuthMessage; without it, the reply is the challenge. With SSL, why the gateway refuses the certificate"),
		{0}}};

#define VERDICT(X) \
	X(TEXT, refusal, "Why the credentials are not accepted", login->refusal, .none = true) \
	X(FLAG, temporary, "The same credentials may be accepted later", login->is_temporary) \
	X(TEXT, reply, "SCRAM's next message, or its end", login->reply != NULL ? login->reply : json_null(), .none = true)
#define SESSION(X) \
	X(TEXT, subject, "", login->caller.subject, .optional = true) \
	X(TEXT, session, "For reports, and for the header Quorate-Session", session, .optional = true) \
	X(WHOLE, life_ms, "0: the credentials do not expire", life_ms, .optional = true) \
	X(WHOLE, position, "Of the control state that gave the grants", position, .optional = true) \
	X(OBJECT, grants, "", grants, .of = &(const struct ctl_resource){.name = "GatewayGrants"}, .optional = true)
#define ALL(X) VERDICT(X) SESSION(X)
const struct ctl_resource ctl_api_gateway_verdict = CTL_RESOURCE("GatewayVerdict", ALL);
/* clang-format on */

static void refuse(struct login *login, const char *result, const char *refusal, bool is_temporary)
{
	login->caller.via = CTL_VIA_NONE;
	login->result = result;
	login->refusal = refusal;
	login->is_temporary = is_temporary;
}

static const char *without_kind(const char *name)
{
	const char *colon = strchr(name, ':');

	return colon != NULL ? colon + 1 : name;
}

/* The user or client that a name may mean: a new reference, or NULL. */
static json_t *find(const struct ctl_http_call *call, const char *name, enum ctl_identity_kind kind)
{
	const char *prefix = kind == CTL_IDENTITY_USER ? "user:" : "client:";

	return ctl_oauth_find(call, kind,
			      strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix)
									 : name);
}

static enum qr_error check_password(const struct ctl_http_call *call, const char *password,
				    const char *hash)
{
	struct ctl_memo *memo = ctl_gate_memo(call->daemon->gate);
	char *both = ctl_heap_print("password %s %s", hash, password);
	char *key = ctl_secret_digest(both);
	json_t *known = ctl_memo_find(memo, key, ctl_clock_now());
	enum qr_error error = known != NULL ? QR_OK : ctl_password_check(password, hash);

	if (known == NULL && error == QR_OK)
		ctl_memo_keep(memo, key, json_true(), ctl_clock_now() + REMEMBER_NS);
	json_decref(known);
	ctl_secret_free(key);
	ctl_secret_free(both);
	return error;
}

/* Errors: QR_DENIED; QR_BUSY. `holder` may be NULL. */
static enum qr_error check(const struct ctl_http_call *call, struct login *login,
			   enum ctl_identity_kind kind, const json_t *holder)
{
	char *digest;
	bool is_right;

	if (login->mechanism != PLAIN) {
		login->reply = ctl_scram_conclude(
			ctl_scram_of(holder, login->mechanism == SCRAM_SHA_512),
			login->mechanism == SCRAM_SHA_512, login->message, login->secret);
		return login->reply != NULL ? QR_OK : QR_DENIED;
	}
	if (kind == CTL_IDENTITY_USER)
		return check_password(call, login->secret, ctl_json_word(holder, "password"));
	digest = ctl_secret_digest(login->secret);
	is_right = ctl_secret_is_same(digest, ctl_json_word(holder, "secret"));
	free(digest);
	return is_right ? QR_OK : QR_DENIED;
}

static void judge_guess(const struct ctl_http_call *call, struct login *login, const char *name,
			const json_t *user)
{
	const char *from = call->request->caller.from;
	enum qr_error error;

	if (ctl_guesses_take(name, from) != 0) {
		refuse(login, "too-many-attempts", "too many attempts to log in", true);
		return;
	}
	error = check(call, login, CTL_IDENTITY_USER, user);
	if (error == QR_DENIED) {
		refuse(login, "wrong-password",
		       login->mechanism == PLAIN
			       ? "the name or the password is wrong"
			       : "the name or the password is wrong, or it was set without SCRAM",
		       false);
		return;
	}
	ctl_guesses_return(name, from);
	if (error != QR_OK)
		refuse(login, "too-many-attempts", "too many logins at once", true);
}

/* A client's secret cannot be guessed, so the right one passes however many guesses there were. */
static void log_in(const struct ctl_http_call *call, struct login *login, const json_t *client,
		   const json_t *user)
{
	const char *name = without_kind(login->name);
	pthread_mutex_t *lock = &name_locks[qr_crc32c(0, name, strlen(name)) % NAME_LOCKS];
	enum qr_error error = check(call, login, CTL_IDENTITY_CLIENT, client);

	/* An unknown name may be a password in the wrong field, and is not audited. */
	if (error == QR_OK || (user == NULL && client != NULL)) {
		login->caller = ctl_gate_caller_of(CTL_IDENTITY_CLIENT, client);
	} else if (user != NULL) {
		login->caller = ctl_gate_caller_of(CTL_IDENTITY_USER, user);
	}
	if (error == QR_OK)
		return;
	(void)pthread_mutex_lock(lock);
	judge_guess(call, login, name, user);
	(void)pthread_mutex_unlock(lock);
}

static json_t *challenge(const struct ctl_http_call *call, const char *name, const json_t *holder,
			 bool is_sha512)
{
	uint8_t hash[CTL_SECRET_HASH_BYTES];
	struct seal_secret decoy;
	struct seal_keyring ring;

	(void)!ctl_gate_keyring(call->daemon->gate, &ring); /* a key never goes without another */
	ctl_secret_hash(name, strlen(name), hash);
	decoy = seal_derive(&ring.keys[0].secret, "scram salt",
			    (struct qr_span){hash, sizeof(hash)});
	seal_wipe(&ring, sizeof(ring));
	return ctl_scram_challenge(ctl_scram_of(holder, is_sha512), is_sha512, &decoy);
}

static void judge_name(const struct ctl_http_call *call, struct login *login)
{
	json_t *client = find(call, login->name, CTL_IDENTITY_CLIENT);
	json_t *user = find(call, login->name, CTL_IDENTITY_USER);

	if (login->mechanism != PLAIN && login->message == NULL) {
		login->reply = challenge(call, without_kind(login->name),
					 json_object_get(client, "scram") != NULL ? client : user,
					 login->mechanism == SCRAM_SHA_512);
		login->result = NULL;
	} else {
		log_in(call, login, client, user);
	}
	json_decref(client);
	json_decref(user);
}

static void judge_token(const struct ctl_http_call *call, struct login *login)
{
	const char *why =
		ctl_gate_caller_of_token(call->daemon->gate, login->secret, &login->caller);

	if (why == ctl_gate_issuer_away) {
		refuse(login, "issuer-away", why, true);
	} else if (why != NULL) {
		refuse(login, "bad-credentials", why, false);
	}
}

static void judge_certificate(const struct ctl_http_call *call, struct login *login)
{
	json_t *verdict = json_pack("{s:s, s:s*}", "name", login->name, "refusal", login->message);
	const char *why =
		ctl_gate_caller_of_certificate(call->daemon->gate, verdict, &login->caller);

	if (why != NULL) {
		refuse(login, "bad-credentials", login->message != NULL ? login->message : why,
		       false);
	}
	json_decref(verdict);
}

static json_t *verdict_json(const struct ctl_http_call *call, struct login *login)
{
	uint64_t position = ctl_oauth_position(call);
	uint64_t expires_ms = login->caller.expires_ms;
	uint64_t now_ms = ctl_clock_wall_ms();
	uint64_t life_ms = expires_ms > now_ms ? expires_ms - now_ms : 0;
	json_t *grants = NULL;
	json_t *verdict;
	char *session;

	if (login->caller.via == CTL_VIA_NONE)
		return CTL_OBJECT(VERDICT);
	session = ctl_gate_session_of(&login->caller);
	if (session != NULL && (expires_ms == 0 || life_ms != 0))
		grants = ctl_gate_session_grants(call->daemon->gate, session);
	if (grants == NULL) {
		refuse(login, "bad-credentials",
		       session != NULL ? "the credentials have just expired or were revoked"
				       : "the token's claims are too long",
		       login->mechanism != OAUTHBEARER); /* a password outlives a revocation */
	}
	verdict = grants != NULL ? CTL_OBJECT(ALL) : CTL_OBJECT(VERDICT);
	free(session);
	return verdict;
}

void ctl_api_gateway_login(const struct ctl_http_call *call)
{
	struct login login = {.name = "", .secret = "", .result = "ok"};

	if (!ctl_api_body(call, &ctl_api_gateway_credentials, &login) || !ctl_gate_is_ready(call))
		return;
	ctl_oauth_try_to_catch_up(call); /* another daemon may have set the password just now */
	if (login.mechanism == OAUTHBEARER) {
		judge_token(call, &login);
	} else if (login.mechanism == SSL) {
		judge_certificate(call, &login);
	} else {
		judge_name(call, &login);
	}
	call->answer->json = verdict_json(call, &login);
	if (login.result != NULL) {
		ctl_gate_audit(call, login.caller.subject, "kafkaLogin",
			       mechanisms[login.mechanism], login.result);
	}
	ctl_http_caller_fini(&login.caller);
}
