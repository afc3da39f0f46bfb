/*
 * Policies and denials as lines; see security.h. The words are released, and whatever is read is
 * validated.
 */
#include "dataplane/lines/security.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"
#include "dataplane/config/keys.h"

#include <inttypes.h>

#define HASH_DIGITS 16

static const char *const denial_words[] = {
#define DENIAL_WORD(name, word) word,
	DP_DENIALS(DENIAL_WORD)
#undef DENIAL_WORD
};

#define DENIAL_KINDS (sizeof(denial_words) / sizeof(denial_words[0]))

/** So many hexadecimal digits, in lower case. */
static bool read_hex(const char *text, unsigned count, uint64_t *ret_value)
{
	static const char digits[] = "0123456789abcdef";

	if (strspn(text, digits) < count)
		return false;
	*ret_value = 0;
	for (unsigned i = 0; i < count; i++)
		*ret_value = *ret_value << 4 | (uint64_t)(strchr(digits, text[i]) - digits);
	return true;
}

/* ---- policies ---- */

struct dp_policy_line dp_lines_print_policy(const struct seal_policy *policy)
{
	struct dp_policy_line line;
	size_t used = (size_t)snprintf(line.text, sizeof(line.text), "%s %" PRIu64,
				       seal_mode_name(policy->mode), policy->floor);

	QR_ASSERT(policy->count <= SEAL_REVOKED_MAX);
	for (uint32_t i = 0; i < policy->count; i++) {
		used += (size_t)snprintf(line.text + used, sizeof(line.text) - used,
					 " %016" PRIx64 ":%" PRIu64, policy->revoked[i].subject,
					 policy->revoked[i].offset);
		QR_ASSERT(used < sizeof(line.text));
	}
	return line;
}

static bool read_revocation(const char *word, struct seal_revocation *revocation)
{
	return read_hex(word, HASH_DIGITS, &revocation->subject) && word[HASH_DIGITS] == ':' &&
	       dp_lines_number(word + HASH_DIGITS + 1, UINT64_MAX, &revocation->offset);
}

const char *dp_lines_read_policy(char *line, struct seal_policy *ret_policy)
{
	struct seal_policy policy = {0};
	const char *word = dp_lines_word(&line);

	if (!seal_mode_read(word, &policy.mode))
		return word;
	word = dp_lines_word(&line);
	if (!dp_lines_number(word, UINT64_MAX, &policy.floor))
		return word;
	while (*(word = dp_lines_word(&line)) != '\0') {
		if (policy.count == SEAL_REVOKED_MAX ||
		    !read_revocation(word, &policy.revoked[policy.count++]))
			return word;
	}
	*ret_policy = policy;
	return NULL;
}

bool dp_lines_is_same_policy(const struct seal_policy *a, const struct seal_policy *b)
{
	return a->mode == b->mode && a->floor == b->floor && a->count == b->count &&
	       memcmp(a->revoked, b->revoked, a->count * sizeof(a->revoked[0])) == 0;
}

/* ---- denials ---- */

const char *dp_lines_denial_word(enum dp_denial_kind kind)
{
	QR_ASSERT((size_t)kind < DENIAL_KINDS);
	return denial_words[kind];
}

struct dp_line dp_lines_print_denial(qr_node node, const struct dp_denial *denial)
{
	char ip[INET6_ADDRSTRLEN];
	struct dp_line line;
	size_t used =
		(size_t)snprintf(line.text, sizeof(line.text), "%u %s %u %" PRIu64 " %s %u%s%s%s",
				 node, dp_lines_denial_word(denial->kind), denial->count,
				 denial->time_ms, qr_ip_print(denial->ip, ip), denial->group,
				 dp_denial_has_object(denial->kind) ? " " : "", denial->object,
				 denial->subject[0] != '\0' ? " " : "");

	/* This is not a URL's encoding: daemons read only lower-case digits here. */
	for (size_t i = 0; i < SEAL_SUBJECT_MAX && denial->subject[i] != '\0'; i++) {
		uint8_t byte = (uint8_t)denial->subject[i];
		bool is_plain = byte > ' ' && byte != '%' && byte != 0x7f;

		used += (size_t)snprintf(line.text + used, sizeof(line.text) - used,
					 is_plain ? "%c" : "%%%02x", byte);
		QR_ASSERT(used < sizeof(line.text));
	}
	return line;
}

static bool read_kind(const char *word, enum dp_denial_kind *ret_kind)
{
	for (size_t kind = 0; kind < DENIAL_KINDS; kind++) {
		if (strcmp(word, denial_words[kind]) == 0) {
			*ret_kind = (enum dp_denial_kind)kind;
			return true;
		}
	}
	return false;
}

/** @param subject  zeroed. */
static bool read_subject(const char *word, char subject[SEAL_SUBJECT_MAX + 1])
{
	for (size_t length = 0; *word != '\0'; length++) {
		uint64_t byte = (uint8_t)*word++;

		if (byte == '%') {
			if (!read_hex(word, 2, &byte))
				return false;
			word += 2;
		}
		if (byte == 0 || length == SEAL_SUBJECT_MAX)
			return false;
		subject[length] = (char)byte;
	}
	return true;
}

static bool read_object(const char *word, struct dp_denial *denial)
{
	size_t length = strlen(word);

	if (length == 0 || length >= sizeof(denial->object))
		return false;
	memcpy(denial->object, word, length + 1);
	return true;
}

bool dp_lines_read_denial(char *line, qr_node *ret_node, struct dp_denial *ret_denial)
{
	qr_node node = dp_config_node_number(dp_lines_word(&line));
	struct dp_denial denial = {0};
	uint64_t count;
	uint64_t group;

	if (node == 0 || !read_kind(dp_lines_word(&line), &denial.kind) ||
	    !dp_lines_number(dp_lines_word(&line), UINT32_MAX, &count) ||
	    !dp_lines_number(dp_lines_word(&line), UINT64_MAX, &denial.time_ms) ||
	    !qr_ip_read(dp_lines_word(&line), &denial.ip) ||
	    !dp_lines_number(dp_lines_word(&line), UINT32_MAX, &group) ||
	    (dp_denial_has_object(denial.kind) && !read_object(dp_lines_word(&line), &denial)) ||
	    !read_subject(dp_lines_word(&line), denial.subject))
		return false;
	denial.count = (uint32_t)count;
	denial.group = (qr_group)group;
	*ret_node = node;
	*ret_denial = denial;
	return true;
}
