/* Files as editors save them, their lines, and percent-encoding. */
#include "dataplane/host/text.h"

#include "consensus/base/prng.h"
#include "dataplane/host/ini.h"
#include "dataplane/host/percent.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SEEDS 20000
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define PICK(prng, array) (array)[qr_prng_below(prng, COUNT(array))]
#define EXPECT(bytes, error, text) expect_file(bytes, sizeof(bytes) - 1, error, text)

/* `expected` is the text, or a part of the problem. */
static void expect_file(const char *bytes, size_t size_bytes, enum qr_error error,
			const char *expected)
{
	struct dp_text_file file;
	int ends[2];

	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	assert_int_equal(write(ends[1], bytes, size_bytes), size_bytes);
	assert_int_equal(close(ends[1]), 0);
	assert_int_equal(dp_text_read(ends[0], 12, &file), error);
	assert_int_equal(fcntl(ends[0], F_GETFD), -1);
	if (error == QR_OK) {
		assert_string_equal(file.text, expected);
	} else {
		assert_non_null(strstr(file.problem, expected));
	}
	dp_text_fini(&file);
}

static void utf8_is_read_with_any_line_ends(void **state)
{
	(void)state;
	EXPECT("", QR_OK, "");
	EXPECT("\ufeffa\r\nö\r\n", QR_OK, "a\nö\n");
	EXPECT("a\r\rb\n\r\n", QR_OK, "a\n\nb\n\n");
	EXPECT("# gr\xf6sser", QR_OK, "# gr\xf6sser");
	EXPECT("123456789012", QR_OK, "123456789012");
}

static void nothing_else_is_guessed(void **state)
{
	struct dp_text_file file;

	(void)state;
	EXPECT("\xff\xfe\x1e\x04", QR_CONFIG, "is UTF-16: convert");
	EXPECT("\xfe\xff\0a", QR_CONFIG, "is UTF-16: convert");
	EXPECT("\xff\xfe\0\0\x1e\x04\0\0", QR_CONFIG, "is UTF-32: convert");
	EXPECT("\0\0\xfe\xff\0\0\0a", QR_CONFIG, "is UTF-32: convert");
	EXPECT("[\0a\0]\0", QR_CONFIG, "zero byte");
	EXPECT("1234567890123", QR_CONFIG, "more than");
	assert_int_equal(dp_text_read(open("/dev/null/a", O_RDONLY | O_CLOEXEC), 12, &file),
			 QR_NOT_FOUND);
	assert_int_equal(dp_text_read(open("/", O_RDONLY | O_CLOEXEC), 12, &file), QR_IO);
}

static void lines_are_split(void **state)
{
	static const char *const settings[][2] = {
		{"k = v ; c", "v"},
		{"k: a#b;c", "a#b;c"},
		{"k=#c", ""},
		{"k = 'a #b' #c", "'a #b'"},
		{"k\u00a0= a=b\u00a0# c", "a=b"},
	};
	struct dp_ini_line line = dp_ini_split((char[]){" [ a b ] # c"}, false);

	(void)state;
	assert_int_equal(line.kind, DP_INI_SECTION);
	assert_string_equal(line.name, "a b");
	assert_int_equal(dp_ini_split((char[]){" ; a = b"}, false).kind, DP_INI_EMPTY);
	assert_int_equal(dp_ini_split((char[]){"[a = b"}, false).kind, DP_INI_MALFORMED);
	assert_int_equal(dp_ini_split((char[]){"export a"}, true).kind, DP_INI_MALFORMED);
	assert_string_equal(dp_ini_split((char[]){"export a=1"}, false).name, "export a");
	assert_string_equal(dp_ini_split((char[]){"exports=1"}, true).name, "exports");
	assert_null(dp_ini_secret((char[]){"'a #b"}, "#"));
	assert_null(dp_ini_secret((char[]){"'"}, "#"));
	assert_string_equal(dp_ini_secret((char[]){"a ;b"}, "#"), "a ;b");
	for (size_t i = 0; i < COUNT(settings); i++) {
		char text[32];

		(void)snprintf(text, sizeof(text), "%s", settings[i][0]);
		line = dp_ini_split(text, false);
		assert_string_equal(line.name, "k");
		assert_string_equal(dp_ini_setting(line.rest), settings[i][1]);
	}
}

/* A secret needs quotes only if it begins with one, or has blanks. */
static void secrets_survive(void **state)
{
	static const char *const starts[] = {"k=", "  k = ", "export k=", "k:\t", "k =\u00a0"};
	static const char *const ends[] = {"", " ", " # it's \"mine\"", "\t; a = b"};
	static const char letters[] = "ab#;=:'\"[]`\\$ ";

	(void)state;
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		struct dp_ini_line line;
		char secret[12] = "";
		struct qr_prng prng;
		const char *quote;
		const char *start;
		char text[64];

		qr_prng_init(&prng, seed);
		for (size_t i = 1 + qr_prng_below(&prng, sizeof(secret) - 1); i-- > 0;)
			secret[i] = letters[qr_prng_below(&prng, strlen(letters))];
		quote = strstr(secret, "\" ") == NULL ? "\"" : "'";
		if (strstr(secret, "\" ") != NULL && strstr(secret, "' ") != NULL)
			continue;
		if (seed % 2 == 0 && strspn(secret, "'\"") == 0 && strchr(secret, ' ') == NULL)
			quote = "";
		start = PICK(&prng, starts);
		(void)snprintf(text, sizeof(text), "%s%s%s%s%s", start, quote, secret, quote,
			       PICK(&prng, ends));
		line = dp_ini_split(text, true);
		assert_int_equal(line.kind, DP_INI_PAIR);
		assert_string_equal(line.name, "k");
		assert_string_equal(dp_ini_secret(line.rest, "#;"), secret);
	}
}

/* The oracle is the rule of AWS's Signature Version 4. */
static void percent_encoding_is_canonical(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		uint8_t bytes[8];
		char expected[3 * sizeof(bytes) + 1] = "";
		char text[3 * sizeof(bytes) + 1];
		size_t size_bytes = seed % (sizeof(bytes) + 1);
		struct qr_prng prng;
		char *end = expected;

		qr_prng_init(&prng, seed);
		for (size_t i = 0; i < size_bytes; i++) {
			uint8_t byte = bytes[i] = (uint8_t)qr_prng_next(&prng);

			if ((byte >= 'A' && byte <= 'Z') || (byte >= 'a' && byte <= 'z') ||
			    (byte >= '0' && byte <= '9') || byte == '-' || byte == '.' ||
			    byte == '_' || byte == '~') {
				*end++ = (char)byte;
			} else {
				*end++ = '%';
				*end++ = "0123456789ABCDEF"[byte >> 4];
				*end++ = "0123456789ABCDEF"[byte & 15];
			}
		}
		assert_int_equal(dp_percent_encode(text, bytes, size_bytes, DP_PERCENT_UNRESERVED),
				 end - expected);
		assert_string_equal(text, expected);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(utf8_is_read_with_any_line_ends),
		cmocka_unit_test(nothing_else_is_guessed),
		cmocka_unit_test(lines_are_split),
		cmocka_unit_test(secrets_survive),
		cmocka_unit_test(percent_encoding_is_canonical),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
