/*
 * Derives authorities, and signs with them. Owns no state.
 *
 * Clients store an authority's certificate, so the derivation, the subject and the key's identifier
 * must never change: docs/formats/sealed.md. Signatures follow RFC 6979, so that all machines
 * produce the same certificate.
 */
#include "control/shared/tls/authority.h"

#include "control/shared/base/heap.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"
#include "dataplane/host/text.h"
#include "dataplane/keys/keys.h"

#include <fcntl.h>
#include <gnutls/abstract.h>
#include <gnutls/x509.h>
#include <nettle/bignum.h>
#include <nettle/ecc-curve.h>
#include <nettle/ecc.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define ENDORSEMENT "# endorsement "
#define DAY_S ((time_t)86400)
#define LIFE_S (30 * DAY_S)
#define SKEW_S DAY_S			       /* a client's clock may be so far behind */
#define AUTHORITY_START_S ((time_t)1577836800) /* 2020 */
#define NEVER_S ((time_t)-1)
#define SERIAL_BYTES 16
#define COORDINATE_BYTES 32

/** A key with its certificate. */
struct party {
	gnutls_x509_privkey_t key;
	gnutls_x509_crt_t certificate;
};

static void party_fini(struct party *party)
{
	gnutls_x509_privkey_deinit(party->key);
	gnutls_x509_crt_deinit(party->certificate);
}

/* ---- certificates ---- */

/** Returns NULL unless the bytes are a certificate. */
static gnutls_x509_crt_t parse(const gnutls_datum_t *der)
{
	gnutls_x509_crt_t certificate;

	if (gnutls_x509_crt_init(&certificate) < 0)
		return NULL;
	if (gnutls_x509_crt_import(certificate, der, GNUTLS_X509_FMT_DER) >= 0)
		return certificate;
	gnutls_x509_crt_deinit(certificate);
	return NULL;
}

/** Begin the certificate of a party that has its key. */
static bool describe(struct party *party, const char *name, time_t start_s, time_t end_s)
{
	uint8_t id[64];
	size_t id_bytes = sizeof(id);
	gnutls_x509_crt_t made;

	if (gnutls_x509_crt_init(&party->certificate) < 0)
		return false;
	made = party->certificate;
	if (gnutls_x509_crt_set_version(made, 3) < 0 ||
	    gnutls_x509_crt_set_key(made, party->key) < 0 ||
	    gnutls_x509_crt_get_key_id(made, GNUTLS_KEYID_USE_SHA256, id, &id_bytes) < 0 ||
	    gnutls_x509_crt_set_subject_key_id(made, id, SERIAL_BYTES) < 0)
		return false;
	id[0] = (id[0] & 0x3f) | 0x40; /* a serial number is positive, and has no leading zero */
	return gnutls_x509_crt_set_serial(made, id, SERIAL_BYTES) >= 0 &&
	       gnutls_x509_crt_set_dn(made, name, NULL) >= 0 &&
	       gnutls_x509_crt_set_activation_time(made, start_s) >= 0 &&
	       gnutls_x509_crt_set_expiration_time(made, end_s) >= 0 &&
	       gnutls_x509_crt_set_key_purpose_oid(made, GNUTLS_KP_TLS_WWW_SERVER, 0) >= 0;
}

/* GnuTLS compares names only in certificates that it has parsed. */
static bool reparse(struct party *party)
{
	gnutls_datum_t der;

	if (gnutls_x509_crt_export2(party->certificate, GNUTLS_X509_FMT_DER, &der) < 0)
		return false;
	gnutls_x509_crt_deinit(party->certificate);
	party->certificate = parse(&der);
	gnutls_free(der.data);
	return party->certificate != NULL;
}

static bool sign(struct party *subject, const struct party *issuer)
{
	gnutls_x509_crt_t certificate = subject->certificate;
	gnutls_privkey_t key = NULL;
	uint8_t id[SERIAL_BYTES];
	size_t id_bytes = sizeof(id);
	bool is_signed =
		gnutls_x509_crt_get_subject_key_id(issuer->certificate, id, &id_bytes, NULL) >= 0 &&
		gnutls_x509_crt_set_authority_key_id(certificate, id, id_bytes) >= 0 &&
		gnutls_privkey_init(&key) >= 0 &&
		gnutls_privkey_import_x509(key, issuer->key, 0) >= 0 &&
		gnutls_x509_crt_privkey_sign(certificate, issuer->certificate, key,
					     GNUTLS_DIG_SHA256,
					     GNUTLS_PRIVKEY_FLAG_REPRODUCIBLE) >= 0;

	gnutls_privkey_deinit(key);
	return is_signed && reparse(subject);
}

/* GnuTLS imports a private key only with its public point, so its own library computes that. */
static bool import_key(gnutls_x509_privkey_t key, struct seal_secret *secret)
{
	const struct ecc_curve *curve = nettle_get_secp_256r1();
	uint8_t bytes[2][COORDINATE_BYTES];
	struct ecc_scalar scalar;
	struct ecc_point point;
	bool is_in_range;
	mpz_t x;
	mpz_t y;

	secret->bytes[0] &= 0x7f; /* below the order of the curve */
	ecc_scalar_init(&scalar, curve);
	ecc_point_init(&point, curve);
	nettle_mpz_init_set_str_256_u(x, sizeof(secret->bytes), secret->bytes);
	mpz_init(y);
	is_in_range = ecc_scalar_set(&scalar, x);
	if (is_in_range) {
		ecc_point_mul_g(&point, &scalar);
		ecc_point_get(&point, x, y);
	}
	nettle_mpz_get_str_256(COORDINATE_BYTES, bytes[0], x);
	nettle_mpz_get_str_256(COORDINATE_BYTES, bytes[1], y);
	mpz_clear(x);
	mpz_clear(y);
	ecc_point_clear(&point);
	ecc_scalar_clear(&scalar);
	return is_in_range && gnutls_x509_privkey_import_ecc_raw(
				      key, GNUTLS_ECC_CURVE_SECP256R1,
				      &(gnutls_datum_t){bytes[0], COORDINATE_BYTES},
				      &(gnutls_datum_t){bytes[1], COORDINATE_BYTES},
				      &(gnutls_datum_t){secret->bytes, sizeof(secret->bytes)}) >= 0;
}

/** @param issuer  NULL: the authority signs itself. party_fini is due in any case. */
static bool derive(const struct seal_key *key, const struct party *issuer, struct party *authority)
{
	struct seal_secret secret =
		seal_derive(&key->secret, "authority", (struct qr_span){(const uint8_t *)"", 0});
	char name[64];
	bool is_done;

	(void)snprintf(name, sizeof(name), "CN=Quorate authority %08x", key->id);
	is_done = gnutls_x509_privkey_init(&authority->key) >= 0 &&
		  import_key(authority->key, &secret) &&
		  describe(authority, name, AUTHORITY_START_S, NEVER_S) &&
		  gnutls_x509_crt_set_basic_constraints(authority->certificate, 1, -1) >= 0 &&
		  gnutls_x509_crt_set_key_usage(authority->certificate, GNUTLS_KEY_KEY_CERT_SIGN) >=
			  0 &&
		  sign(authority, issuer != NULL ? issuer : authority);
	seal_wipe(&secret, sizeof(secret));
	return is_done;
}

/** Append a certificate in PEM. */
static bool add_pem(char **text, gnutls_x509_crt_t certificate)
{
	gnutls_datum_t pem;

	if (gnutls_x509_crt_export2(certificate, GNUTLS_X509_FMT_PEM, &pem) < 0)
		return false;
	ctl_heap_add(text, "%.*s", (int)pem.size, (const char *)pem.data);
	gnutls_free(pem.data);
	return true;
}

/* ---- endorsements ---- */

/** Returns NULL unless the line is an intact endorsement. */
static gnutls_x509_crt_t parse_line(const char *line)
{
	gnutls_x509_crt_t certificate;
	gnutls_datum_t der = {0};

	if (strncmp(line, ENDORSEMENT, strlen(ENDORSEMENT)) != 0)
		return NULL;
	line += strlen(ENDORSEMENT);
	if (gnutls_base64_decode2(
		    &(gnutls_datum_t){(unsigned char *)line, (unsigned)strcspn(line, "\n")}, &der) <
	    0)
		return NULL;
	certificate = parse(&der);
	gnutls_free(der.data);
	return certificate;
}

/** The endorsement of the authority that has issued `issued`; or NULL. */
static gnutls_x509_crt_t find_endorsement(const char *text, gnutls_x509_crt_t issued)
{
	for (; *text != '\0'; text = strchrnul(text, '\n'), text += *text == '\n') {
		gnutls_x509_crt_t found = parse_line(text);

		if (found != NULL && gnutls_x509_crt_check_issuer(issued, found))
			return found;
		gnutls_x509_crt_deinit(found);
	}
	return NULL;
}

/** Fill `ret_chain` with the endorsements, the latest first. Returns how many there are. */
static unsigned collect(const struct seal_key *key, const char *text,
			gnutls_x509_crt_t ret_chain[CTL_ENDORSEMENTS_MAX])
{
	struct party authority = {0};
	gnutls_x509_crt_t next = NULL;
	unsigned count = 0;

	if (derive(key, NULL, &authority))
		next = find_endorsement(text, authority.certificate);
	party_fini(&authority);
	while (next != NULL) {
		ret_chain[count++] = next;
		next = count < CTL_ENDORSEMENTS_MAX ? find_endorsement(text, next) : NULL;
	}
	return count;
}

static void add_line(char **lines, gnutls_x509_crt_t endorsement)
{
	gnutls_datum_t der = {0};
	gnutls_datum_t encoded = {0};

	if (gnutls_x509_crt_export2(endorsement, GNUTLS_X509_FMT_DER, &der) >= 0 &&
	    gnutls_base64_encode2(&der, &encoded) >= 0) {
		ctl_heap_add(lines, ENDORSEMENT "%.*s\n", (int)encoded.size,
			     (const char *)encoded.data);
	}
	gnutls_free(encoded.data);
	gnutls_free(der.data);
}

char *ctl_authority_endorse(const struct seal_key *older, const struct seal_key *newer)
{
	char *line = ctl_heap_print("%s", "");
	struct party endorser = {0};
	struct party endorsed = {0};

	QR_ASSERT(older != newer);
	if (derive(older, NULL, &endorser) && derive(newer, &endorser, &endorsed))
		add_line(&line, endorsed.certificate);
	party_fini(&endorsed);
	party_fini(&endorser);
	return line;
}

char *ctl_authority_endorsements(const struct seal_key *key, const char *text)
{
	gnutls_x509_crt_t chain[CTL_ENDORSEMENTS_MAX];
	unsigned count = collect(key, text, chain);
	char *lines = ctl_heap_print("%s", "");

	for (unsigned i = 0; i < count; i++) {
		add_line(&lines, chain[i]);
		gnutls_x509_crt_deinit(chain[i]);
	}
	return lines;
}

char *ctl_authority_load_endorsements(const struct seal_key *key, const char *key_file)
{
	struct dp_text_file file;
	char *lines;

	if (dp_text_read(open(key_file, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK),
			 DP_KEYS_FILE_MAX, &file) != QR_OK)
		return ctl_heap_print("%s", "");
	lines = ctl_authority_endorsements(key, file.text);
	dp_text_fini(&file);
	return lines;
}

/* ---- a server's certificate ---- */

static bool is_bracketed_ip(const char *name)
{
	size_t length = name[0] == '[' ? strspn(name + 1, "0123456789abcdefABCDEF:") : 0;

	return length != 0 && strcmp(name + 1 + length, "]") == 0;
}

static bool add_name(gnutls_x509_crt_t certificate, const char *name)
{
	static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789-._*";
	size_t length = strlen(name);
	struct qr_ip ip;

	if (qr_ip_read(name, &ip)) {
		unsigned size_bytes = qr_ip_is_v4(ip) ? 4 : sizeof(ip.bytes);

		return qr_ip_is_none(ip) || gnutls_x509_crt_set_subject_alt_name(
						    certificate, GNUTLS_SAN_IPADDRESS,
						    ip.bytes + sizeof(ip.bytes) - size_bytes,
						    size_bytes, GNUTLS_FSAN_APPEND) >= 0;
	}
	/* Some clients refuse the whole certificate for one malformed name. */
	if (!is_bracketed_ip(name) &&
	    (length == 0 || strspn(name, letters) != length || name[0] == '.'))
		return true;
	return gnutls_x509_crt_set_subject_alt_name(certificate, GNUTLS_SAN_DNSNAME, name,
						    (unsigned)length - (name[length - 1] == '.'),
						    GNUTLS_FSAN_APPEND) >= 0;
}

static bool certify(struct party *server, const char *names, const struct party *authority)
{
	const time_t now_s = time(NULL);
	char *copy = ctl_heap_print("%s", names);
	bool is_done =
		gnutls_x509_privkey_init(&server->key) >= 0 &&
		gnutls_x509_privkey_generate(server->key, GNUTLS_PK_ECDSA,
					     GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1),
					     0) >= 0 &&
		describe(server, "CN=Quorate server", now_s - SKEW_S, now_s + LIFE_S) &&
		gnutls_x509_crt_set_basic_constraints(server->certificate, 0, -1) >= 0 &&
		gnutls_x509_crt_set_key_usage(server->certificate, GNUTLS_KEY_DIGITAL_SIGNATURE) >=
			0;

	for (char *rest = copy; is_done && rest != NULL;)
		is_done = add_name(server->certificate, strsep(&rest, ","));
	free(copy);
	return is_done && sign(server, authority);
}

static bool serve(const struct party *server, const struct seal_key *key, const char *key_file,
		  gnutls_certificate_credentials_t credentials)
{
	gnutls_x509_crt_t chain[1 + CTL_ENDORSEMENTS_MAX] = {server->certificate};
	char *lines = ctl_authority_load_endorsements(key, key_file);
	unsigned count = 1 + collect(key, lines, chain + 1);
	int error = gnutls_certificate_set_x509_key(credentials, chain, (int)count, server->key);

	while (--count != 0)
		gnutls_x509_crt_deinit(chain[count]);
	free(lines);
	return error >= 0;
}

char *ctl_authority_issue(const char *key_file, const char *names,
			  gnutls_certificate_credentials_t credentials)
{
	struct dp_keys_problem unused;
	struct party authority = {0};
	struct party server = {0};
	struct seal_keyring ring;
	char *pem = NULL;

	if (dp_keys_load(key_file, &ring, &unused) == QR_OK &&
	    derive(&ring.keys[0], NULL, &authority) && certify(&server, names, &authority) &&
	    serve(&server, &ring.keys[0], key_file, credentials))
		(void)add_pem(&pem, authority.certificate);
	seal_wipe(&ring, sizeof(ring));
	party_fini(&server);
	party_fini(&authority);
	return pem;
}

char *ctl_authority_load(const char *key_file)
{
	struct dp_keys_problem unused;
	struct party authority = {0};
	struct seal_keyring ring;
	char *pem = NULL;

	if (dp_keys_load(key_file, &ring, &unused) == QR_OK &&
	    derive(&ring.keys[0], NULL, &authority))
		(void)add_pem(&pem, authority.certificate);
	seal_wipe(&ring, sizeof(ring));
	party_fini(&authority);
	return pem;
}
