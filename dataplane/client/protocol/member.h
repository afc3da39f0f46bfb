/*
 * A member of a consumer group: it sends heartbeats, claims the partitions that it is granted,
 * commits marks, and releases partitions. Pure, and built on the machine's questions (machine.h).
 * It reads no records: its owner reads the partitions that are held, and marks its progress.
 *
 * The owner calls dp_member_turn after the client has received, and whenever `due_ns` has passed.
 * It may read all fields.
 */
#ifndef DP_CLIENT_PROTOCOL_MEMBER_H
#define DP_CLIENT_PROTOCOL_MEMBER_H

#include "dataplane/client/protocol/machine.h"

enum dp_claim_state {
	DP_CLAIM_NONE,
	DP_CLAIM_WANTED,
	DP_CLAIM_HELD,
	DP_CLAIM_REVOKED, /* still held, until the owner calls dp_member_release */
	DP_CLAIM_RELEASING,
};

/** The member's claim to one partition. */
struct dp_partition_claim {
	struct dp_member *member;
	qr_group group;
	qr_nodes replicas;
	qr_node leader;
	enum dp_claim_state state;
	uint64_t tenure;     /* counts the times that the member gained the partition */
	qr_offset committed; /* the cursor's offset, as last heard */
	qr_offset mark;	     /* records before it are processed */
	qr_offset due;	     /* the mark that must be committed now */
	qr_offset start;     /* of the partition, as last heard */
	qr_offset end;
	bool is_new; /* the member created the cursor */

	qr_index seen;	   /* for the next write; 0: the cursor must be read first */
	bool lacks_offset; /* there is no cursor, and the search for its time is not over */
	bool is_asked;
	qr_ns changed_ns; /* when the cursor was last written, or the partition revoked */
};

struct dp_member_config {
	char name[QR_NAME_MAX + 1];
	uint32_t lease_ms;
	qr_ns commit_interval_ns;
	qr_ns timeout_ns; /* of each question */
	/* The append time at which a new cursor begins; 0: the start; or DP_TIME_END. */
	uint64_t since_ns;
	bool uncommitted; /* the end lies after the records of undecided transactions */
	/* That the log was created with; 0: all. A group that exists reads the others in full. */
	uint32_t original_partitions;
};

struct dp_member {
	struct dp_client *client;
	struct dp_member_config config;
	uint64_t id;
	struct dp_partition_claim *claims; /* the owner's memory, for every possible partition */
	uint32_t partitions;
	uint32_t first_added; /* partitions from here on are newer than the member */
	bool has_looked;    /* for the group's cursor in partition 0, before its first heartbeat */
	bool group_existed; /* that cursor was there */

	enum qr_error error; /* that stops the member, until dp_member_restart */
	uint32_t error_partition;
	qr_ns due_ns;
	uint64_t changes; /* counts the changes of claims' states */
	bool has_lost;	  /* the owner's to clear: a claim ended with an uncommitted mark */
	bool lacks_space; /* the latest commit met a full disk, and is being repeated */
	bool is_leaving;
	bool has_left;

	struct wire_assignment assignment;
	uint32_t questions; /* about cursors, under way */
	uint32_t unchecked; /* held partitions that may have changed hands during a pause */
	uint32_t turn;	    /* the partition that may ask first */
	bool has_marks;
	qr_ns commit_at_ns;
	bool is_beating;
	bool says_goodbye; /* the latest heartbeat leaves the group */
	uint64_t nudges;   /* of the client, at the latest heartbeat */
	qr_ns beat_ns;	   /* when the latest heartbeat began */
	qr_ns beat_at_ns;
	qr_ns lease_until_ns;
};

/** @param claims  zeroed, and borrowed for as long as the member exists. */
void dp_member_init(struct dp_member *member, struct dp_client *client,
		    const struct dp_member_config *config, struct dp_partition_claim *claims);
/** Add the log's next partition. */
void dp_member_add(struct dp_member *member, qr_group group, qr_nodes replicas, qr_node leader);
/** Forget the questions under way and the error: after a pause, or before the member is freed. */
void dp_member_restart(struct dp_member *member);
/** Ask what is due. Not from a completion. */
void dp_member_turn(struct dp_member *member, qr_ns now_ns);
/** When dp_member_turn has work, if nothing arrives. */
qr_ns dp_member_deadline(const struct dp_member *member);

/** False while the member must assume that it was replaced. Its owner then processes nothing. */
bool dp_member_is_current(const struct dp_member *member, qr_ns now_ns);
/**
 * When the coordinator's silence means that a successor may be about to begin; DP_NEVER while no
 * heartbeat is unanswered.
 */
qr_ns dp_member_lapse_ns(const struct dp_member *member);
/** True if that time had come at the client's last poll. Later answers may wait in its socket. */
bool dp_member_has_lapsed(const struct dp_member *member);
/** End the lease now. The member keeps its claims and marks, and checks them after a renewal. */
void dp_member_expire(struct dp_member *member);
/** True if the member holds exactly its share. */
bool dp_member_is_settled(const struct dp_member *member);
/** The partition is held or revoked, and its records before `next` are processed. */
void dp_member_mark(struct dp_member *member, uint32_t partition, qr_offset next);
/** Commit all marks now. */
void dp_member_flush(struct dp_member *member);
/** True if the marks of the latest flush are committed, or their partitions lost. */
bool dp_member_is_flushed(const struct dp_member *member);
/** Commit the mark of a partition that is held or revoked, and give the partition up. */
void dp_member_release(struct dp_member *member, uint32_t partition);
/** Release all partitions, and then leave the group. */
void dp_member_leave(struct dp_member *member);

static inline bool dp_claim_is_held(const struct dp_partition_claim *claim)
{
	return claim->state == DP_CLAIM_HELD || claim->state == DP_CLAIM_REVOKED;
}

#endif
