/*
 * The HTTP server of the control daemon: libmicrohttpd behind a table of routes. It owns what is
 * the same for all of them: limits, JSON bodies, problem documents (RFC 9457), the one check of
 * authorisation, and the count of what was answered.
 *
 * Threads: a thread a connection, at most `connections_max` of them; so a handler may block, and a
 * client that is slow holds up nobody else. Handlers run at the same time as each other.
 */
#ifndef CTL_HTTP_SERVER_H
#define CTL_HTTP_SERVER_H

#include "control/daemon/http/rule.h"
#include "control/shared/base/action.h"
#include "control/shared/tls/certificate.h"

#include "consensus/base/error.h"
#include "consensus/base/ip.h"
#include "consensus/base/types.h"

#include <jansson.h>

#define CTL_HTTP_PARTS_MAX 4
#define CTL_HTTP_SUBJECT_MAX 300
#define CTL_HTTP_BODY_MAX ((size_t)64 << 10)
#define CTL_HTTP_RECORDS_MAX ((size_t)44 << 20) /* a body of records: holds the largest in base64 */

/** Who asks, as the authorisation check sees it. */
struct ctl_http_peer {
	bool local; /* by the Unix socket, or from an address of this machine */
	bool unix_socket;
	bool confidential; /* secrets may come: it is local, or there is TLS, or --insecure */
	bool tls;
	uint32_t uid;  /* by the Unix socket; UINT32_MAX: not known */
	char name[64]; /* "uid 0", "127.0.0.1" */
};

enum ctl_http_via {
	CTL_VIA_NONE,
	CTL_VIA_SOCKET, /* the user at the Unix socket */
	CTL_VIA_KEY,	/* a holder of the cluster's key */
	CTL_VIA_TOKEN,	/* one of ours */
	CTL_VIA_ISSUER, /* a token of an external one */
	CTL_VIA_SECRET, /* of a client; at a gateway also a user's password */
	CTL_VIA_CERTIFICATE,
};

/** Who asks, as the guard has found out. Zeros: nobody. */
struct ctl_http_caller {
	enum ctl_http_via via;
	char subject[CTL_HTTP_SUBJECT_MAX + 1]; /* "user:ada" */
	uint64_t expires_ms;			/* of its credentials, since 1970; 0: never */
	json_t *signer; /* our key's name, or the issuer as it verified the token; or NULL */
	json_t *roles;	/* their names, when the request came; or NULL */
	json_t *claims; /* of its token; else the guard's own, or NULL */
	char from[48];	/* the address of a gateway's client, for which it asks; or "" */
};

/** Release what the caller holds, and make it anonymous. */
void ctl_http_caller_fini(struct ctl_http_caller *caller);

/** Borrowed until the handler returns. */
struct ctl_http_request {
	enum ctl_http_method method;
	const char *path;
	const char *parts[CTL_HTTP_PARTS_MAX]; /* what stood for {…} in the route, decoded */
	json_t *body;			       /* an object, to read; NULL: none was sent */
	const char *form_problem; /* of a route that takes a form: why `body` is NULL */
	bool is_form;		  /* `body` came as a form: all its members are texts */
	const char *raw;	  /* the body as it came, with a zero behind it; never NULL */
	size_t raw_bytes;
	const struct ctl_http_route *route;
	struct ctl_http_peer peer;
	struct ctl_http_caller caller;
	void *connection; /* for the calls below */
};

/** The value of ?name=, decoded; "" where it stands alone; NULL: it does not. */
const char *ctl_http_query(const struct ctl_http_request *request, const char *name);
/** The same for a name that may be repeated. @param place  from 0. */
const char *ctl_http_query_at(const struct ctl_http_request *request, const char *name,
			      unsigned place);
/** How often a name stands in the query. */
unsigned ctl_http_query_count(const struct ctl_http_request *request, const char *name);
/** Whether ?name, ?name=1 or ?name=true was given, of a flag that the route takes. */
bool ctl_http_flag(const struct ctl_http_request *request, const char *name);
/** A header as it came: any bytes. NULL: there is none. */
const char *ctl_http_header(const struct ctl_http_request *request, const char *name);
/** Whether a Content-Type, which may be NULL, names this media type. */
bool ctl_http_is_type(const char *type, const char *wanted);
/** Whether a header says that the peer is a proxy, which speaks for somebody else. */
bool ctl_http_is_proxied(const struct ctl_http_request *request);
/**
 * Whether nobody waits for the answer: the client has gone, or the server is being stopped. A
 * handler that waits for something gives up then.
 */
bool ctl_http_is_ending(const struct ctl_http_request *request);

/**
 * More of a stream.
 * @return bytes written to `buffer`; 0: nothing yet, ask again; -1: it has ended. May block for up
 *         to a second.
 */
typedef ssize_t (*ctl_http_more)(void *stream, char *buffer, size_t size_bytes);

/** Filled by a handler; starts as zeros. Exactly one of json, text, more is set, or none. */
struct ctl_http_answer {
	unsigned status;      /* 0: 200 */
	json_t *json;	      /* taken over */
	char *text;	      /* taken over, for free() */
	size_t text_bytes;    /* 0: strlen. With `more`: the size of a body that is no stream */
	const void *constant; /* or this, which outlives the server */
	size_t constant_bytes;
	const char *type; /* of text, constant or stream; a constant */
	const char *tag;  /* names a constant's content: ETag, without its quotes */
	ctl_http_more more;
	void *stream;
	void (*close)(void *stream);
	char location[1280];
	unsigned retry_after_s;
	json_t *headers;		      /* by ctl_http_answer_header */
	const struct ctl_http_passed *passed; /* relay.h; it lives until `close` */
	const struct ctl_http_duplex *duplex; /* relay.h */
};

/** Free what an answer has, and make it an empty one. */
void ctl_http_answer_fini(struct ctl_http_answer *answer);
/**
 * One more header, in place of one of this name that every answer has. Copies both. After
 * ctl_http_problem, which forgets headers. A value with a line end in it is left out.
 */
void ctl_http_answer_header(struct ctl_http_answer *answer, const char *name, const char *value);
/** 303, to a URL of any length; what the answer had before is freed. */
void ctl_http_redirect(struct ctl_http_answer *answer, const char *url);

/** What a handler is given, until it returns. */
struct ctl_http_call {
	struct ctl_daemon *daemon; /* the context of the options; only handlers know what it is */
	const struct ctl_http_request *request;
	struct ctl_http_answer *answer;
};

/**
 * Before a handler waits for long, as a long poll does. The request then counts among the streams,
 * which leave room for other requests. False: there are too many; in the answer.
 */
bool ctl_http_begin_wait(const struct ctl_http_call *call);
/** Likewise, and once, before it calls a service. */
bool ctl_http_begin_call(const struct ctl_http_call *call, const char *service);

/** Once, before a handler parses records: wait for that memory. False: the answer says why not. */
bool ctl_http_reserve(const struct ctl_http_call *call, size_t size_bytes);
/** The memory that all reads of large records share. It outlives every answer. */
struct ctl_http_budget *ctl_http_read_budget(const struct ctl_http_call *call);
/** Return `size_bytes` to the read budget when the answer has been sent. */
void ctl_http_return_when_sent(const struct ctl_http_call *call, size_t size_bytes);
/** Once, for any other page: wait for room until it is sent. False: the answer says why not. */
bool ctl_http_reserve_page(const struct ctl_http_call *call, size_t size_bytes);
/** True if the client has given the request up. It may have repeated it elsewhere since. */
bool ctl_http_is_abandoned(const struct ctl_http_request *request);
/** Before a change that follows a wait. False: the request is abandoned, as the answer says. */
bool ctl_http_may_change(const struct ctl_http_call *call);

typedef void (*ctl_http_handler)(const struct ctl_http_call *call);

struct ctl_api_text;

/** A row that leaves a member out does not compile. */
struct ctl_http_route {
	const struct ctl_action *action;
	ctl_http_handler handle;
	enum ctl_http_rule rule;
	const struct ctl_api_text *text; /* for its description; or NULL */
};

/** An action that has no command, described in its row. The others are in shared/api. */
#define ACTION(...) &(const struct ctl_action)CTL_ACTION(__VA_ARGS__)

struct ctl_http_table {
	const struct ctl_http_route *routes;
	size_t count;
};
#define CTL_HTTP_TABLE(rows)                                                                       \
	{                                                                                          \
		(rows), sizeof(rows) / sizeof((rows)[0])                                           \
	}

/**
 * Let a request wait for its caller's quota, outside the limits that other requests share.
 * @param nap  sleeps briefly; returns false when the wait is over.
 * @return false: too many wait, the client has left, or the server ends; in the answer.
 */
bool ctl_http_pause(const struct ctl_http_call *call, uint64_t account, bool (*nap)(void *context),
		    void *context);

/** The moments at which a request may wait for its caller's quota, in their order. */
enum ctl_http_stage {
	CTL_STAGE_ADMITTED, /* before a large body takes memory */
	CTL_STAGE_BODY,	    /* the body is complete, and decompressed */
	CTL_STAGE_ANSWER,   /* the handler has returned */
};

/** What stands between the server and the handlers. */
struct ctl_http_guard {
	/** Fills the caller, which is the request's. False: it is refused; in the answer. */
	bool (*admit)(const struct ctl_http_call *call, struct ctl_http_caller *caller);
	/** Sees every answer to a request that has a route. @param handled  its handler ran. */
	void (*finish)(const struct ctl_http_call *call, bool handled);
	/** Waits for an admitted caller's quota; or NULL. False: in the answer. */
	bool (*throttle)(const struct ctl_http_call *call, struct ctl_http_caller *caller,
			 enum ctl_http_stage stage);
};

/**
 * What somebody without a subject may do in a cluster that is not secured: look, and from this
 * machine change. Without a guard every request is held to it. False: in the answer.
 */
bool ctl_http_admit_anonymous(const struct ctl_http_call *call);
/** Whether that would admit a change from this caller. Leaves the answer alone. */
bool ctl_http_trusts_anonymous(const struct ctl_http_call *call);

/**
 * Answer with a problem document; what the answer had before is freed.
 * @param code    such as "log-exists"; what clients switch on.
 * @param detail  the cause; a format.
 * @param next    the next step for a person.
 * @return false, for `return ctl_http_problem(...)`.
 */
bool ctl_http_problem(struct ctl_http_answer *answer, unsigned status, const char *code,
		      const char *next, const char *detail, ...)
	__attribute__((format(printf, 5, 6)));
/** The code of the problem that an answer is; "": it is none. */
const char *ctl_http_problem_code(const struct ctl_http_answer *answer);

/** The verdict of ctl_client_ca_judge on the peer's certificate; NULL: it has sent none. */
json_t *ctl_http_client_certificate(const struct ctl_http_request *request);

struct ctl_http_options {
	struct qr_ip ip;
	struct qr_ip loopback;	 /* a second address with the same port; or none */
	uint16_t port;		 /* 0: no TCP */
	const char *socket_path; /* NULL: no Unix socket */
	const char *certificate; /* PEM files; with them, the TCP ports serve only TLS */
	const char *key;
	const char *cluster_key;  /* without them, the ports also serve TLS by this file; or NULL */
	const char *own_names;	  /* for that certificate, as in ctl_certificate_issue */
	const char *client_ca;	  /* or NULL */
	const char *cluster;	  /* whose daemon this is; NULL: nobody asks */
	bool insecure;		  /* whoever reaches the port may change everything */
	const char *names;	  /* that pages are opened by: "a.example,b"; or NULL */
	unsigned connections_max; /* 0: 4096, or what the limit of descriptors allows */
	unsigned timeout_s;	  /* for a request to arrive, and between bytes; 0: 15 */
	const struct ctl_http_table *const *tables; /* NULL at the end; outlive the server */
	const struct ctl_http_guard *guard;	    /* or NULL */
	void *context;
};

struct ctl_http_server;

/**
 * Errors: QR_PORT_TAKEN; QR_NOT_FOUND  the address or a PEM file is not there; QR_IO  also a key of
 * another certificate; QR_CONFIG  a file has the socket's name. The cause has been told.
 */
QR_MUST_USE enum qr_error ctl_http_start(const struct ctl_http_options *options,
					 struct ctl_http_server **ret_server);
/** As ctl_tls_files_reload. */
void ctl_http_reload_certificate(struct ctl_http_server *server);
struct ctl_certificate_dates ctl_http_certificate_dates(struct ctl_http_server *server);
/** The cluster's own authority in PEM, to free(); NULL: it has issued no certificate here. */
char *ctl_http_authority(struct ctl_http_server *server);
/** Whether other local users may connect to the Unix socket. At first not. One thread. */
void ctl_http_share_socket(struct ctl_http_server *server, bool is_shared);
/** Ends streams and waits for handlers. NULL is fine. */
void ctl_http_stop(struct ctl_http_server *server);

/** What was answered since the start, by class of status, for metrics. */
struct ctl_http_counts {
	uint64_t answered[6]; /* [2]: 2xx */
	uint64_t refused;     /* over a limit */
	uint64_t connections; /* open now */
	uint64_t seconds_ns;  /* in handlers, all together */
};
void ctl_http_count(const struct ctl_http_server *server, struct ctl_http_counts *ret_counts);

#endif
