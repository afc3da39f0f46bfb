/* The rules of rules.h. Owns their members, and accepts any control record. */
#include "dataplane/client/state_machine/rules.h"

#include "consensus/base/assert.h"

static const struct dp_vote no_vote = {DP_NO_STEP, 0};

struct qr_span
dp_control_encode(const struct dp_control *control,
		  uint8_t ret_bytes[WIRE_CONTROL_FIELDS_BYTES + WIRE_CONTROL_REST_BYTES])
{
	struct qr_writer writer =
		qr_writer_over(ret_bytes, WIRE_CONTROL_FIELDS_BYTES + WIRE_CONTROL_REST_BYTES);

	qr_write_u8(&writer, (uint8_t)control->op);
	qr_write_u8(&writer, control->flags);
	qr_write_u32(&writer, control->attempt);
	qr_write_u64(&writer, control->passed);
	qr_write_u64(&writer, control->first);
	qr_write_u64(&writer, control->second);
	if (control->rest.size_bytes != 0)
		qr_write_bytes(&writer, control->rest.data, control->rest.size_bytes);
	QR_ASSERT(!writer.failed);
	return (struct qr_span){ret_bytes, qr_writer_size(&writer)};
}

enum qr_error dp_control_decode(struct qr_span value, struct dp_control *ret_control)
{
	struct qr_reader reader = qr_reader_over(value.data, value.size_bytes);

	if (!wire_machine_op_is_known(value))
		return QR_UNSUPPORTED;
	ret_control->op = (enum wire_machine_op)qr_read_u8(&reader);
	ret_control->flags = qr_read_u8(&reader);
	ret_control->attempt = qr_read_u32(&reader);
	ret_control->passed = qr_read_u64(&reader);
	ret_control->first = qr_read_u64(&reader);
	ret_control->second = qr_read_u64(&reader);
	ret_control->rest = (struct qr_span){reader.at, qr_reader_left(&reader)};
	return QR_OK;
}

void dp_rules_init(struct dp_rules *rules, struct qr_arena *arena)
{
	rules->members = qr_arena_take(arena, DP_RULES_MEMBERS * sizeof(*rules->members), 64);
	dp_rules_clear(rules);
}

void dp_rules_clear(struct dp_rules *rules)
{
	*rules = (struct dp_rules){.failed = DP_NO_STEP,
				   .waived = DP_NO_STEP,
				   .switched = DP_NO_STEP,
				   .dispute = no_vote,
				   .members = rules->members};
}

/* ---- members ---- */

#define DP_EACH_MEMBER(member, rules)                                                              \
	for (struct dp_rules_member * (member) = (rules)->members;                                 \
	     (member) < (rules)->members + (rules)->count; (member)++)

struct dp_rules_member *dp_rules_find(const struct dp_rules *rules, uint64_t id)
{
	DP_EACH_MEMBER (member, rules) {
		if (member->id == id)
			return member;
	}
	return NULL;
}

static bool is_absent(const struct dp_rules_member *member, struct qr_span roll)
{
	struct qr_reader reader = qr_reader_over(roll.data, roll.size_bytes);
	uint64_t first = qr_read_u64(&reader);
	uint64_t last = qr_read_u64(&reader);

	if (reader.failed || member->until != DP_LIVE || member->id < first || member->id > last)
		return false;
	while (qr_reader_left(&reader) >= sizeof(uint64_t)) {
		if (qr_read_u64(&reader) == member->id)
			return false;
	}
	return true;
}

bool dp_rules_has_absent(const struct dp_rules *rules, struct qr_span roll)
{
	DP_EACH_MEMBER (member, rules) {
		if (is_absent(member, roll))
			return true;
	}
	return false;
}

/** Drop the departed members that can no longer prevent a skip, or all departed ones. */
static void prune(struct dp_rules *rules, bool drops_all)
{
	uint32_t kept = 0;

	DP_EACH_MEMBER (member, rules) {
		if (member->until == DP_LIVE || (member->until > rules->passed && !drops_all)) {
			rules->members[kept++] = *member;
		} else {
			rules->doubt_until = qr_later(rules->doubt_until, member->until);
		}
	}
	rules->count = kept;
}

static void call_roll(struct dp_rules *rules, qr_offset offset, uint64_t author,
		      struct qr_span roll)
{
	DP_EACH_MEMBER (member, rules) {
		if (member->id != author && is_absent(member, roll))
			member->until = dp_timer_step(offset);
	}
}

static int lower_case(char letter)
{
	return letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter;
}

bool dp_rules_is_other_program(const struct dp_rules *rules, const char *program)
{
	const char *rest; /* of the longer name */
	size_t at = 0;

	while (program[at] != '\0' && lower_case(program[at]) == lower_case(rules->program[at]))
		at++;
	if (program[at] != '\0' && rules->program[at] != '\0')
		return true;
	rest = program[at] != '\0' ? program + at : rules->program + at;
	return at != 0 && rest[0] != '\0' && rest[0] != '.';
}

static void join(struct dp_rules *rules, qr_offset offset, uint64_t id,
		 const struct dp_control *control)
{
	struct qr_reader rest = qr_reader_over(control->rest.data, control->rest.size_bytes);
	struct dp_rules_member *member = dp_rules_find(rules, id);
	char program[DP_PROGRAM_BYTES] = "";

	for (size_t c = 0; c < sizeof(program) && (c == 0 || program[c - 1] != '\0'); c++)
		program[c] = (char)qr_read_u8(&rest);
	program[sizeof(program) - 1] = '\0';
	if (dp_rules_is_other_program(rules, program))
		return;
	if (rules->program[0] == '\0')
		memcpy(rules->program, program, sizeof(program));
	call_roll(rules, offset, id, (struct qr_span){rest.at, qr_reader_left(&rest)});
	if (member == NULL) {
		prune(rules, rules->count == DP_RULES_MEMBERS);
		if (rules->count == DP_RULES_MEMBERS)
			return;
		member = &rules->members[rules->count++];
		*member = (struct dp_rules_member){.id = id, .failed = DP_NO_STEP, .vote = no_vote};
	}
	if (control->attempt < member->attempt)
		return; /* An earlier session has stored the record late. */
	member->until = DP_LIVE;
	member->attempt = control->attempt;
	member->version_min = (uint32_t)control->first;
	member->version_max = (uint32_t)control->second;
	member->votes = (control->flags & DP_CONTROL_VOTES) != 0;
	if (rules->awaits_first)
		rules->version = rules->first_version = member->version_max;
	rules->awaits_first = false;
}

/* ---- decisions ---- */

static bool may_skip(const struct dp_rules *rules)
{
	uint64_t step = rules->failed;
	bool is_waived = rules->waived == step;

	if (step != rules->passed)
		return false;
	/* Without its timer, a machine would never handle its deadlines. */
	if (!is_waived && (step == dp_timer_step(step / 2) || rules->doubt_until > step))
		return false;
	DP_EACH_MEMBER (member, rules) {
		if (member->failed != step && member->until > step &&
		    (member->until == DP_LIVE || !is_waived))
			return false;
	}
	return true;
}

static bool is_won(const struct dp_rules *rules)
{
	uint32_t voters = 0;
	uint32_t votes = 0;

	DP_EACH_MEMBER (member, rules) {
		bool agrees = member->vote.step == rules->dispute.step &&
			      member->vote.digest == rules->dispute.digest;

		voters += member->until == DP_LIVE && (member->votes || agrees);
		votes += member->until == DP_LIVE && agrees;
	}
	return rules->dispute.step != DP_NO_STEP && votes >= 2 && 2 * votes > voters;
}

/** A switch waits until some instance has passed the previous one, which may still fail. */
static bool may_switch(const struct dp_rules *rules, uint64_t version)
{
	bool has_member = false;

	DP_EACH_MEMBER (member, rules) {
		if (member->until != DP_LIVE)
			continue;
		if (version < member->version_min || version > member->version_max)
			return false;
		has_member = true;
	}
	return has_member && version > rules->version && !dp_rules_is_open(rules, rules->switched);
}

static void decide(struct dp_rules *rules, struct dp_ruling *ruling)
{
	if (may_skip(rules)) {
		ruling->skipped = rules->passed++;
		if (ruling->skipped == rules->switched)
			rules->version = rules->previous_version;
	}
	if (is_won(rules)) {
		ruling->won = rules->dispute;
		memmove(rules->outvoted + 1, rules->outvoted,
			sizeof(rules->outvoted) - sizeof(rules->outvoted[0]));
		rules->outvoted[0] = rules->accused;
		rules->dispute = no_vote;
		DP_EACH_MEMBER (member, rules)
			member->vote = no_vote;
	}
}

bool dp_rules_is_outvoted(const struct dp_rules *rules, uint64_t id)
{
	for (size_t o = 0; o < DP_RULES_OUTVOTED && rules->outvoted[o] != 0; o++) {
		if (rules->outvoted[o] == id)
			return true;
	}
	return false;
}

/* ---- records ---- */

static void take_report(struct dp_rules *rules, struct dp_rules_member *member,
			const struct dp_control *control)
{
	size_t size_bytes = qr_earlier(control->rest.size_bytes, DP_CAUSE_BYTES - 1);

	if (control->passed != rules->passed)
		return;
	if (rules->failed != control->passed) {
		memset(rules->cause, 0, sizeof(rules->cause));
		memcpy(rules->cause, control->rest.data, size_bytes);
	}
	rules->failed = member->failed = control->passed;
}

static void take_from_member(struct dp_rules *rules, struct dp_rules_member *member,
			     const struct dp_control *control)
{
	struct qr_reader rest = qr_reader_over(control->rest.data, control->rest.size_bytes);
	uint64_t accused = qr_read_u64(&rest);

	if (control->op == WIRE_MACHINE_LEAVE && control->attempt >= member->attempt) {
		member->until = qr_earlier(member->until, control->first);
	} else if (control->op == WIRE_MACHINE_FAIL) {
		take_report(rules, member, control);
	} else if (control->op == WIRE_MACHINE_VOTE && !dp_rules_is_outvoted(rules, accused)) {
		rules->dispute = member->vote =
			(struct dp_vote){dp_record_step(control->first), control->second};
		rules->accused = accused;
	}
}

struct dp_ruling dp_rules_apply(struct dp_rules *rules, qr_offset offset, uint64_t author,
				const struct dp_control *control)
{
	struct dp_ruling ruling = {.skipped = DP_NO_STEP, .won = no_vote};
	struct dp_rules_member *member = dp_rules_find(rules, author);

	if (!rules->has_begun) {
		rules->has_begun = true;
		rules->awaits_first = (control->flags & DP_CONTROL_IS_NEW) != 0;
		rules->begun_at = rules->awaits_first ? 0 : offset;
		rules->doubt_until = dp_timer_step(rules->begun_at);
	}
	if (control->passed <= dp_timer_step(offset)) /* No author can be further. */
		rules->passed = qr_later(rules->passed, control->passed);
	if (control->op == WIRE_MACHINE_JOIN) {
		join(rules, offset, author, control);
	} else if (control->op == WIRE_MACHINE_ROLL) {
		call_roll(rules, offset, author, control->rest);
	} else if (control->op == WIRE_MACHINE_SKIP && control->first < dp_timer_step(offset)) {
		rules->waived = control->first;
	} else if (control->op == WIRE_MACHINE_SWITCH && may_switch(rules, control->first)) {
		rules->previous_version = rules->version;
		rules->version = (uint32_t)control->first;
		rules->switched = dp_record_step(offset);
		ruling.is_switched = true;
	} else if (control->op == WIRE_MACHINE_KEEP) {
		rules->keep_ns = control->first;
	} else if (member != NULL) {
		take_from_member(rules, member, control);
	}
	decide(rules, &ruling);
	prune(rules, false);
	return ruling;
}

/* ---- snapshots ---- */

/* clang-format off */
#define FIELDS(X, rules) \
	X(64, (rules)->passed) X(64, (rules)->doubt_until) X(64, (rules)->failed) \
	X(64, (rules)->waived) X(32, (rules)->version) X(32, (rules)->previous_version) \
	X(64, (rules)->switched) X(64, (rules)->keep_ns) X(64, (rules)->dispute.step) \
	X(64, (rules)->dispute.digest) X(64, (rules)->accused) X(32, (rules)->count)
#define MEMBER_FIELDS(X, member) \
	X(64, (member)->id) X(64, (member)->until) X(64, (member)->failed) \
	X(64, (member)->vote.step) X(64, (member)->vote.digest) X(32, (member)->attempt) \
	X(32, (member)->version_min) X(32, (member)->version_max) X(8, (member)->votes)
/* clang-format on */
#define WRITE(bits, field) qr_write_u##bits(writer, field);
#define READ(bits, field) field = qr_read_u##bits(reader);

void dp_rules_write(const struct dp_rules *rules, struct qr_writer *writer)
{
	QR_ASSERT(rules->has_begun && !rules->awaits_first);
	FIELDS(WRITE, rules)
	for (size_t o = 0; o < DP_RULES_OUTVOTED; o++)
		qr_write_u64(writer, rules->outvoted[o]);
	qr_write_bytes(writer, rules->cause, DP_CAUSE_BYTES - 1);
	qr_write_bytes(writer, rules->program, DP_PROGRAM_BYTES - 1);
	DP_EACH_MEMBER (member, rules) {
		MEMBER_FIELDS(WRITE, member)
	}
}

enum qr_error dp_rules_read(struct dp_rules *rules, struct qr_reader *reader)
{
	dp_rules_clear(rules);
	rules->has_begun = true;
	FIELDS(READ, rules)
	for (size_t o = 0; o < DP_RULES_OUTVOTED; o++)
		rules->outvoted[o] = qr_read_u64(reader);
	for (size_t c = 0; c < DP_CAUSE_BYTES - 1; c++)
		rules->cause[c] = (char)qr_read_u8(reader);
	for (size_t c = 0; c < DP_PROGRAM_BYTES - 1; c++)
		rules->program[c] = (char)qr_read_u8(reader);
	if (rules->count > DP_RULES_MEMBERS) {
		rules->count = 0;
		return QR_UNSUPPORTED;
	}
	DP_EACH_MEMBER (member, rules) {
		MEMBER_FIELDS(READ, member)
	}
	return reader->failed ? QR_AGAIN : QR_OK;
}
