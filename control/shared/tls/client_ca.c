/*
 * Owns the process's authorities for clients, and a memo of recent verdicts, which spares most
 * requests the check of signatures.
 */
#include "control/shared/tls/client_ca.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/distinguished.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/memo.h"

#include <pthread.h>
#include <stdlib.h>

#define CHAIN_MAX 8u
#define CHAIN_MAX_BYTES (16u << 10)
#define REMEMBER_NS ((qr_ns)1000000000)

enum { UTF8_STRING = 12, PRINTABLE_STRING = 19, T61_STRING = 20, IA5_STRING = 22 }; /* ASN.1 */

static struct ctl_memo *memo;
static _Atomic unsigned edition;
static _Atomic bool is_refused;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of `current` */
static struct ctl_authorities *current;

static void install(struct ctl_authorities *authorities)
{
	struct ctl_authorities *old;

	if (edition == 0)
		memo = ctl_memo_create();
	(void)pthread_mutex_lock(&lock);
	old = current;
	current = authorities;
	edition++;
	(void)pthread_mutex_unlock(&lock);
	ctl_authorities_destroy(old);
}

void ctl_client_ca_replace(struct ctl_authorities *authorities)
{
	install(authorities);
	is_refused = false;
}

/* No lock: only this thread replaces `current`, and the others change nothing that is read here. */
void ctl_client_ca_refuse(const char *path)
{
	struct ctl_authorities *stricter = ctl_authorities_salvage(current, path);

	if (stricter != NULL)
		install(stricter);
	is_refused = true;
}

bool ctl_client_ca_is_refused(void)
{
	return is_refused;
}

char *ctl_client_ca_describe(void)
{
	char *text;

	(void)pthread_mutex_lock(&lock);
	text = ctl_heap_print("%u %s, %zu revoked", current->trusted_count,
			      current->trusted_count == 1 ? "authority" : "authorities",
			      current->revoked_count);
	(void)pthread_mutex_unlock(&lock);
	return text;
}

unsigned ctl_client_ca_edition(void)
{
	return edition;
}

/* ---- handshakes ---- */

void ctl_client_ca_announce(gnutls_certificate_credentials_t credentials)
{
	(void)pthread_mutex_lock(&lock);
	if (edition != 0) {
		const gnutls_datum_t text = {(unsigned char *)current->trusted_pem,
					     (unsigned)strlen(current->trusted_pem)};

		(void)gnutls_certificate_set_x509_trust_mem(credentials, &text,
							    GNUTLS_X509_FMT_PEM);
	}
	(void)pthread_mutex_unlock(&lock);
}

void ctl_client_ca_request(gnutls_session_t session)
{
	if (edition != 0)
		gnutls_certificate_server_set_request(session, GNUTLS_CERT_REQUEST);
}

char *ctl_client_ca_chain(gnutls_session_t session)
{
	unsigned count = 0;
	const gnutls_datum_t *sent =
		edition != 0 ? gnutls_certificate_get_peers(session, &count) : NULL;
	char *chain = sent != NULL && count != 0 ? ctl_heap_print("%s", "") : NULL;
	gnutls_datum_t text;

	for (unsigned i = 0; chain != NULL && i < count && i < CHAIN_MAX; i++) {
		if (strlen(chain) + sent[i].size > CHAIN_MAX_BYTES ||
		    gnutls_pem_base64_encode2("CERTIFICATE", &sent[i], &text) < 0)
			break;
		ctl_heap_add(&chain, "%.*s", (int)text.size, (const char *)text.data);
		gnutls_free(text.data);
	}
	return chain;
}

/* ---- names: GnuTLS has other keywords and escapes than Java, so its own text will not do ---- */

static const char *keyword_of(const char *oid)
{
	static const char *const keywords[][2] = {{"2.5.4.3", "CN"},
						  {"2.5.4.6", "C"},
						  {"2.5.4.7", "L"},
						  {"2.5.4.8", "ST"},
						  {"2.5.4.9", "STREET"},
						  {"2.5.4.10", "O"},
						  {"2.5.4.11", "OU"},
						  {"0.9.2342.19200300.100.1.1", "UID"},
						  {"0.9.2342.19200300.100.1.25", "DC"}};

	for (size_t i = 0; i < sizeof(keywords) / sizeof(keywords[0]); i++) {
		if (strcmp(oid, keywords[i][0]) == 0)
			return keywords[i][1];
	}
	return NULL;
}

static void add_escaped(char **text, const gnutls_x509_ava_st *attribute)
{
	const uint8_t *value = attribute->value.data;
	unsigned end = attribute->value.size;
	bool is_leading = true;

	while (end != 0 && value[end - 1] == ' ')
		end--;
	for (unsigned i = 0; i < attribute->value.size; i++) {
		is_leading &= value[i] == ' ';
		if (value[i] < ' ' || (value[i] > '~' && attribute->value_tag != UTF8_STRING)) {
			ctl_heap_add(text, "\\%02x", value[i]);
		} else {
			bool is_special =
				is_leading || i >= end || strchr(",=+<>#;\"\\", value[i]) != NULL;

			ctl_heap_add(text, "%s%c", is_special ? "\\" : "", value[i]);
		}
	}
}

static void add_attribute(char **text, const gnutls_x509_ava_st *attribute)
{
	char *oid =
		ctl_heap_print("%.*s", (int)attribute->oid.size, (const char *)attribute->oid.data);
	const char *keyword = keyword_of(oid);
	unsigned long tag = attribute->value_tag;
	unsigned size_bytes = attribute->value.size;

	ctl_heap_add(text, "%s=", keyword != NULL ? keyword : oid);
	if (keyword != NULL && (tag == UTF8_STRING || tag == PRINTABLE_STRING ||
				tag == T61_STRING || tag == IA5_STRING)) {
		add_escaped(text, attribute);
	} else { /* DER; a value of 256 bytes is too long for a name anyway */
		ctl_heap_add(text, "#%02lx%s%02x", tag, size_bytes > 0x7f ? "81" : "", size_bytes);
		for (unsigned i = 0; i < size_bytes; i++)
			ctl_heap_add(text, "%02x", attribute->value.data[i]);
	}
	free(oid);
}

/* Returns false if an attribute is unreadable. A part that is empty or absent adds nothing. */
static bool add_part(char **text, gnutls_x509_dn_t name, int part)
{
	gnutls_x509_ava_st attribute;
	int error;

	for (int i = 0; (error = gnutls_x509_dn_get_rdn_ava(name, part, i, &attribute)) == 0; i++) {
		ctl_heap_add(text, "%s", i != 0 ? "+" : (*text)[0] != '\0' ? "," : "");
		add_attribute(text, &attribute);
	}
	return error == GNUTLS_E_ASN1_ELEMENT_NOT_FOUND;
}

json_t *ctl_client_ca_name(const gnutls_datum_t *der)
{
	gnutls_x509_dn_t name;
	json_t *result = NULL;
	bool is_whole;
	char *text;

	if (der->size > 4 * CTL_DISTINGUISHED_MAX || gnutls_x509_dn_init(&name) < 0)
		return NULL;
	text = ctl_heap_print("%s", "");
	is_whole = gnutls_x509_dn_import(name, der) >= 0;
	/* GnuTLS does not count the parts, but each takes at least two bytes. */
	for (int part = (int)der->size / 2; is_whole && part >= 0; part--)
		is_whole = add_part(&text, name, part);
	if (is_whole &&
	    ctl_distinguished_is_valid((struct qr_span){(const uint8_t *)text, strlen(text)}))
		result = json_string(text);
	gnutls_x509_dn_deinit(name);
	free(text);
	return result;
}

/* ---- verdicts ---- */

static const char *find_refusal(gnutls_x509_crt_t *chain, unsigned count)
{
	static const struct {
		unsigned status;
		const char *text;
	} refusals[] = {
		{GNUTLS_CERT_SIGNER_NOT_FOUND, "it is not signed by an authority of --client-ca"},
		{GNUTLS_CERT_REVOKED, "it is revoked, or its authority is"},
		{GNUTLS_CERT_EXPIRED, "it has expired, or its authority has"},
		{GNUTLS_CERT_NOT_ACTIVATED, "it is not valid yet"},
		{GNUTLS_CERT_PURPOSE_MISMATCH,
		 "it is not for clients: it needs the usage clientAuth"},
		{GNUTLS_CERT_INSECURE_ALGORITHM, "it has a weak key or signature"},
		{~0u, "it has an invalid chain"},
	};
	unsigned status;

	(void)pthread_mutex_lock(&lock);
	status = ctl_authorities_verify(current, chain, count);
	(void)pthread_mutex_unlock(&lock);
	for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
		if ((status & refusals[i].status) != 0)
			return refusals[i].text;
	}
	return NULL;
}

static json_t *judge(const char *text)
{
	const gnutls_datum_t data = {(unsigned char *)text, (unsigned)strlen(text)};
	const char *refusal = "it is unreadable, or its name is empty or has over 400 bytes";
	gnutls_x509_crt_t chain[CHAIN_MAX];
	unsigned room = CHAIN_MAX;
	int count = gnutls_x509_crt_list_import(chain, &room, &data, GNUTLS_X509_FMT_PEM, 0);
	json_int_t expires_ms = 0;
	gnutls_datum_t subject = {0};
	json_t *name = NULL;

	if (count > 0 && gnutls_x509_crt_get_raw_dn(chain[0], &subject) >= 0)
		name = ctl_client_ca_name(&subject);
	gnutls_free(subject.data);
	if (name != NULL) {
		refusal = find_refusal(chain, (unsigned)count);
		expires_ms = (json_int_t)gnutls_x509_crt_get_expiration_time(chain[0]) * 1000;
	}
	while (count > 0)
		gnutls_x509_crt_deinit(chain[--count]);
	return json_pack("{s:s, s:o*, s:I, s:s*}", "chain", text, "name", name, "expires_ms",
			 expires_ms, "refusal", refusal);
}

json_t *ctl_client_ca_judge(const char *chain)
{
	char *key = ctl_heap_print("%u %s", ctl_client_ca_edition(), chain);
	json_t *verdict = ctl_memo_find(memo, key, ctl_clock_now());

	if (verdict == NULL) {
		verdict = judge(chain);
		if (json_object_get(verdict, "refusal") == NULL)
			ctl_memo_keep(memo, key, verdict, ctl_clock_now() + REMEMBER_NS);
	}
	free(key);
	return verdict;
}
