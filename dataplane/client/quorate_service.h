/*
 * libquorate: register a service, find others, and call them through the control daemons.
 *
 *	struct quorate_services *services;
 *	struct quorate_response *response;
 *
 *	error = quorate_services_open(NULL, &services);
 *	error = quorate_service_register(services, QUORATE_INSTANCE(.service = "orders",
 *		.address = "10.0.0.7", .port = 8080, .ttl_ms = 10000), NULL);
 *	error = quorate_service_call(services, QUORATE_REQUEST(.service = "stock",
 *		.path = "/items/7"), &response);
 *	puts(quorate_response_body(response, NULL));
 *	quorate_response_free(response);
 *	quorate_services_close(services);
 *
 * Calls return QUORATE_OK or another enum quorate_error, and write outputs on QUORATE_OK only.
 * After any error, quorate_reason names the cause and the next step. Texts are UTF-8.
 *
 * Each structure begins with its size, so that later versions can add members. Zero it, and set
 * `size` to its sizeof. In C the macros do both; in C++ write `quorate_request request{};` and
 * `request.size = sizeof request;`. A member that is 0 or NULL has its default. An older library
 * refuses a member that it does not know with QUORATE_UNSUPPORTED, unless it is 0.
 *
 * The library stays with one daemon until that fails, and then moves to the next. It loads libcurl
 * and Jansson in quorate_services_open; a program does not link them.
 *
 * Signals do not interrupt these calls, because libcurl continues to wait. The timeout bounds them.
 *
 * Threads: any number may share a struct quorate_services. Each registration with a TTL has a
 * thread of its own, which blocks all signals. After fork(), and so after daemon(), the handle and
 * its registrations stay with the parent. The child opens its own: with the inherited ones, closing
 * and deregistering do nothing, and other calls fail with QUORATE_CONFIG.
 */
#ifndef QUORATE_SERVICE_H
#define QUORATE_SERVICE_H

#include "quorate.h"

#ifdef __cplusplus
extern "C" {
#endif

#ifndef __cplusplus
#define QUORATE_SIZED(type, ...) (&(struct type){.size = sizeof(struct type), __VA_ARGS__})
#define QUORATE_INSTANCE(...) QUORATE_SIZED(quorate_instance, __VA_ARGS__)
#define QUORATE_LOOKUP(...) QUORATE_SIZED(quorate_lookup, __VA_ARGS__)
#define QUORATE_REQUEST(...) QUORATE_SIZED(quorate_request, __VA_ARGS__)
/** A list of texts, with the NULL at its end: .tags = QUORATE_LIST("v2", "canary") */
#define QUORATE_LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#endif

#define QUORATE_NEVER UINT64_MAX /* for remove_after_ms */

/* ---- the daemons ---- */

struct quorate_services;

/**
 * Get ready to ask the control daemons. It sends nothing yet.
 *
 * The daemons are the first of: the setting api; `api` in the file of credentials; the setting
 * endpoints, at their port + 80; $QUORATE_API. There are at most 64. Without any of these, the
 * library finds the cluster and its credentials as quorate_connect does without endpoints.
 *
 * A secured cluster gets the first of: credentials among the settings; the file that the setting
 * credentials or $QUORATE_CREDENTIALS names; the setting key_file; a pass from a node among the
 * endpoints that runs on this machine as the same user. A daemon's Unix socket needs none. The
 * library reads files anew for each request, and gets a new token for a client's secret at half of
 * the token's life. Without credentials and without ca, HOST:PORT means plain HTTP.
 *
 * @param config  read until return; NULL: the environment alone. Its timeout_ms (30000) bounds
 *                each call below. With its cluster set, daemons of other clusters refuse.
 * Errors: CONFIG, NO_MEMORY; UNSUPPORTED: libcurl or Jansson is not installed.
 */
QUORATE_API int quorate_services_open(const struct quorate_config *config,
				      struct quorate_services **ret_services);
/**
 * Deregister what is still registered through it, giving the daemons 5 s for each, and free those
 * registrations. Lists and responses stay valid. No other thread may use it any more. NULL is fine.
 */
QUORATE_API void quorate_services_close(struct quorate_services *services);

/* ---- registering ---- */

struct quorate_instance {
	size_t size;
	const char *service;
	const char *id;	     /* NULL: "ADDRESS:PORT" */
	const char *address; /* an IP address or a host name */
	uint32_t port;
	uint32_t weight;    /* its share of the calls; 0: 1 */
	const char *scheme; /* "http", the default, or "https" */
	const char *zone;
	const char *const *tags;     /* ends with NULL */
	const char *const *metadata; /* key, value, key, value, ..., NULL */

	const char *check;	  /* "ttl", "http" or "tcp"; NULL: as ttl_ms or check_path say */
	const char *check_path;	  /* that the daemons GET */
	uint32_t interval_ms;	  /* between two checks by HTTP or TCP */
	uint32_t ttl_ms;	  /* the library renews it three times in this time */
	uint64_t remove_after_ms; /* how long it may stay critical; 0: an hour; or QUORATE_NEVER */
	/*
	 * The renewing thread asks this first, and skips the renewal on false. NULL: always well.
	 * Replacing, deregistering and closing wait until it returns, so it must do none of them.
	 */
	bool (*is_well)(void *user);
	void *user;

	/* A lookup sets these; a registration ignores them. */
	const char *health; /* "passing" or "critical" */
	const char *cause;  /* why it is critical, or "" */
};

struct quorate_registration;

/**
 * Register an instance, or replace the one with its id. With a TTL, the library keeps renewing it.
 * It never stops: it leaves a silent daemon for the next, and registers the instance again if
 * the daemons have removed it. An earlier registration of the id through the same handle ends: it
 * renews no more, and deregistering it only frees it.
 *
 * @param instance          read until return.
 * @param ret_registration  NULL is fine: it then lasts until quorate_services_close.
 * Errors: CONFIG: the daemon refuses a member; DENIED: no right, or another subject owns the name;
 *         NO_QUORUM, TIMED_OUT: it may yet be registered; BUSY, UNSUPPORTED, NO_MEMORY.
 */
QUORATE_API int quorate_service_register(struct quorate_services *services,
					 const struct quorate_instance *instance,
					 struct quorate_registration **ret_registration);
/** The instance's id; borrowed from the registration. */
QUORATE_API const char *quorate_registration_id(const struct quorate_registration *registration);
/**
 * What came of the last renewal; quorate_reason explains an error. Does not block.
 * Errors: those of registering; AGAIN: is_well returned false; STALE: the program has replaced it.
 */
QUORATE_API int quorate_registration_error(struct quorate_registration *registration);
/**
 * Stop renewing, remove the instance, and free the registration, even on an error. An instance
 * that is gone already is no error. NULL is fine.
 * Errors: DENIED, NO_QUORUM, TIMED_OUT: the instance stays until its check fails.
 */
QUORATE_API int quorate_service_deregister(struct quorate_registration *registration);

/* ---- finding ---- */

struct quorate_lookup {
	size_t size;
	const char *service;
	const char *const *tags; /* an instance must have all of them; ends with NULL */
	const char *zone;
	const char *health;	 /* "passing", the default, "critical" or "any" */
	const char *consistency; /* "linearizable", the default, or "local": needs no quorum */
};

struct quorate_instances;

/**
 * All matching instances, in the order of their ids. An unknown service has none. The library
 * fetches 1,000 at a time, so a longer list is not of one instant.
 * Errors: CONFIG, DENIED, NO_QUORUM, TIMED_OUT, BUSY, MALFORMED, UNSUPPORTED, NO_MEMORY.
 */
QUORATE_API int quorate_service_lookup(struct quorate_services *services,
				       const struct quorate_lookup *lookup,
				       struct quorate_instances **ret_instances);
QUORATE_API size_t quorate_instances_count(const struct quorate_instances *instances);
/**
 * Borrowed from the list; NULL past its end. Only check, check_path, is_well and user may be NULL.
 * Its `size` is the library's: read no member beyond that, and set `size` anew in a copy.
 */
QUORATE_API const struct quorate_instance *
quorate_instances_at(const struct quorate_instances *instances, size_t index);
/** NULL is fine. */
QUORATE_API void quorate_instances_free(struct quorate_instances *instances);

/* ---- calling ---- */

struct quorate_request {
	size_t size;
	const char *service;
	const char *method;	    /* NULL: POST with a body, else GET */
	const char *path;	    /* "/items?id=7", percent-encoded; NULL: "/" */
	const char *const *headers; /* "Name: value"; ends with NULL */
	const void *body;	    /* NULL: none */
	size_t body_bytes;	    /* also for a text */
	size_t response_max_bytes;  /* 0: 64 MiB */
	uint64_t timeout_ms;	    /* 0: that of the settings */
};

struct quorate_response;

/**
 * Send a request to a healthy instance, which a daemon chooses. QUORATE_OK means that an instance
 * answered, with whatever status. If a daemon fails between the request and the start of the
 * answer, only GET, HEAD, OPTIONS, PUT and DELETE go to the next daemon. A daemon that hangs may
 * look like a slow instance: this call then times out, and the next one goes to another daemon.
 *
 * Errors: NOT_FOUND: no such service; BUSY: no instance can take it now; IO: the instance or the
 *         daemon failed during the call; TIMED_OUT; TOO_LARGE: the response; CONFIG, DENIED,
 *         UNSUPPORTED, NO_MEMORY.
 */
QUORATE_API int quorate_service_call(struct quorate_services *services,
				     const struct quorate_request *request,
				     struct quorate_response **ret_response);
QUORATE_API int quorate_response_status(const struct quorate_response *response);
/** Borrowed; a 0 follows its last byte. @param ret_size_bytes  NULL is fine. */
QUORATE_API const char *quorate_response_body(const struct quorate_response *response,
					      size_t *ret_size_bytes);
/** The value of the header with this name, or of its `index`th repetition; borrowed, or NULL. */
QUORATE_API const char *quorate_response_header(const struct quorate_response *response,
						const char *name, size_t index);
/** NULL is fine. */
QUORATE_API void quorate_response_free(struct quorate_response *response);

#ifdef __cplusplus
}
#endif

#endif
