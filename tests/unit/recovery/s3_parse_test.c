/* URLs and listings of S3. Nothing is sent. */
#include "control/recovery/bucket/s3.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LIST(content) "<ListBucketResult>" content "</ListBucketResult>"
#define LAST "<IsTruncated>false</IsTruncated>"
#define MORE(token)                                                                                \
	"<IsTruncated>true</IsTruncated><NextContinuationToken>" token "</NextContinuationToken>"
#define OBJECT(key) "<Contents><Key>" key "</Key><Size>5</Size></Contents>"
#define FOLDER(key) "<CommonPrefixes><Prefix>" key "</Prefix></CommonPrefixes>"

static struct archive_page page;

static void test_urls(void **state)
{
	static const char *const good[][3] = {
		{"s3://b", "https://b.s3.us-east-1.amazonaws.com", ""},
		{"s3://b/p/q?region=eu-west-1", "https://b.s3.eu-west-1.amazonaws.com", "p/q/"},
		{"s3://b.c/p/", "https://s3.us-east-1.amazonaws.com/b.c", "p/"},
		{"s3://b/?region=cn-north-1", "https://b.s3.cn-north-1.amazonaws.com.cn", ""},
		{"https://[::1]:9000/b/p?ca=/a@b&timeout=5&profile=x", "https://[::1]:9000/b",
		 "p/"},
	};
	static const char *const bad[] = {"",
					  "relative/path",
					  "file://h/p",
					  "ftp://h/b",
					  "s3://",
					  "s3:///p",
					  "http://h",
					  "http://h/",
					  "http:///b",
					  "http://u:p@h/b",
					  "http://h#/b",
					  "s3://b/../c",
					  "s3://b//p",
					  "s3://b/a b",
					  "s3://b?region",
					  "s3://b?region=a/",
					  "s3://b?region=a.b",
					  "s3://b?regoin=1",
					  "s3://b?timeout=0",
					  "s3://b?timeout=3601",
					  "s3://b?ca=c",
					  "http://h/b?ca=/c"};
	struct archive_s3_place place;

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		assert_null(archive_s3_parse_url(good[i][0], &place));
		assert_string_equal(place.base, good[i][1]);
		assert_string_equal(place.prefix, good[i][2]);
	}
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_non_null(archive_s3_parse_url(bad[i], &place));
}

/** Read the page that follows the name "b" and the token "old". */
static bool parse(const char *xml, size_t size_bytes)
{
	memcpy(page.after, "b", sizeof("b"));
	memcpy(page.token, "old", sizeof("old"));
	return archive_s3_parse_page((struct qr_span){(const uint8_t *)xml, size_bytes}, "p/",
				     &page);
}

static void test_only_a_whole_listing_counts(void **state)
{
	const char *xml = LIST(MORE("a&amp;b") OBJECT("p/c") OBJECT("p/e") FOLDER("p/d/"));

	(void)state;
	for (size_t size_bytes = 0; size_bytes < strlen(xml); size_bytes++)
		assert_false(parse(xml, size_bytes));
	assert_true(parse(xml, strlen(xml)));
	assert_int_equal(page.count, 3);
	assert_string_equal(page.items[1].name, "d/");
	assert_string_equal(page.token, "a&b");
	assert_true(parse(LIST(MORE("new")), strlen(LIST(MORE("new")))));
	assert_true(page.has_more);
}

static void test_damaged_listings(void **state)
{
	static const char *const bad[] = {
		"<html>" LAST "</html>",
		LIST(""),
		LIST("<IsTruncated>maybe</IsTruncated>"),
		LIST(MORE("")),
		LIST(MORE("old")),
		LIST(MORE("new") "<KeyCount>2</KeyCount>" OBJECT("p/c")),
		LIST(LAST OBJECT("q/c")),
		LIST(LAST OBJECT("p/a")),
		LIST(LAST OBJECT("p/c/d")),
		LIST(LAST OBJECT("p/d") OBJECT("p/c")),
		LIST(LAST OBJECT("p/c</Key><Key>p/d")),
		LIST(LAST OBJECT("p/c") "<Contents><Key>p/d</Key></Contents>"),
		LIST(LAST OBJECT("p/c") "<Contents><Size>1</Size></Contents>"),
		LIST(LAST FOLDER("p/c")),
		LIST(LAST "<CommonPrefixes/>"),
	};

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		assert_false(parse(bad[i], strlen(bad[i])));
		assert_string_equal(page.token, "old");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_urls),
		cmocka_unit_test(test_only_a_whole_listing_counts),
		cmocka_unit_test(test_damaged_listings),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
