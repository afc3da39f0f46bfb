/*
 * An instance of a service: what its owner registered, and how healthy it is. An instance never
 * changes (but for its holders); the registry replaces it by a new one. A thread that has taken a
 * reference may therefore read it without any lock.
 */
#ifndef CTL_SERVICES_REGISTRY_INSTANCE_H
#define CTL_SERVICES_REGISTRY_INSTANCE_H

#include "consensus/base/types.h"

#include <jansson.h>
#include <stdatomic.h>
#include <stddef.h>

/* Texts are UTF-8 without control characters. Their limits count bytes. */
#define CTL_SERVICE_NAME_MAX 128
#define CTL_SERVICE_OWNER_MAX 512
#define CTL_INSTANCE_ID_MAX 260 /* the longest host name with its port fits */
#define CTL_INSTANCE_ADDRESS_MAX 253
#define CTL_INSTANCE_LABEL_MAX 128  /* a tag, a zone, a source, a key of the metadata */
#define CTL_INSTANCE_VALUE_MAX 1024 /* a value of the metadata, the path of a check */
#define CTL_INSTANCE_TAGS_MAX 64
#define CTL_INSTANCE_PAIRS_MAX 64
#define CTL_INSTANCE_BYTES_MAX 8192 /* the whole registration as compact JSON */
#define CTL_INSTANCE_WEIGHT_MAX 10000
#define CTL_INSTANCE_CAUSE_MAX 200 /* a longer cause is cut */
#define CTL_INSTANCE_HISTORY_MAX 5
#define CTL_CHECK_MIN_MS 100 /* a TTL or an interval */
#define CTL_CHECK_MAX_MS 86400000
#define CTL_CHECK_TIMEOUT_MAX_MS 60000
#define CTL_CHECK_STREAK_MAX 100

/** The advice for an instance whose address the daemon refuses. */
#define CTL_REACH_NEXT                                                                             \
	"register another address; 'allow' in [services] can add networks, but no daemon's port"

enum ctl_instance_health {
	CTL_INSTANCE_PASSING,
	CTL_INSTANCE_CRITICAL,
	CTL_INSTANCE_ANY, /* only in lookups */
};
enum ctl_instance_scheme { CTL_SCHEME_HTTP, CTL_SCHEME_HTTPS };
enum ctl_check_kind { CTL_CHECK_NONE, CTL_CHECK_TTL, CTL_CHECK_HTTP, CTL_CHECK_TCP };

/** Their words, in the order above; NULL at the end. The healths lack "any". */
extern const char *const ctl_instance_healths[];
extern const char *const ctl_instance_schemes[];
extern const char *const ctl_check_kinds[];

/** Members that the kind does not use are 0 or "". Each comment ends with the default. */
struct ctl_instance_check {
	enum ctl_check_kind kind;
	uint32_t ttl_ms;
	const char *path;     /* HTTP: begins with '/', printable ASCII, may have a query; "/" */
	uint32_t interval_ms; /* HTTP, TCP; 10 s */
	uint32_t timeout_ms;  /* at most the interval; 2 s */
	uint32_t failures;    /* so many in a row make a passing instance critical; 3 */
	uint32_t passes;      /* so many in a row make a critical instance pass; 1 */
};

struct ctl_instance_pair {
	const char *key;
	const char *value;
};

struct ctl_instance_transition {
	enum ctl_instance_health health;
	uint64_t at_ms;
	const char *cause; /* "" if there is none */
};

/** No text is NULL. */
struct ctl_instance {
	const char *service;
	const char *id;
	const char *owner;   /* of its service */
	const char *address; /* an IP address in its usual form, without brackets, or a host name */
	uint16_t port;
	enum ctl_instance_scheme scheme;
	uint32_t weight;    /* from 1, which is the default */
	const char *zone;   /* "": none */
	const char *source; /* "": a client registered it; else the daemon's word, as "files:3" */
	uint32_t tag_count;
	const char *const *tags; /* sorted, each once */
	uint32_t pair_count;
	const struct ctl_instance_pair *metadata; /* sorted by key */
	struct ctl_instance_check check;
	uint64_t remove_after_ms; /* of being critical; 0: never; by default an hour */

	uint64_t index; /* of the change that made this version */
	/*
	 * Index of the registration that its check began with. A probe outlives a change of tags.
	 */
	uint64_t registered;
	enum ctl_instance_health health;
	const char *cause;
	uint64_t since_ms; /* it has this health since then, by the clock of the record's writer */
	uint32_t history_count;
	struct ctl_instance_transition
		history[CTL_INSTANCE_HISTORY_MAX]; /* the present one first */

	/*
	 * As the API shows it, compact: {"service","id","address","port","scheme","weight","zone",
	 * "tags","metadata","check","remove_after_ms",["source",]"owner","index","registered",
	 * "health","cause","since_ms","history":[{"health","at_ms","cause"}]}. `check` may be null.
	 * The first `brief_bytes` bytes and a '}' are the same without the history.
	 */
	const char *json;
	size_t json_bytes;
	size_t brief_bytes;
	size_t registration_bytes; /* likewise, the members before "owner" */
	uint64_t hash;		   /* of service and id */

	/*
	 * TTL: the daemons that receive its renewals, live or not. This alone changes: read it
	 * under the registry's lock, in the version that the registry has now.
	 */
	qr_nodes holders;

	atomic_uint references;
};

/** Take a reference, under the lock or while holding another. Any thread. @return `instance`. */
const struct ctl_instance *ctl_instance_keep(const struct ctl_instance *instance);
/** Give it back. Any thread, no lock. NULL is fine. */
void ctl_instance_drop(const struct ctl_instance *instance);
bool ctl_instance_has_tag(const struct ctl_instance *instance, const char *tag);
/** The daemon of `live` that checks it, by rendezvous hash; 0: `live` is empty. */
qr_node ctl_instance_assigned(const struct ctl_instance *instance, qr_nodes live);

/* ---- what a client sends ---- */

struct ctl_registry_refusal {
	const char *problem; /* a code, static; here "bad-name" or "bad-argument" */
	char detail[768];    /* cause and next step */
};

/** Whether a service can have this name: no '/', no blank at an end, not ".", ".." or NULL. */
bool ctl_service_check_name(const char *name, struct ctl_registry_refusal *ret_refusal);
/** Likewise, the id of an instance. */
bool ctl_instance_check_id(const char *id, struct ctl_registry_refusal *ret_refusal);

/**
 * Check a registration from the API, SOAP or a file, and fill in the defaults.
 *
 * @param given    {"service","id","address"*,"port"*,"scheme","weight","zone","tags","metadata",
 *                 "check","remove_after_ms"}. A member that is null is absent. A duration is a
 *                 number of milliseconds or a text such as "10s", and its name may lack "_ms"
 *                 if it is such a text. The members that the API adds to an instance are ignored.
 * @param service  from the path; NULL: `given` names it. If both do, they must agree.
 * @param id       likewise; if neither names it, it is "ADDRESS:PORT".
 * @return a new reference to the normal form, an item of `instances` in service.register, to which
 *         the daemon may add "source". NULL: refused.
 */
json_t *ctl_registration_check(const json_t *given, const char *service, const char *id,
			       struct ctl_registry_refusal *ret_refusal);
/** Whether registering this normal form would change nothing. */
bool ctl_registration_is_same(const json_t *normal, const struct ctl_instance *instance);

#endif
