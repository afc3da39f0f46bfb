/*
 * The public interface: registrations. Each owns its request, to send it again, and with a TTL the
 * thread that renews it. If the process dies, the TTL ends and the daemons notice.
 *
 * A renewal is due after a third of the TTL, and a silent daemon gets a sixth. So three daemons can
 * hang before the instance is late.
 */
#include "dataplane/client/core/client.h"
#include "dataplane/client/services/json.h"
#include "dataplane/client/services/services.h"
#include "dataplane/keys/keys.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define RETRY_MAX_NS QR_SECOND

struct quorate_registration {
	struct quorate_services *services;
	struct quorate_registration *next;
	char *id;
	struct dp_bytes path;  /* of the instance; without an id at first, of all instances */
	struct dp_bytes renew; /* of its renewal */
	struct dp_bytes body;
	qr_ns ttl_ns;
	bool (*is_well)(void *user);
	void *user;

	bool is_held; /* the program has a pointer to it */
	bool has_thread;
	pthread_t thread;
	atomic_bool is_stopped;
	pthread_cond_t stopped; /* these four go with the lock of the daemons */
	bool is_replaced;
	enum qr_error error;
	struct dp_reason reason;
};

/* A change has one key at all daemons, so a copy that a hung daemon delivers late does nothing. */
static enum qr_error change(struct quorate_registration *registration, struct dp_request request,
			    struct quorate_response *response)
{
	unsigned long long random[2];
	char key[64];
	const char *headers[] = {key, NULL, NULL};

	dp_keys_random(random, sizeof(random));
	(void)snprintf(key, sizeof(key), "Idempotency-Key: %016llx%016llx", random[0], random[1]);
	request.headers = headers;
	request.path = &registration->path;
	if (strcmp(request.method, "DELETE") != 0) {
		headers[1] = "Content-Type: application/json";
		request.body = registration->body.data;
		request.body_bytes = registration->body.size_bytes;
	}
	return dp_daemons_ask(registration->services->daemons, &request, response,
			      quorate_own_reason());
}

/* ---- renewing ---- */

static enum qr_error renew(struct quorate_registration *registration)
{
	struct quorate_response response = {0};
	struct dp_request request = {
		.method = "PUT",
		.path = &registration->renew,
		.until_ns = UINT64_MAX,
		.patience_ns = qr_earlier(registration->ttl_ns / 6, DP_DAEMONS_PATIENCE),
		.is_stopped = &registration->is_stopped,
	};
	enum qr_error error = dp_daemons_ask(registration->services->daemons, &request, &response,
					     quorate_own_reason());

	if (error == QR_NOT_FOUND) {
		request.patience_ns = DP_DAEMONS_PATIENCE;
		error = change(registration, request, &response);
	}
	dp_response_fini(&response);
	return error;
}

/* With the lock. @return false: it was stopped. */
static bool rest_until(struct quorate_registration *registration, qr_ns until_ns)
{
	const struct timespec until = {(time_t)(until_ns / QR_SECOND),
				       (long)(until_ns % QR_SECOND)};

	while (!atomic_load(&registration->is_stopped)) {
		if (pthread_cond_clockwait(&registration->stopped,
					   &registration->services->daemons->lock, CLOCK_MONOTONIC,
					   &until) == ETIMEDOUT)
			return true;
	}
	return false;
}

static void *keep_renewing(void *context)
{
	struct quorate_registration *registration = context;
	pthread_mutex_t *lock = &registration->services->daemons->lock;
	qr_ns due_ns = dp_time_now() + registration->ttl_ns / 3;

	(void)pthread_setname_np(pthread_self(), "quorate-renew");
	(void)pthread_mutex_lock(lock);
	while (rest_until(registration, due_ns)) {
		enum qr_error error;

		(void)pthread_mutex_unlock(lock);
		due_ns = dp_time_now() + registration->ttl_ns / 3;
		error = registration->is_well == NULL || registration->is_well(registration->user)
				? renew(registration)
				: dp_reason_give(
					  quorate_own_reason(), QR_AGAIN,
					  "is_well returned false, so the TTL was not renewed");
		if (error != QR_OK) {
			due_ns =
				dp_time_now() + qr_earlier(registration->ttl_ns / 10, RETRY_MAX_NS);
		}
		(void)pthread_mutex_lock(lock);
		registration->error = error;
		registration->reason = *quorate_own_reason();
	}
	(void)pthread_mutex_unlock(lock);
	return NULL;
}

static enum qr_error start_renewing(struct quorate_registration *registration)
{
	sigset_t before;
	sigset_t all;

	(void)sigfillset(&all); /* signals are for the program's own threads */
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	registration->has_thread =
		pthread_create(&registration->thread, NULL, keep_renewing, registration) == 0;
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return registration->has_thread
		       ? QR_OK
		       : dp_reason_give(quorate_own_reason(), QR_NO_MEMORY,
					"cannot start a thread to renew the TTL: raise the limit "
					"on processes");
}

int quorate_registration_error(struct quorate_registration *registration)
{
	enum qr_error error = dp_services_check_process(registration->services);

	if (error != QR_OK)
		return (int)error;
	(void)pthread_mutex_lock(&registration->services->daemons->lock);
	error = registration->error;
	if (registration->is_replaced) {
		error = dp_reason_give(quorate_own_reason(), QR_STALE,
				       "a later registration has replaced this one: use that");
	} else if (error != QR_OK) {
		*quorate_own_reason() = registration->reason;
	}
	(void)pthread_mutex_unlock(&registration->services->daemons->lock);
	return (int)error;
}

const char *quorate_registration_id(const struct quorate_registration *registration)
{
	return registration->id;
}

/* ---- beginning and end ---- */

static void destroy(struct quorate_registration *registration)
{
	(void)pthread_cond_destroy(&registration->stopped);
	dp_bytes_fini(&registration->path);
	dp_bytes_fini(&registration->renew);
	dp_bytes_fini(&registration->body);
	free(registration->id);
	free(registration);
}

/* With the lock. */
static void stop(struct quorate_registration *registration)
{
	atomic_store(&registration->is_stopped, true);
	(void)pthread_cond_signal(&registration->stopped);
}

/* Take it off the list and end its thread. */
static void retire(struct quorate_registration *registration)
{
	struct quorate_services *services = registration->services;
	struct quorate_registration **link = &services->registrations;

	(void)pthread_mutex_lock(&services->daemons->lock);
	while (*link != registration)
		link = &(*link)->next;
	*link = registration->next;
	stop(registration);
	(void)pthread_mutex_unlock(&services->daemons->lock);
	if (registration->has_thread)
		(void)pthread_join(registration->thread, NULL);
}

/* An earlier one of the same instance ends, or it would renew this one and bring itself back. */
static void enlist(struct quorate_registration *registration)
{
	struct quorate_services *services = registration->services;
	struct quorate_registration *earlier;
	bool is_garbage;

	(void)pthread_mutex_lock(&services->daemons->lock);
	earlier = services->registrations;
	while (earlier != NULL &&
	       (earlier->is_replaced || strcmp(earlier->path.data, registration->path.data) != 0))
		earlier = earlier->next;
	is_garbage = earlier != NULL && !earlier->is_held;
	if (earlier != NULL) {
		earlier->is_replaced = true;
		stop(earlier);
	}
	registration->next = services->registrations;
	services->registrations = registration;
	(void)pthread_mutex_unlock(&services->daemons->lock);
	if (is_garbage) {
		retire(earlier);
		destroy(earlier);
	}
}

/* The daemon makes up the id where none was given; from now on the path has it. */
static enum qr_error take_id(struct quorate_registration *registration, bool was_given,
			     const struct quorate_response *response)
{
	json_t *answer = dp_response_json(response);
	const char *id = dp_json_text(answer, "id", NULL);

	if (id == NULL) {
		dp_json_free(answer);
		return dp_reason_give(quorate_own_reason(), QR_MALFORMED,
				      "the answer names no instance: check the setting api");
	}
	registration->id = strdup(id);
	dp_bytes_add_quoted(&registration->path, "/", was_given ? NULL : id);
	dp_bytes_add_text(&registration->renew, registration->path.data);
	dp_bytes_add_text(&registration->renew, "/renew");
	dp_json_free(answer);
	return registration->id == NULL || registration->path.is_short ||
			       registration->renew.is_short
		       ? dp_reason_give(quorate_own_reason(), QR_NO_MEMORY, "out of memory")
		       : QR_OK;
}

static enum qr_error begin(struct quorate_registration *registration,
			   const struct quorate_instance *instance)
{
	const char *id = instance->id != NULL && instance->id[0] != '\0' ? instance->id : NULL;
	const struct dp_request request = {
		.method = id != NULL ? "PUT" : "POST",
		.until_ns = dp_time_now() + registration->services->timeout_ns,
		.patience_ns = DP_DAEMONS_PATIENCE,
	};
	struct quorate_response response = {0};
	enum qr_error error =
		dp_instance_write(instance, &registration->body, quorate_own_reason());

	dp_bytes_add_quoted(&registration->path, "/v1/services/", instance->service);
	dp_bytes_add_text(&registration->path, "/instances");
	dp_bytes_add_quoted(&registration->path, "/", id);
	if (error == QR_OK)
		error = change(registration, request, &response);
	if (error == QR_OK)
		error = take_id(registration, id != NULL, &response);
	dp_response_fini(&response);
	return error == QR_OK && instance->ttl_ms != 0 ? start_renewing(registration) : error;
}

int quorate_service_register(struct quorate_services *services,
			     const struct quorate_instance *instance,
			     struct quorate_registration **ret_registration)
{
	struct quorate_registration *registration;
	struct quorate_instance own;
	enum qr_error error = dp_services_take(services, instance, &own, sizeof(own));

	if (error != QR_OK)
		return (int)error;
	if (own.check != NULL && strcmp(own.check, "ttl") == 0 && own.ttl_ms == 0) {
		return DP_REFUSE(QR_CONFIG, "ttl_ms: a TTL check requires it");
	}
	registration = malloc(sizeof(*registration));
	if (registration == NULL)
		return DP_REFUSE(QR_NO_MEMORY, "out of memory");
	*registration = (struct quorate_registration){.services = services,
						      .ttl_ns = own.ttl_ms * QR_MS,
						      .is_well = own.is_well,
						      .user = own.user,
						      .is_held = ret_registration != NULL,
						      .stopped = PTHREAD_COND_INITIALIZER};
	error = begin(registration, &own);
	if (error != QR_OK) {
		destroy(registration);
		return (int)error;
	}
	enlist(registration);
	if (ret_registration != NULL)
		*ret_registration = registration;
	return QUORATE_OK;
}

enum qr_error dp_services_deregister(struct quorate_registration *registration, qr_ns timeout_ns)
{
	struct dp_request request = {.method = "DELETE", .patience_ns = DP_DAEMONS_PATIENCE};
	struct quorate_response response = {0};
	enum qr_error error = QR_OK;

	/* First, or the thread would find the instance gone and register it again. */
	retire(registration);
	request.until_ns = dp_time_now() + timeout_ns;
	if (!registration->is_replaced)
		error = change(registration, request, &response);
	dp_response_fini(&response);
	destroy(registration);
	return error == QR_NOT_FOUND ? QR_OK : error;
}

int quorate_service_deregister(struct quorate_registration *registration)
{
	if (registration == NULL || registration->services->process != getpid())
		return QUORATE_OK;
	return (int)dp_services_deregister(registration, registration->services->timeout_ns);
}
