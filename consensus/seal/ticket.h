/*
 * A ticket tells a node who a client is and what it may do, without a lookup and without a daemon.
 * Whoever holds the cluster's key can make one, and only they can read it. The client gets it with
 * its session key, as a pass; the ticket alone travels in the open and is worth nothing.
 * Byte table: docs/formats/sealed.md.
 *
 * Pure: the caller brings the random bytes and the time.
 */
#ifndef QR_SEAL_TICKET_H
#define QR_SEAL_TICKET_H

#include "consensus/base/limiter.h"
#include "consensus/seal/keyring.h"

#define SEAL_TICKET_MAX 256
#define SEAL_SUBJECT_MAX 48
#define SEAL_GRANTS_MAX 173    /* bytes, less those of the subject; a pattern takes two more */
#define SEAL_OF_KEY UINT64_MAX /* `issued` of a ticket that stands for the key: never revoked */
#define SEAL_PASS_MAX (4 + SEAL_SECRET_BYTES + SEAL_TICKET_MAX)

/** What may be done with a log. The pattern of SEAL_GROUP names consumer groups instead. */
enum seal_right { SEAL_APPEND = 1, SEAL_READ = 2, SEAL_ADMIN = 4, SEAL_GROUP = 8 };
#define SEAL_ALL_RIGHTS (SEAL_APPEND | SEAL_READ | SEAL_ADMIN | SEAL_GROUP)

struct seal_ticket {
	uint64_t issued;     /* next offset of the control state that granted it; or SEAL_OF_KEY */
	uint64_t expires_ms; /* since 1970 */
	uint64_t rates[QR_TRAFFIC_KINDS]; /* the quota, in bytes a second; 0: no limit */
	bool monitors; /* it may ask nodes for their status, and any log for its members */
	char subject[SEAL_SUBJECT_MAX + 1];
	uint8_t grants_bytes;
	uint8_t grants[SEAL_GRANTS_MAX]; /* rights, length, pattern; and so on */
};

/** What a client holds. A secret. */
struct seal_pass {
	uint32_t life_ms; /* from when it was made: the client needs no clock that agrees */
	struct seal_secret session;
	uint32_t ticket_bytes;
	uint8_t ticket[SEAL_TICKET_MAX];
};

/** Fresh from the kernel for each pass. */
struct seal_luck {
	struct seal_secret session;
	uint8_t nonce[SEAL_NONCE_BYTES];
};

/**
 * Whether a pattern covers a log: it is the name, or its beginning and '*'. The cluster's own logs
 * begin with '_', and '*' alone does not cover them.
 */
bool seal_pattern_covers(struct qr_span pattern, const char *log);

/** A ticket without rights. A longer subject is cut, between characters of UTF-8. */
struct seal_ticket seal_ticket_for(const char *subject, uint64_t issued);
/** With every right, as befits a holder of the key. */
struct seal_ticket seal_ticket_of_key(const char *subject);
/** False: there is no room for it, or the pattern or the rights are empty. */
QR_MUST_USE bool seal_ticket_grant(struct seal_ticket *ticket, const char *pattern,
				   unsigned rights);
/** The union of the rights whose patterns cover the log. */
unsigned seal_ticket_rights(const struct seal_ticket *ticket, const char *log);

/** Seal a ticket, which has been given its expiry, with the key in use. */
struct seal_pass seal_pass_make(const struct seal_keyring *ring, const struct seal_ticket *ticket,
				uint64_t now_ms, const struct seal_luck *luck);
/**
 * Whether it has expired or was revoked is for the caller to judge.
 * Errors: QR_NOT_FOUND  under a key that the ring lacks; QR_DENIED  forged; QR_MALFORMED.
 */
QR_MUST_USE enum qr_error seal_ticket_open(const struct seal_keyring *ring, struct qr_span bytes,
					   struct seal_ticket *ret_ticket,
					   struct seal_secret *ret_session);
/** The id of the key that a ticket names; 0: none. */
uint32_t seal_ticket_key(struct qr_span bytes);

/** A pass as daemons and nodes hand it out. @return its size. */
size_t seal_pass_write(const struct seal_pass *pass, uint8_t ret_bytes[SEAL_PASS_MAX]);
QR_MUST_USE bool seal_pass_read(struct qr_span bytes, struct seal_pass *ret_pass);

#endif
