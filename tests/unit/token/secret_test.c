/*
 * Secrets, base64url, and forms.
 */
#include "control/shared/base/curl.h"
#include "control/shared/token/base64url.h"
#include "control/shared/token/secret.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void bytes_of_any_length_come_back(void **state)
{
	uint8_t bytes[256];

	(void)state;
	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)(255 - i);
	for (size_t size = 0; size <= sizeof(bytes); size++) {
		char *text = ctl_base64url(bytes, size);
		size_t back_bytes;
		uint8_t *back = ctl_base64url_read(text, strlen(text), &back_bytes);

		assert_int_equal(strlen(text), (4 * size + 2) / 3);
		assert_int_equal(back_bytes, size);
		assert_memory_equal(back, bytes, size);
		assert_int_equal(back[size], 0);
		free(back);
		free(text);
	}
}

static void bytes_have_one_spelling(void **state)
{
	static const char *const bad[] = {"A-z_4ME=", "A+z/4ME",   "A-z_4MF",
					  "A-z_ 4ME", "A-z_4ME\n", "A",
					  "=",	      "AAAAA",	   "AA\xc3\xa4"};

	(void)state;
	assert_int_equal(ctl_base64url_size("A-z_4ME"), 5); /* RFC 7515 appendix C */
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_int_equal(ctl_base64url_size(bad[i]), -1);
}

static void the_digest_is_the_challenge_of_rfc_7636(void **state)
{
	char *digest = ctl_secret_digest("dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk");

	(void)state;
	assert_string_equal(digest, "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM");
	free(digest);
}

static void secrets_are_drawn_and_compared(void **state)
{
	char *one = ctl_secret_draw(32);
	char *other = ctl_secret_draw(32);

	(void)state;
	assert_int_equal(ctl_base64url_size(one), 32);
	assert_true(ctl_secret_is_same(one, one));
	assert_false(ctl_secret_is_same(one, other));
	assert_false(ctl_secret_is_same("abc", "ab"));
	assert_false(ctl_secret_is_same("", "ab"));
	ctl_secret_free(one);
	ctl_secret_free(other);
	ctl_secret_free(NULL);
}

static void a_value_cannot_add_to_a_form(void **state)
{
	char *form = NULL;

	(void)state;
	ctl_curl_form_add(&form, "a", "x&b=1 +%\xc3\xa4~");
	ctl_curl_form_add(&form, "c", "");
	assert_string_equal(form, "a=x%26b%3D1%20%2B%25%C3%A4~&c=");
	free(form);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(bytes_of_any_length_come_back),
		cmocka_unit_test(bytes_have_one_spelling),
		cmocka_unit_test(the_digest_is_the_challenge_of_rfc_7636),
		cmocka_unit_test(secrets_are_drawn_and_compared),
		cmocka_unit_test(a_value_cannot_add_to_a_form),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
