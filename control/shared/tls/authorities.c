/*
 * Parses the file of --client-ca, and verifies chains against it. A set owns all its members.
 *
 * GnuTLS verifies signatures and dates, but gets no revocation list: it keeps only one list for
 * each name, and applies none to a certificate that it trusts. Here all lists count together, and
 * a revoked authority is not trusted.
 */
#include "control/shared/tls/authorities.h"

#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"
#include "dataplane/host/text.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BEGIN "-----BEGIN "
#define DASHES "-----"
#define BASE64 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
#define BASE64_LINE_MIN 60
#define NUMBER_MAX_BYTES 128 /* of a serial number or a key's id; RFC 5280 allows 20 */
#define LIST_NUMBER "2.5.29.20"
#define DELTA_INDICATOR "2.5.29.27"
#define DISTRIBUTION_POINT "2.5.29.28"
#define ONLY_THE_SIGNATURE (GNUTLS_VERIFY_ALLOW_BROKEN | GNUTLS_VERIFY_DISABLE_CA_SIGN)

/** A PEM block: a certificate or a list. */
struct block {
	unsigned line;
	gnutls_x509_crt_t certificate;
	gnutls_x509_crl_t list;
	gnutls_datum_t pem; /* in the parser's text */
	bool is_revoked;
};

struct parser {
	struct block *blocks;
	size_t count;
	const char *at; /* the text from here on is unread */
	unsigned line;
	char *problem;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `block` is declared here */
#define FOR_BLOCKS(block, parser, member)                                                          \
	for (struct block *block = (parser)->blocks; block < (parser)->blocks + (parser)->count;   \
	     block++)                                                                              \
		if (block->member != NULL)
/* NOLINTEND(bugprone-macro-parentheses) */

static bool refuse(struct parser *parser, unsigned line, const char *problem)
{
	parser->problem = ctl_heap_print("line %u %s", line, problem);
	return false;
}

/* ---- PEM ---- */

static bool starts_with(const char *text, const char *start)
{
	return strncmp(text, start, strlen(start)) == 0;
}

static void advance(struct parser *parser, size_t size_bytes)
{
	while (size_bytes-- != 0)
		parser->line += *parser->at++ == '\n';
}

/* Comments may stand between blocks. What remains of a damaged block must not pass as one. */
static bool skip_comments(struct parser *parser)
{
	for (; *parser->at != '\0' && !starts_with(parser->at, BEGIN); advance(parser, 1)) {
		const char *at = parser->at;

		if (starts_with(at, "-----BEGIN") || starts_with(at, "-----END") ||
		    (starts_with(at, "MI") && strspn(at, BASE64) >= BASE64_LINE_MIN)) {
			return refuse(
				parser, parser->line,
				"belongs to a block without a valid BEGIN line: copy it again");
		}
	}
	return true;
}

static bool import(struct parser *parser, struct block *block, const char *label)
{
	int error;

	if (starts_with(label, "X509 CRL" DASHES)) {
		error = gnutls_x509_crl_init(&block->list);
		if (error >= 0) {
			error = gnutls_x509_crl_import(block->list, &block->pem,
						       GNUTLS_X509_FMT_PEM);
		}
	} else if (starts_with(label, "CERTIFICATE" DASHES) ||
		   starts_with(label, "X509 CERTIFICATE" DASHES)) {
		error = gnutls_x509_crt_init(&block->certificate);
		if (error >= 0) {
			error = gnutls_x509_crt_import(block->certificate, &block->pem,
						       GNUTLS_X509_FMT_PEM);
		}
	} else {
		return refuse(parser, block->line,
			      "begins neither a CERTIFICATE nor an X509 CRL: remove the block, or "
			      "convert it");
	}
	return error >= 0 || refuse(parser, block->line, "begins a damaged block: copy it again");
}

static bool read_block(struct parser *parser)
{
	const char *label = parser->at + strlen(BEGIN);
	const char *body = strstr(label, DASHES);
	const char *end = body != NULL ? strchr(body + strlen(DASHES), '-') : NULL;
	const char *last = end != NULL && starts_with(end, "-----END ")
				   ? strstr(end + strlen(DASHES), DASHES)
				   : NULL;
	const char *next = strstr(label, BEGIN); /* Its dashes must not close this block. */
	struct block *block;

	if (last == NULL || end + strcspn(end, "\n") < last ||
	    (next != NULL && next < last + strlen(DASHES))) {
		return refuse(parser, parser->line,
			      "begins a block that is cut off or damaged: copy it again");
	}
	parser->blocks = ctl_heap_resize(parser->blocks, parser->count + 1, sizeof(*block));
	block = &parser->blocks[parser->count++];
	*block = (struct block){.line = parser->line,
				.pem = {(unsigned char *)parser->at,
					(unsigned)(last + strlen(DASHES) - parser->at)}};
	advance(parser, block->pem.size);
	return import(parser, block, label);
}

static bool read_blocks(struct parser *parser)
{
	while (skip_comments(parser) && *parser->at != '\0' && read_block(parser))
		continue;
	if (parser->problem != NULL)
		return false;
	FOR_BLOCKS (block, parser, certificate)
		return true;
	parser->problem = ctl_heap_print("it has no certificate in PEM: add that of the authority");
	return false;
}

/* ---- names and numbers ---- */

/** A name as a key, which is the same for any case and string type (RFC 5280 7.1). */
struct name {
	char text[1024];
};

/* Takes the text that GnuTLS has made. Names that it cannot print all get the same key. */
static struct name name_of(gnutls_datum_t *text)
{
	struct name name = {""};

	for (size_t i = 0; i < text->size && i < sizeof(name.text) - 1; i++)
		name.text[i] = (char)tolower(text->data[i]);
	gnutls_free(text->data);
	return name;
}

static struct name issuer_of_list(gnutls_x509_crl_t list)
{
	gnutls_datum_t text = {0};

	(void)gnutls_x509_crl_get_issuer_dn3(list, &text, 0);
	return name_of(&text);
}

static struct name name_in(gnutls_x509_crt_t certificate,
			   int (*get)(gnutls_x509_crt_t, gnutls_datum_t *, unsigned))
{
	gnutls_datum_t text = {0};

	(void)get(certificate, &text, 0);
	return name_of(&text);
}

struct number {
	uint8_t bytes[NUMBER_MAX_BYTES];
	size_t size_bytes;
};
#define NUMBER_ROOM ((struct number){.size_bytes = NUMBER_MAX_BYTES})

struct serial {
	char text[2 * NUMBER_MAX_BYTES + 1];
};

static struct serial serial_of(const struct number *number)
{
	struct serial serial = {""};
	char *end = serial.text;

	for (size_t i = 0; i < number->size_bytes; i++) {
		if (end != serial.text || number->bytes[i] != 0)
			end += snprintf(end, sizeof("00"), "%02x", number->bytes[i]);
	}
	return serial;
}

static bool is_listed(const struct ctl_authorities *authorities, gnutls_x509_crt_t certificate)
{
	const json_t *serials = json_object_get(
		authorities->revoked, name_in(certificate, gnutls_x509_crt_get_issuer_dn3).text);
	struct number number = NUMBER_ROOM;

	return serials != NULL &&
	       (gnutls_x509_crt_get_serial(certificate, number.bytes, &number.size_bytes) < 0 ||
		json_object_get(serials, serial_of(&number).text) != NULL);
}

/* ---- lists ---- */

/** What a list's extensions say. The numbers are in DER, and empty if they are absent. */
struct extensions {
	struct number number;
	struct number base; /* of a delta list: the oldest full list that it completes */
	bool is_indirect;
	bool has_unknown; /* and critical */
};

static struct extensions extensions_of(gnutls_x509_crl_t list)
{
	/* With the issuer's key id, other names and addresses, and the address of delta lists. */
	static const char known[] = " " LIST_NUMBER " " DELTA_INDICATOR " " DISTRIBUTION_POINT
				    " 2.5.29.35 2.5.29.18 1.3.6.1.5.5.7.1.1 2.5.29.46 ";
	static const uint8_t indirect[] = {0x84, 1, 0xff}; /* indirectCRL [4] TRUE */
	struct extensions found = {0};

	for (unsigned i = 0;; i++) {
		char oid[NUMBER_MAX_BYTES] = "";
		char word[sizeof(oid) + 2];
		gnutls_datum_t value = {0};
		unsigned is_critical = 0;
		struct number *number;
		int error = gnutls_x509_crl_get_extension_info(list, i, oid, &(size_t){sizeof(oid)},
							       &is_critical);

		if (error < 0 || gnutls_x509_crl_get_extension_data2(list, i, &value) < 0) {
			found.has_unknown |= error != GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
			return found;
		}
		(void)snprintf(word, sizeof(word), " %s ", oid);
		found.has_unknown |= is_critical && strstr(known, word) == NULL;
		found.is_indirect |= strcmp(oid, DISTRIBUTION_POINT) == 0 && value.size != 0 &&
				     memmem(value.data, value.size, indirect, sizeof(indirect));
		number = strcmp(oid, DELTA_INDICATOR) == 0 ? &found.base : &found.number;
		if (value.size != 0 && (number == &found.base || strcmp(oid, LIST_NUMBER) == 0)) {
			number->size_bytes = qr_earlier(value.size, sizeof(number->bytes));
			memcpy(number->bytes, value.data, number->size_bytes);
		}
		gnutls_free(value.data);
	}
}

/* In DER the length precedes the digits, so a larger number also compares as larger bytes. */
static bool has_full_list(const struct parser *parser, gnutls_x509_crl_t delta,
			  const struct number *base)
{
	const struct name issuer = issuer_of_list(delta);

	FOR_BLOCKS (block, parser, list) {
		const struct extensions other = extensions_of(block->list);

		if (other.base.size_bytes == 0 &&
		    memcmp(other.number.bytes, base->bytes, sizeof(base->bytes)) >= 0 &&
		    strcmp(issuer_of_list(block->list).text, issuer.text) == 0)
			return true;
	}
	return false;
}

static bool names_another_key(gnutls_x509_crl_t list, gnutls_x509_crt_t signer)
{
	struct number wanted = NUMBER_ROOM;
	struct number own = NUMBER_ROOM;

	return gnutls_x509_crl_get_authority_key_id(list, wanted.bytes, &wanted.size_bytes, NULL) >=
		       0 &&
	       gnutls_x509_crt_get_subject_key_id(signer, own.bytes, &own.size_bytes, NULL) >= 0 &&
	       memcmp(wanted.bytes, own.bytes, sizeof(own.bytes)) != 0;
}

/* The signer may be an intermediate that only clients show. Its list then counts unchecked. */
static bool has_wrong_signature(const struct parser *parser, gnutls_x509_crl_t list)
{
	bool has_signer = false;

	FOR_BLOCKS (block, parser, certificate) {
		unsigned status = 0;

		if (!gnutls_x509_crl_check_issuer(list, block->certificate) ||
		    names_another_key(list, block->certificate))
			continue;
		if (gnutls_x509_crl_verify(list, &block->certificate, 1, ONLY_THE_SIGNATURE,
					   &status) >= 0 &&
		    (status & GNUTLS_CERT_SIGNATURE_FAILURE) == 0)
			return false;
		has_signer = true;
	}
	return has_signer;
}

static bool add_serials(struct ctl_authorities *authorities, gnutls_x509_crl_t list)
{
	const struct name issuer = issuer_of_list(list);
	json_t *serials = json_object_get(authorities->revoked, issuer.text);
	gnutls_x509_crl_iter_t position = NULL;
	struct number number = NUMBER_ROOM;
	int error = 0;

	if (serials == NULL) {
		serials = json_object();
		error = json_object_set_new_nocheck(authorities->revoked, issuer.text, serials);
		QR_ASSERT(error == 0);
	}
	authorities->revoked_count -= json_object_size(serials);
	while (error == 0 &&
	       (error = gnutls_x509_crl_iter_crt_serial(list, &position, number.bytes,
							&number.size_bytes, NULL)) == 0) {
		error = json_object_set_new(serials, serial_of(&number).text, json_true());
		number.size_bytes = sizeof(number.bytes);
	}
	authorities->revoked_count += json_object_size(serials);
	gnutls_x509_crl_iter_deinit(position);
	return error == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
}

/* Returns why the list cannot be honoured, or NULL. */
static const char *add_list(const struct parser *parser, gnutls_x509_crl_t list,
			    struct ctl_authorities *authorities)
{
	const struct extensions extensions = extensions_of(list);

	if (has_wrong_signature(parser, list)) {
		return "begins a list that is damaged, or signed by a key that the file lacks: "
		       "fetch it again, or remove it";
	}
	if (extensions.is_indirect)
		return "begins an indirect list: use the list of each authority instead";
	if (extensions.has_unknown)
		return "begins a list with an unknown critical extension: issue one without it";
	if (extensions.base.size_bytes != 0 && !has_full_list(parser, list, &extensions.base))
		return "begins a delta list without its full list: add the current full list";
	return add_serials(authorities, list)
		       ? NULL
		       : "begins a list with an unreadable entry: fetch it again";
}

/* ---- authorities ---- */

static bool has_signed(gnutls_x509_crt_t signer, gnutls_x509_crt_t certificate)
{
	unsigned status = 0;

	return gnutls_x509_crt_check_issuer(certificate, signer) &&
	       gnutls_x509_crt_verify(certificate, &signer, 1, ONLY_THE_SIGNATURE, &status) >= 0 &&
	       (status & GNUTLS_CERT_SIGNATURE_FAILURE) == 0;
}

static bool has_signer(const struct parser *parser, gnutls_x509_crt_t certificate, bool is_revoked)
{
	FOR_BLOCKS (block, parser, certificate) {
		if (block->is_revoked == is_revoked && has_signed(block->certificate, certificate))
			return true;
	}
	return false;
}

/* An authority is revoked if a list names it, or if all its signers in the file are revoked. */
static void mark_revoked(struct parser *parser, const struct ctl_authorities *authorities)
{
	for (bool has_changed = true; has_changed;) {
		has_changed = false;
		FOR_BLOCKS (block, parser, certificate) {
			if (!block->is_revoked &&
			    (is_listed(authorities, block->certificate) ||
			     (has_signer(parser, block->certificate, true) &&
			      !has_signer(parser, block->certificate, false))))
				block->is_revoked = has_changed = true;
		}
	}
}

static bool add_lists(struct parser *parser, struct ctl_authorities *authorities)
{
	FOR_BLOCKS (block, parser, list) {
		const char *problem = add_list(parser, block->list, authorities);

		if (problem != NULL)
			return refuse(parser, block->line, problem);
	}
	return true;
}

static bool add_authorities(struct parser *parser, struct ctl_authorities *authorities)
{
	mark_revoked(parser, authorities);
	FOR_BLOCKS (block, parser, certificate) {
		if (block->is_revoked) {
			(void)json_object_set_new_nocheck(
				authorities->revoked_names,
				name_in(block->certificate, gnutls_x509_crt_get_dn3).text,
				json_true());
			continue;
		}
		if (gnutls_x509_trust_list_add_trust_mem(authorities->trusted, &block->pem, NULL,
							 GNUTLS_X509_FMT_PEM, 0, 0) != 1)
			return refuse(parser, block->line, "begins a damaged block: copy it again");
		ctl_heap_add(&authorities->trusted_pem, "%.*s\n", (int)block->pem.size,
			     (const char *)block->pem.data);
		authorities->trusted_count++;
	}
	return true;
}

static void free_blocks(struct parser *parser)
{
	for (size_t i = 0; i < parser->count; i++) {
		gnutls_x509_crt_deinit(parser->blocks[i].certificate);
		gnutls_x509_crl_deinit(parser->blocks[i].list);
	}
	free(parser->blocks);
}

static struct ctl_authorities *create(json_t *revoked, json_t *revoked_names)
{
	struct ctl_authorities *authorities = ctl_heap_take(1, sizeof(*authorities));
	int error = gnutls_x509_trust_list_init(&authorities->trusted, 0);

	QR_ASSERT(error >= 0);
	QR_ASSERT(revoked != NULL && revoked_names != NULL);
	authorities->trusted_pem = ctl_heap_print("%s", "");
	authorities->revoked = revoked;
	authorities->revoked_names = revoked_names;
	return authorities;
}

struct ctl_authorities *ctl_authorities_parse(struct qr_span text, char **ret_problem)
{
	struct ctl_authorities *authorities = create(json_object(), json_object());
	char *copy = ctl_heap_take(text.size_bytes + 1, 1);
	const char *problem = dp_text_decode(text, copy);
	struct parser parser = {
		.at = copy, .line = 1, .blocks = ctl_heap_take(1, sizeof(struct block))};

	if (problem != NULL) {
		parser.problem =
			ctl_heap_print("it %s; convert other forms, such as DER, to PEM", problem);
	}
	if (parser.problem != NULL || !read_blocks(&parser) || !add_lists(&parser, authorities) ||
	    !add_authorities(&parser, authorities)) {
		QR_ASSERT(parser.problem != NULL);
		ctl_authorities_destroy(authorities);
		authorities = NULL;
		*ret_problem = parser.problem;
	}
	free_blocks(&parser);
	free(copy);
	return authorities;
}

struct ctl_authorities *ctl_authorities_load(const char *path)
{
	struct ctl_authorities *authorities;
	gnutls_datum_t text;
	char *problem;

	if (gnutls_load_file(path, &text) < 0) {
		ctl_complain("cannot read %s: %s; --client-ca takes a PEM file", path,
			     strerrordesc_np(errno));
		return NULL;
	}
	authorities = ctl_authorities_parse((struct qr_span){text.data, text.size}, &problem);
	gnutls_free(text.data);
	if (authorities == NULL) {
		ctl_complain("cannot use %s: %s", path, problem);
		free(problem);
	}
	return authorities;
}

/* A NUL must follow the text. A delta list counts even without its full list. */
static void add_intact_lists(const struct parser *signers, const gnutls_datum_t *text,
			     struct ctl_authorities *authorities)
{
	static const char begin[] = BEGIN "X509 CRL" DASHES;
	const char *at = (const char *)text->data;
	const char *end = at + text->size;

	for (; (at = memmem(at, (size_t)(end - at), begin, strlen(begin))) != NULL; at++) {
		struct parser parser = {.at = at};

		if (read_block(&parser) && !has_wrong_signature(signers, parser.blocks->list)) {
			const struct extensions extensions = extensions_of(parser.blocks->list);

			if (!extensions.is_indirect && !extensions.has_unknown)
				(void)add_serials(authorities, parser.blocks->list);
		}
		free(parser.problem);
		free_blocks(&parser);
	}
}

struct ctl_authorities *ctl_authorities_salvage(const struct ctl_authorities *old, const char *path)
{
	struct ctl_authorities *authorities =
		create(json_deep_copy(old->revoked), json_deep_copy(old->revoked_names));
	struct parser parser = {.at = old->trusted_pem,
				.blocks = ctl_heap_take(1, sizeof(struct block))};
	gnutls_datum_t text;

	authorities->revoked_count = old->revoked_count;
	if (read_blocks(&parser) && gnutls_load_file(path, &text) >= 0) {
		add_intact_lists(&parser, &text, authorities);
		gnutls_free(text.data);
	}
	if (authorities->revoked_count == old->revoked_count ||
	    !add_authorities(&parser, authorities)) {
		ctl_authorities_destroy(authorities);
		authorities = NULL;
	}
	free(parser.problem);
	free_blocks(&parser);
	return authorities;
}

void ctl_authorities_destroy(struct ctl_authorities *authorities)
{
	if (authorities == NULL)
		return;
	gnutls_x509_trust_list_deinit(authorities->trusted, 1);
	json_decref(authorities->revoked);
	json_decref(authorities->revoked_names);
	free(authorities->trusted_pem);
	free(authorities);
}

unsigned ctl_authorities_verify(const struct ctl_authorities *authorities, gnutls_x509_crt_t *chain,
				unsigned count)
{
	gnutls_typed_vdata_st purpose = {GNUTLS_DT_KEY_PURPOSE_OID,
					 (unsigned char *)GNUTLS_KP_TLS_WWW_CLIENT, 0};
	unsigned status = 0;

	if (gnutls_x509_trust_list_verify_crt2(authorities->trusted, chain, count, &purpose, 1,
					       GNUTLS_PROFILE_TO_VFLAGS(GNUTLS_PROFILE_MEDIUM),
					       &status, NULL) < 0)
		status |= GNUTLS_CERT_INVALID;
	for (unsigned i = 0; i < count; i++) {
		const struct name issuer = name_in(chain[i], gnutls_x509_crt_get_issuer_dn3);

		if (is_listed(authorities, chain[i]) ||
		    ((status & GNUTLS_CERT_SIGNER_NOT_FOUND) != 0 &&
		     json_object_get(authorities->revoked_names, issuer.text) != NULL))
			return GNUTLS_CERT_INVALID | GNUTLS_CERT_REVOKED;
	}
	return status;
}
