/*
 * MEMBERS: who belongs to a group, and the request that others shall. Any replica tells what it
 * knows; only the leader changes anything. Byte table: docs/formats/wire.md.
 *
 * A change names the configuration that it is to follow (`known`), so that of two which are made at
 * once only one is taken, and a repeated one is never taken twice. It has happened when the leader
 * says that the configuration it asked for is in force, not joint and committed.
 */
#ifndef QR_WIRE_MEMBERS_H
#define QR_WIRE_MEMBERS_H

#include "consensus/base/configuration.h"
#include "consensus/wire/wire.h"

/* As `known` of a TELL, asks whether the leader is ready. Leaders of 0.5.0 read a log format. */
#define WIRE_CLOSE_FORMAT 3

enum wire_members_op {
	WIRE_MEMBERS_TELL = 0,
	WIRE_MEMBERS_CHANGE = 1,   /* to `voters` and `learners`: Raft §6, thesis §4 */
	WIRE_MEMBERS_TRANSFER = 2, /* leadership to `to`: thesis §3.10 */
	WIRE_MEMBERS_CLOSE = 3,	   /* the log, for good; OK: that is committed */
	WIRE_MEMBERS_TRIM = 4,	   /* the records before offset `known`; OK: that is committed */
	WIRE_MEMBERS_MARK = 5,	   /* the archive of `timeline` has the entries up to `known` */
	WIRE_MEMBERS_ARCHIVE = 6,  /* the leader shall ask the archive of `timeline` for its end */
	/*
	 * A replica that waits after a crash, and whose last entry is `known`, gives up what only
	 * `voters` may have. Without voters, nothing changes. The reply's `index` is the first
	 * offset that may be lost.
	 */
	WIRE_MEMBERS_CONTINUE = 7,
};

struct wire_members {
	uint64_t request;
	enum wire_members_op op;
	qr_node to; /* TRANSFER; 0: the voter that has most */
	/*
	 * CHANGE: the `index` of an earlier answer. TELL: 0; or a log format, to ask the leader
	 * whether the log can take entries of that format. TRIM: an offset.
	 */
	qr_index known;
	union {
		qr_nodes voters;
		uint64_t timeline;
	};
	union {
		qr_nodes learners;
		uint64_t chain; /* MARK: the digest of the entry `known` */
	};
};

/*
 * OK: it was taken, or asked for nothing new. NOT_LEADER (leader), BUSY: a change is under way or
 * the leader is too new, ask again; STALE: `known` is not the latest any more; NOT_FOUND: a node
 * that does not host the group, or is no voter (TRANSFER); CONFIG: no configuration; NO_SPACE;
 * UNSUPPORTED: a leader of 0.5.0 cannot switch the log's format; those of a group that cannot
 * serve. The rest is true whatever the status.
 */
struct wire_members_reply {
	uint64_t request;
	enum qr_error status;
	qr_node leader; /* as this node believes; 0 unknown */
	bool committed; /* the configuration is */
	qr_index index; /* of the entry that brought it; 0: the group's first */
	struct qr_configuration configuration;
	/* The members below are sent for the daemons of release 0.5.0. */
	uint8_t format;	     /* the newest that the answering node supports */
	qr_node obstacle;    /* UNSUPPORTED: the member that prevents the format */
	bool is_unreachable; /* its release is not known; false: it runs an older one */
};

void wire_put_members(struct qr_writer *writer, qr_group group, const struct wire_members *members);
QR_MUST_USE enum qr_error wire_get_members(const struct wire_message *message,
					   struct wire_members *ret_members);
void wire_put_members_reply(struct qr_writer *writer, qr_group group,
			    const struct wire_members_reply *reply);
QR_MUST_USE enum qr_error wire_get_members_reply(const struct wire_message *message,
						 struct wire_members_reply *ret_reply);

#endif
