/*
 * Translates ACLs. Owns nothing. Labels are stored, so their words must never change.
 */
#include "control/gateway/admin/acl.h"

#include "control/shared/base/distinguished.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

#define NAME_MAX_BYTES 512
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* The protocol's own numbers. */
enum { ANY = 1 };
enum type { TOPIC = 2, GROUP, CLUSTER, TRANSACTIONAL_ID };
enum pattern { MATCH = 2, LITERAL, PREFIXED };
enum operation {
	ALL = 2,
	READ,
	WRITE,
	CREATE,
	DELETE,
	DESCRIBE = 8,
	DESCRIBE_CONFIGS = 10,
	IDEMPOTENT_WRITE = 12
};

/* clang-format off */
static const char *const types[] = {"Unknown", "Any", "Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User"};
static const char *const patterns[] = {"unknown", "any", "match", "literal", "prefixed"};
static const char *const operations[] = {"Unknown", "Any", "All", "Read", "Write", "Create", "Delete", "Alter", "Describe",
	"ClusterAction", "DescribeConfigs", "AlterConfigs", "IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit"};

/* An ACL without verbs allows something that needs no right of its own here. */
static const struct row {
	int8_t type;
	int8_t operation;
	const char *verbs[3];
} rows[] = {
	{TOPIC, ALL, {"append", "read", "admin"}}, {TOPIC, READ, {"read"}}, {TOPIC, WRITE, {"append"}},
	{TOPIC, CREATE, {"create"}}, {TOPIC, DELETE, {"delete"}}, {TOPIC, DESCRIBE, {"describe"}}, {TOPIC, DESCRIBE_CONFIGS, {NULL}},
	{GROUP, ALL, {"consume", "delete"}}, {GROUP, DELETE, {"delete"}}, {GROUP, READ, {"consume"}}, {GROUP, DESCRIBE, {"describe"}},
	{CLUSTER, CREATE, {"create"}}, {CLUSTER, IDEMPOTENT_WRITE, {NULL}}, {CLUSTER, DESCRIBE_CONFIGS, {NULL}},
	{TRANSACTIONAL_ID, ALL, {"transact"}}, {TRANSACTIONAL_ID, WRITE, {"transact"}}, {TRANSACTIONAL_ID, DESCRIBE, {NULL}},
};
/* clang-format on */

#define WORD(words, number) (words)[(uint8_t)(number) < COUNT(words) ? (uint8_t)(number) : 0]
#define TEXT(span)                                                                                 \
	(int)qr_earlier((span).size_bytes, NAME_MAX_BYTES),                                        \
		(span).data != NULL ? (const char *)(span).data : ""

static bool begins_with(struct qr_span text, struct qr_span prefix)
{
	return text.size_bytes >= prefix.size_bytes &&
	       kafka_is_same((struct qr_span){text.data, prefix.size_bytes}, prefix);
}

static bool is_star(struct qr_span text)
{
	return kafka_is_same(text, kafka_text("*"));
}

static bool is_text(struct qr_span text, uint8_t lowest)
{
	for (size_t i = 0; i < text.size_bytes; i++) {
		if (text.data[i] < lowest || text.data[i] == 0x7f)
			return false;
	}
	return text.size_bytes != 0 && text.size_bytes <= NAME_MAX_BYTES;
}

static bool is_exact_prefix(const struct kafka_acl *acl)
{
	if (seal_prefix_names_aliases(acl->name))
		return false;
	if (acl->type == GROUP) {
		return acl->name.size_bytes <= KAFKA_TOPIC_MAX_BYTES &&
		       memchr(acl->name.data, '*', acl->name.size_bytes) == NULL;
	}
	return kafka_is_topic_name(acl->name) || begins_with(kafka_text(".."), acl->name);
}

static bool is_principal(struct qr_span text)
{
	const size_t skipped = strlen(KAFKA_PRINCIPAL);

	return begins_with(text, kafka_text(KAFKA_PRINCIPAL)) &&
	       (is_text(text, '!') || ctl_distinguished_is_valid((struct qr_span){
					      text.data + skipped, text.size_bytes - skipped}));
}

static const char *find_refusal(const struct kafka_acl *acl, const struct row *row)
{
	if (acl->permission != KAFKA_ALLOW)
		return "roles cannot deny: allow only what is needed";
	if (!is_star(acl->host))
		return "roles apply to all hosts: use the host '*'";
	if (!is_principal(acl->principal))
		return "the principal must be User:NAME, where NAME may be " CTL_DISTINGUISHED_FORM;
	if (row == rows + COUNT(rows))
		return "no verb allows just that operation: use All on a topic or group, or a role";
	if ((acl->pattern != LITERAL && acl->pattern != PREFIXED) || !is_text(acl->name, ' '))
		return "the resource needs a literal name or a prefix, of 1 to 512 bytes";
	if (acl->type == CLUSTER && !kafka_is_same(acl->name, kafka_text("kafka-cluster")))
		return "the cluster's name must be kafka-cluster";
	if (acl->pattern == PREFIXED && row->verbs[0] != NULL && acl->type != TRANSACTIONAL_ID &&
	    !is_exact_prefix(acl))
		return "no pattern covers exactly the names with that prefix: use literal names";
	return NULL;
}

char *kafka_acl_label(const struct kafka_acl *acl)
{
	const char *quote = is_text(acl->principal, '!') ? "" : "\"";

	return ctl_heap_print("%s%.*s%s %s %s %s %.*s", quote, TEXT(acl->principal), quote,
			      WORD(types, acl->type), WORD(operations, acl->operation),
			      WORD(patterns, acl->pattern), TEXT(acl->name));
}

static json_t *pattern_of(const struct kafka_acl *acl)
{
	char room[QR_NAME_MAX + 1];
	struct qr_span alias = kafka_alias_of(acl->name, room);

	if (acl->type == CLUSTER || acl->type == TRANSACTIONAL_ID || is_star(acl->name))
		return json_string("*");
	if (acl->pattern == PREFIXED)
		return json_sprintf("%.*s*", TEXT(acl->name));
	return json_sprintf("%.*s", TEXT(alias));
}

json_t *kafka_acl_grant(const struct kafka_acl *acl, const char **ret_refusal)
{
	const struct row *row = rows;
	json_t *grant;
	char *label;

	while (row < rows + COUNT(rows) &&
	       (row->type != acl->type || row->operation != acl->operation))
		row++;
	*ret_refusal = find_refusal(acl, row);
	if (*ret_refusal != NULL)
		return NULL;
	label = kafka_acl_label(acl);
	grant = row->verbs[0] == NULL
			? json_pack("{s:s}", "label", label)
			: json_pack("{s:s, s:s, s:o, s:[s, s*, s*]}", "label", label, "resource",
				    acl->type == GROUP ? "consumer-groups" : "logs", "pattern",
				    pattern_of(acl), "verbs", row->verbs[0], row->verbs[1],
				    row->verbs[2]);
	free(label);
	if (grant == NULL)
		*ret_refusal = "its names must be UTF-8";
	return grant;
}

static struct qr_span take_word(const char **rest)
{
	struct qr_span word = {(const uint8_t *)*rest, strcspn(*rest, " ")};

	*rest += word.size_bytes + (word.data[word.size_bytes] == ' ');
	return word;
}

/* A certificate's name has a backslash before each of its own quotes. */
static struct qr_span take_principal(const char **rest)
{
	const char *start = *rest + 1;
	const char *end = start;

	if (**rest != '"')
		return take_word(rest);
	while (*end != '\0' && *end != '"')
		end += end[0] == '\\' && end[1] != '\0' ? 2 : 1;
	*rest = end;
	(void)take_word(rest);
	return (struct qr_span){(const uint8_t *)start, (size_t)(end - start)};
}

static int8_t take_number(const char **rest, const char *const *words, size_t count)
{
	struct qr_span word = take_word(rest);

	while (--count != 0 && !kafka_is_same(word, kafka_text(words[count])))
		continue;
	return (int8_t)count;
}

bool kafka_acl_read(const char *label, struct kafka_acl *ret_acl)
{
	struct kafka_acl acl = {.principal = take_principal(&label),
				.host = kafka_text("*"),
				.permission = KAFKA_ALLOW};

	acl.type = take_number(&label, types, COUNT(types));
	acl.operation = take_number(&label, operations, COUNT(operations));
	acl.pattern = take_number(&label, patterns, COUNT(patterns));
	acl.name = kafka_text(label);
	*ret_acl = acl;
	return acl.type > ANY && acl.operation > ANY && acl.pattern > MATCH;
}

static bool matches_text(struct qr_span filter, struct qr_span text)
{
	return filter.data == NULL || kafka_is_same(filter, text);
}

static bool matches_number(int8_t filter, int8_t number)
{
	return filter == ANY || filter == number;
}

bool kafka_acl_matches(const struct kafka_acl *filter, const struct kafka_acl *acl)
{
	bool has_name = matches_text(filter->name, acl->name);
	bool covers_name = acl->pattern == PREFIXED ? begins_with(filter->name, acl->name)
						    : is_star(acl->name);

	return (filter->pattern == MATCH
			? has_name || covers_name
			: has_name && matches_number(filter->pattern, acl->pattern)) &&
	       matches_number(filter->type, acl->type) &&
	       matches_number(filter->operation, acl->operation) &&
	       matches_number(filter->permission, acl->permission) &&
	       matches_text(filter->principal, acl->principal) &&
	       matches_text(filter->host, acl->host);
}
