/*
 * Every group gets an entry that says who counts from here on, whoever did before. Who belonged to
 * it already hosts it, whatever the configuration file says of the others: so these become its
 * voters, and it can elect a leader at once. Where none is left that did, all nodes become voters.
 *
 * The control log gets records, too: which nodes host the logs that were made while the cluster
 * ran. It names the lost ones. Only the voters host such a log: a node has so many places for them.
 *
 * The entries are the same on every node that is restored so, and settled like the rest: nobody
 * votes on them, for who could is lost. So nothing in them may depend on when or where they are
 * written.
 */
#include "control/recovery/restore/decree.h"

#include "consensus/base/assert.h"
#include "consensus/base/configuration.h"
#include "consensus/base/crc.h"
#include "control/recovery/restore/settle.h"
#include "control/recovery/tool.h"
#include "storage/format/history.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define CONTROL_GROUP 0
#define PAYLOAD_MAX (QR_BLOCK_BYTES - STORE_ENTRY_HEADER_BYTES)
#define NODES_TEXT_BYTES 256
/* A replica that has missed the recovery must not win an election with the lost log's terms. */
#define TERM_GAP ((qr_term)1 << 24)

/** An entry that is written here, and the log that it goes to. */
struct appending {
	struct tool_restored *restored;
	uint64_t time_ns;
	struct store_prefix *last;
};

qr_nodes tool_decree_voters(const struct tool_decree *decree, const struct tool_chosen *chosen)
{
	qr_nodes left = decree->nodes & qr_configuration_members(&chosen->configuration);

	return left != 0 ? left : decree->nodes;
}

/** Right behind the last one; but not in a segment that the log has given up. */
static qr_block next_block(const struct appending *appending)
{
	const struct store_backup_group *group = &appending->restored->group;
	qr_block start = group->start.segment * group->geometry.segment_blocks;

	return appending->last->block < start ? start : appending->last->block;
}

/** @param payload  of at most PAYLOAD_MAX. */
static enum qr_error append(const struct appending *appending, enum qr_entry_kind kind,
			    struct qr_span payload, uint32_t record_count)
{
	struct tool_restored *restored = appending->restored;
	struct store_prefix *last = appending->last;
	uint8_t block[QR_BLOCK_BYTES] = {0};
	struct store_entry entry = {
		.kind = kind,
		.cluster = restored->cluster,
		.group = restored->group.group,
		.index = last->index + 1,
		.term = restored->group.term,
		.block = next_block(appending),
		.blocks = 1,
		.payload_bytes = (uint32_t)payload.size_bytes,
		.payload_crc = qr_crc32c(0, payload.data, payload.size_bytes),
		.first_offset = last->offset,
		.record_count = record_count,
		.chain = restored->chain,
		.commit = last->index,
		.time_ns = appending->time_ns,
	};
	enum qr_error error;

	QR_ASSERT(payload.size_bytes <= PAYLOAD_MAX);
	if (restored->format >= STORE_FORMAT_HASHED)
		entry.format = store_format_for_kind(restored->format, kind);
	entry.payload_hash = store_entry_hash(&entry, payload.data);
	memcpy(block + STORE_ENTRY_HEADER_BYTES, payload.data, payload.size_bytes);
	store_entry_encode(block, &entry);
	error = tool_restored_entry(restored, &entry, block);
	last->index = entry.index;
	last->term = entry.term;
	last->block = entry.block + 1;
	last->offset += record_count;
	return error;
}

enum qr_error tool_decree_write_voters(struct tool_restored *restored, qr_nodes voters,
				       uint64_t time_ns, struct store_prefix *last)
{
	const struct appending appending = {restored, time_ns, last};
	const struct qr_configuration configuration = {.voters = voters};
	uint8_t payload[STORE_CONFIGURATION_BYTES];

	store_configuration_encode(payload, &configuration);
	return append(&appending, QR_ENTRY_CONFIGURATION,
		      (struct qr_span){payload, sizeof(payload)}, 0);
}

/* ---- records of the control log ---- */

/**
 * A producer for the records. The table of producers may be full, so another one goes for it, as a
 * leader would have it: its client hears so, and knows that what was not answered may be lost. To
 * go on in its place would not do: a record that it sends again would be taken for one of these.
 */
static enum qr_error append_session(const struct appending *appending, uint64_t gone,
				    uint64_t *ret_session)
{
	uint64_t index = appending->last->index + 1;
	const struct store_session_change expire = {.op = STORE_SESSION_EXPIRE, .session = gone};
	const struct store_session_change open = {
		.op = STORE_SESSION_OPEN,
		/* Leaders give the number 0: one of them may have opened a session in the entry of
		 * this index that is lost, and its client may come back. */
		.session = index << STORE_SESSION_NUMBER_BITS | 1,
		.nonce = {appending->restored->chain, index},
	};
	uint8_t payload[2 * STORE_SESSION_CHANGE_BYTES];
	size_t size_bytes = 0;

	if (gone != 0) {
		store_session_change_encode(payload, &expire);
		size_bytes = STORE_SESSION_CHANGE_BYTES;
	}
	store_session_change_encode(payload + size_bytes, &open);
	size_bytes += STORE_SESSION_CHANGE_BYTES;
	*ret_session = open.session;
	return append(appending, QR_ENTRY_SESSION, (struct qr_span){payload, size_bytes}, 0);
}

static void print_nodes(char text[NODES_TEXT_BYTES], qr_nodes nodes, const char *between)
{
	size_t at = 0;

	text[0] = '\0';
	while (nodes != 0) {
		at += (size_t)snprintf(text + at, NODES_TEXT_BYTES - at, "%s%u",
				       at == 0 ? "" : between, qr_nodes_take(&nodes));
	}
}

/** Append one record as the next chunk of the session. */
__attribute__((format(printf, 3, 4))) static enum qr_error
append_record(const struct appending *appending, struct store_chunk *session, const char *format,
	      ...)
{
	uint8_t payload[PAYLOAD_MAX] = {0};
	uint8_t *body = payload + STORE_CHUNK_HEADER_BYTES;
	struct store_chunk chunk = *session;
	va_list values;
	uint32_t length;

	va_start(values, format);
	length =
		(uint32_t)vsnprintf((char *)body + sizeof(length), PAYLOAD_MAX / 2, format, values);
	va_end(values);
	QR_ASSERT(length < PAYLOAD_MAX / 2);
	for (unsigned i = 0; i < sizeof(length); i++) /* little-endian */
		body[i] = (uint8_t)(length >> 8 * i);
	chunk.body_bytes = (uint32_t)sizeof(length) + length;
	chunk.crc = qr_crc32c(0, body, chunk.body_bytes);
	store_chunk_encode(payload, &chunk);
	session->sequence++;
	return append(appending, QR_ENTRY_DATA,
		      (struct qr_span){payload, store_chunk_bytes(chunk.body_bytes)}, 1);
}

/** docs/formats/control.md, group.host */
static enum qr_error append_hosts(const struct appending *appending, qr_nodes hosts, qr_group group,
				  struct store_chunk *session)
{
	char nodes[NODES_TEXT_BYTES];

	print_nodes(nodes, hosts, ",");
	return append_record(appending, session,
			     "{\"v\":1,\"type\":\"group.host\",\"id\":\"decree-%u-%llu\","
			     "\"by\":\"quorate restore --members\",\"at_ms\":%llu,"
			     "\"args\":{\"group\":%u,\"nodes\":[%s]}}",
			     group, (unsigned long long)appending->last->index + 1,
			     (unsigned long long)(appending->time_ns / QR_MS), group, nodes);
}

static enum qr_error append_records(const struct appending *appending,
				    const struct tool_decree *decree)
{
	const struct tool_choice *choice = decree->choice;
	const struct tool_placed *placed = (const void *)decree->placed.data;
	struct store_chunk chunk = {.count = 1, .time_ns = appending->time_ns};
	uint64_t gone = tool_choice_find(choice, CONTROL_GROUP)->session;
	enum qr_error error = append_session(appending, gone, &chunk.session);

	for (uint32_t i = 0; i < choice->group_count && error == QR_OK; i++) {
		const struct tool_chosen *chosen = &choice->groups[i];

		if (chosen->group < QR_CREATED_FIRST)
			continue;
		error = append_hosts(appending, tool_decree_voters(decree, chosen), chosen->group,
				     &chunk);
	}
	for (size_t p = 0; p < decree->placed.size_bytes / sizeof(*placed) && error == QR_OK; p++) {
		if (placed[p].hosts == 0)
			continue;
		error = append_hosts(appending, placed[p].hosts, placed[p].group, &chunk);
	}
	return error;
}

/** A record of version 8 with one argument. */
static enum qr_error append_control(const struct appending *appending, struct store_chunk *session,
				    const char *type, const char *name, const char *value)
{
	return append_record(appending, session,
			     "{\"v\":8,\"type\":\"%s\",\"id\":\"decree-%llu\","
			     "\"by\":\"quorate recover --control-log\",\"at_ms\":%llu,"
			     "\"args\":{\"%s\":\"%s\"}}",
			     type, (unsigned long long)appending->last->index + 1,
			     (unsigned long long)(appending->time_ns / QR_MS), name, value);
}

/* The daemons act on no state with this origin, but first record their own (announce.c). */
static enum qr_error replace_control_log(const struct appending *appending,
					 const struct tool_decree *decree,
					 const struct tool_chosen *chosen)
{
	struct tool_restored *restored = appending->restored;
	struct store_chunk session = {.count = 1, .time_ns = appending->time_ns};
	qr_index last = appending->last->index;
	uint64_t gone = last != 0 ? chosen->session : 0;
	char origin[sizeof("0123456789abcdef")];
	enum qr_error error = QR_OK;

	QR_ASSERT(restored->group.group == CONTROL_GROUP);
	if (last != 0 && last < chosen->end.index) { /* The dropped tail may have opened `gone`. */
		error = tool_choice_find_session(decree->control->operands[chosen->best],
						 &decree->control->keys, last, &gone,
						 &restored->problem);
	}
	/* The file may name other founders by now, so the replica claims none. */
	restored->group.configuration = (struct qr_configuration){0};
	/* If the nodes disagree about the mode, the log with the stricter one wins. */
	restored->group.term += TERM_GAP + decree->mode;
	(void)snprintf(origin, sizeof(origin), "%016x", STORE_ORIGIN_UNCLAIMED);
	if (error == QR_OK) {
		error = tool_decree_write_voters(restored, decree->nodes, appending->time_ns,
						 appending->last);
	}
	if (error == QR_OK)
		error = append_session(appending, gone, &session.session);
	if (error == QR_OK && decree->mode != SEAL_MODE_OFF) {
		error = append_control(appending, &session, "security.mode", "mode",
				       seal_mode_name(decree->mode));
	}
	if (error == QR_OK)
		error = append_control(appending, &session, "cluster.restore", "origin", origin);
	/*
	 * The old log may come from such a recovery too. Only the slots get this node's own term.
	 */
	restored->group.term = qr_later(restored->group.term, decree->term + TERM_GAP);
	return error;
}

enum qr_error tool_decree_write(const struct tool_decree *decree, struct tool_restored *restored,
				uint64_t time_ns, struct store_prefix *last)
{
	const struct appending appending = {restored, time_ns, last};
	const struct tool_chosen *chosen = tool_choice_find(decree->choice, restored->group.group);
	enum qr_error error;

	if (decree->control != NULL)
		return replace_control_log(&appending, decree, chosen);
	error = tool_decree_write_voters(restored, tool_decree_voters(decree, chosen), time_ns,
					 last);
	if (error == QR_OK && restored->group.group == CONTROL_GROUP)
		error = append_records(&appending, decree);
	return error;
}

enum qr_error tool_decree_write_added(struct tool_restored *restored, uint64_t time_ns,
				      struct store_prefix *last)
{
	const struct appending appending = {restored, time_ns, last};
	const struct tool_added *added = (const void *)restored->added.data;
	enum qr_error error = QR_OK;

	for (size_t a = 0; error == QR_OK && a < restored->added.size_bytes / sizeof(*added); a++) {
		error = append(&appending, added[a].kind,
			       (struct qr_span){added[a].payload, added[a].size_bytes}, 0);
	}
	return error;
}

/* ---- for a person ---- */

void tool_decree_print_empty(qr_group group, const char *name, qr_nodes voters)
{
	char text[NODES_TEXT_BYTES];

	print_nodes(text, voters, " ");
	(void)printf("group %u: %sITS RECORDS ARE LOST, if it had any: it starts empty, with the "
		     "voters %s\n",
		     group, name, text);
}

void tool_decree_print(const struct tool_decree *decree, qr_group group, const char *name,
		       qr_nodes vouchers, bool is_cut)
{
	const struct tool_chosen *chosen = tool_choice_find(decree->choice, group);
	const struct qr_configuration *before = &chosen->configuration;
	qr_nodes missing = (before->voters | before->voters_outgoing) & ~vouchers;
	char text[NODES_TEXT_BYTES];

	if (chosen->end.index == 0) {
		(void)printf("group %u: %sNO ENTRY OF IT IS LEFT: its records were lost with the "
			     "nodes. It starts empty with its original replicas, and gets no "
			     "leader while most of them are gone: %s\n",
			     group, name,
			     group < QR_CREATED_FIRST
				     ? "name others in the configuration before the nodes start"
				     : "then delete it, and create it again");
		return;
	}
	print_nodes(text, tool_decree_voters(decree, chosen), " ");
	(void)printf("group %u: %sWITHOUT A VOTE, ITS VOTERS ARE NOW %s; ", group, name, text);
	print_nodes(text, missing, " ");
	if (qr_configuration_has_quorum(before, vouchers)) {
		(void)printf(
			"enough previous voters for an election are here: nothing acknowledged "
			"is lost%s\n",
			is_cut ? ", except by the cut" : "");
	} else if (vouchers == 0) {
		(void)printf("the newest records may be missing: its replicas were damaged, "
			     "incomplete or older copies, or 'backup' had no --majority-lost\n");
	} else {
		(void)printf("what only %s had is lost, acknowledged or not\n", text);
	}
}
