/* TLS: only with a certificate that fits, only 1.3. The certificate is made here, so that no key
 * lies in the repository and none runs out. */
#include "tests/unit/control/http_client.h"
#include "tests/unit/control/http_rig.h"

#include "control/shared/tls/client_ca.h"
#include "control/shared/tls/files.h"
#include "tests/unit/unit.h"

#include <curl/curl.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static char directory[] = "/tmp/quorate-tls-XXXXXX";
static char certificate[64];
static char key[64];
static char other_key[64];

static void write_file(const char *path, const gnutls_datum_t *text)
{
	FILE *file = fopen(path, "we");

	assert_non_null(file);
	assert_int_equal(fwrite(text->data, 1, text->size, file), text->size);
	assert_int_equal(fclose(file), 0);
}

static gnutls_x509_privkey_t make_key(const char *path)
{
	gnutls_x509_privkey_t made;
	gnutls_datum_t text;

	assert_int_equal(gnutls_x509_privkey_init(&made), 0);
	assert_int_equal(
		gnutls_x509_privkey_generate(made, GNUTLS_PK_ECDSA,
					     GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0),
		0);
	assert_int_equal(gnutls_x509_privkey_export2(made, GNUTLS_X509_FMT_PEM, &text), 0);
	write_file(path, &text);
	gnutls_free(text.data);
	return made;
}

static void make_certificate(gnutls_x509_privkey_t of)
{
	gnutls_x509_crt_t made;
	gnutls_datum_t text;
	const time_t now = time(NULL);

	assert_int_equal(gnutls_x509_crt_init(&made), 0);
	assert_int_equal(gnutls_x509_crt_set_version(made, 3), 0);
	assert_int_equal(gnutls_x509_crt_set_serial(made, "\1", 1), 0);
	assert_int_equal(gnutls_x509_crt_set_activation_time(made, now - 3600), 0);
	assert_int_equal(gnutls_x509_crt_set_expiration_time(made, now + 3600), 0);
	assert_int_equal(gnutls_x509_crt_set_dn(made, "CN=localhost", NULL), 0);
	assert_int_equal(gnutls_x509_crt_set_subject_alt_name(made, GNUTLS_SAN_DNSNAME, "localhost",
							      9, GNUTLS_FSAN_SET),
			 0);
	assert_int_equal(gnutls_x509_crt_set_key(made, of), 0);
	assert_int_equal(gnutls_x509_crt_sign2(made, made, of, GNUTLS_DIG_SHA256, 0), 0);
	assert_int_equal(gnutls_x509_crt_export2(made, GNUTLS_X509_FMT_PEM, &text), 0);
	write_file(certificate, &text);
	gnutls_free(text.data);
	gnutls_x509_crt_deinit(made);
}

static int make_files(void **state)
{
	gnutls_x509_privkey_t made;

	(void)state;
	assert_non_null(mkdtemp(directory));
	(void)snprintf(certificate, sizeof(certificate), "%s/cert.pem", directory);
	(void)snprintf(key, sizeof(key), "%s/key.pem", directory);
	(void)snprintf(other_key, sizeof(other_key), "%s/other.pem", directory);
	gnutls_x509_privkey_deinit(make_key(other_key));
	made = make_key(key);
	make_certificate(made);
	gnutls_x509_privkey_deinit(made);
	assert_int_equal(curl_global_init(CURL_GLOBAL_ALL), 0);
	return 0;
}

static int remove_files(void **state)
{
	(void)state;
	curl_global_cleanup();
	(void)unlink(certificate);
	(void)unlink(key);
	(void)unlink(other_key);
	return rmdir(directory);
}

static size_t take(const char *data, size_t size, size_t count, void *context)
{
	(void)strncat(context, data, size * count);
	return size * count;
}

/* A request as a client makes it that trusts this certificate alone. */
static CURLcode get(uint16_t port, long versions, char body[256])
{
	CURL *curl = curl_easy_init();
	CURLcode result;
	char url[64];

	assert_non_null(curl);
	body[0] = '\0';
	(void)snprintf(url, sizeof(url), "https://localhost:%u/constant", port);
	(void)curl_easy_setopt(curl, CURLOPT_URL, url);
	(void)curl_easy_setopt(curl, CURLOPT_CAINFO, certificate);
	(void)curl_easy_setopt(curl, CURLOPT_SSLVERSION, versions);
	(void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
	(void)curl_easy_setopt(curl, CURLOPT_TIMEOUT, 10L);
	(void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take);
	(void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, body);
	result = curl_easy_perform(curl);
	curl_easy_cleanup(curl);
	return result;
}

static void tls_1_3_is_spoken_and_nothing_older(void **state)
{
	struct http_rig rig;
	char body[256];

	(void)state;
	http_rig_start(&rig, &(struct ctl_http_options){.certificate = certificate, .key = key});
	assert_int_equal(get(rig.options.port, CURL_SSLVERSION_TLSv1_3, body), CURLE_OK);
	assert_string_equal(body, "let a = 1;");
	assert_int_equal(
		get(rig.options.port, CURL_SSLVERSION_TLSv1_2 | CURL_SSLVERSION_MAX_TLSv1_2, body),
		CURLE_SSL_CONNECT_ERROR);
	http_rig_stop(&rig);
}

/* One that does not even begin to speak TLS holds a thread, and has a deadline like everybody. */
static void a_silent_handshake_is_cut_off(void **state)
{
	struct http_rig rig;
	struct http_reply reply;

	(void)state;
	http_rig_start(&rig, &(struct ctl_http_options){
				     .certificate = certificate, .key = key, .timeout_s = 1});
	reply = http_receive(http_rig_connect(&rig));
	assert_int_equal(reply.status, 0);
	http_reply_fini(&reply);
	http_rig_stop(&rig);
}

static void a_key_of_another_certificate_is_refused(void **state)
{
	static const struct ctl_http_table *const none[] = {NULL};
	struct ctl_http_server *server = NULL;
	struct ctl_http_options options = {.ip = qr_ip_of_v4(0x7f000001),
					   .port = http_free_port(),
					   .certificate = certificate,
					   .tables = none};

	(void)state;
	options.key = other_key;
	assert_int_equal(ctl_http_start(&options, &server), QR_IO);
	options.key = "/nowhere/key.pem";
	assert_int_equal(ctl_http_start(&options, &server), QR_NOT_FOUND);
	assert_null(server);
}

/* Do what a server's threads do, until the renewing thread has judged the authorities' file. */
static void serve_until(struct ctl_tls_files *files, const char *chain, bool is_refused)
{
	time_t deadline = time(NULL) + 60;

	ctl_tls_files_reload(files);
	while (ctl_client_ca_is_refused() != is_refused) {
		assert_true(time(NULL) < deadline);
		assert_int_not_equal(ctl_tls_files_dates(files).expiry_s, 0);
		json_decref(ctl_client_ca_judge(chain));
		free(ctl_client_ca_describe());
		(void)usleep(1000);
	}
}

static void files_are_renewed_while_they_are_used(void **state)
{
	struct ctl_tls_files *files;
	struct ctl_certificate *first;
	char authorities[64];
	gnutls_datum_t text;

	(void)state;
	(void)snprintf(authorities, sizeof(authorities), "%s/ca.pem", directory);
	assert_int_equal(gnutls_load_file(certificate, &text), 0);
	write_file(authorities, &text);
	assert_int_equal(
		ctl_tls_files_watch(
			(struct ctl_tls_paths){certificate, key, .client_ca = authorities}, &files),
		QR_OK);
	first = ctl_tls_files_certificate(files);
	for (unsigned round = 0; round < 2; round++) {
		write_file(authorities, &(gnutls_datum_t){text.data, text.size / 2});
		serve_until(files, (const char *)text.data, true);
		write_file(authorities, &text);
		serve_until(files, (const char *)text.data, false);
	}
	assert_int_equal(first->references, 1);
	ctl_certificate_release(first);
	ctl_tls_files_close(files);
	gnutls_free(text.data);
	assert_int_equal(unlink(authorities), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tls_1_3_is_spoken_and_nothing_older),
		cmocka_unit_test(a_silent_handshake_is_cut_off),
		cmocka_unit_test(a_key_of_another_certificate_is_refused),
		cmocka_unit_test(files_are_renewed_while_they_are_used),
	};

	return cmocka_run_group_tests(tests, make_files, remove_files);
}
