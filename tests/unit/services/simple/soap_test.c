/* The SOAP codec. tests/system/service_simple.py holds the WSDL against a real client. */
#include "control/daemon/services/simple/soap.h"

#include "consensus/base/prng.h"
#include "control/shared/base/heap.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define OPEN "<s:Envelope xmlns:s='" CTL_SOAP_ENVELOPE "' xmlns:q='" CTL_SOAP_NAMESPACE "'>"
#define BODY(members) "<s:Body><q:Echo>" members "</q:Echo></s:Body></s:Envelope>"

#define ECHO(X) X(TEXT, text, "", 0) X(LIST, tags, "", 0)
static const struct ctl_resource echo = CTL_RESOURCE("Echo", ECHO);
static const struct ctl_soap_operation operations[] = {
	{"Echo", &echo, &echo}, {"EchoResponse", &echo, &echo}, {0}};

static struct ctl_soap_request read_text(const char *text, const char *charset)
{
	return ctl_soap_read(operations, (struct qr_span){(const uint8_t *)text, strlen(text)},
			     charset);
}

static void expect_members(const char *text, const char *charset, const char *json)
{
	struct ctl_soap_request request = read_text(text, charset);
	char *members = json_dumps(request.members, JSON_COMPACT);

	assert_string_equal(request.cause, "");
	assert_string_equal(members, json);
	free(members);
	json_decref(request.members);
}

static void expect_fault(const char *text, const char *fault, const char *cause)
{
	struct ctl_soap_request request = read_text(text, NULL);

	assert_true(request.operation == NULL && request.members == NULL);
	assert_string_equal(request.fault, fault);
	if (strstr(request.cause, cause) == NULL)
		fail_msg("'%s' lacks '%s'", request.cause, cause);
}

static void envelopes(void **state)
{
	(void)state;
	expect_members(OPEN BODY("\n <q:text>a&lt;<![CDATA[&]]><!-- c -->&#x44f;</q:text>\n"
				 "<tags>x,y</tags><q:tags/>"),
		       NULL, "{\"text\":\"a<&я\",\"tags\":[\"x,y\",\"\"]}");
	expect_members("\xef\xbb\xbf" OPEN "<s:Header><a s:mustUnderstand='0'><b><c>1</c></b></a>"
		       "<a s:mustUnderstand='1' s:actor='urn:other'/></s:Header>" BODY(""),
		       NULL, "{}");
	expect_members(OPEN BODY("<text>\xe9</text>"), "iso-8859-1", "{\"text\":\"é\"}");
	expect_members("<?xml version='1.0' encoding='ISO-8859-1'?>" OPEN BODY("<text>\xe9</text>"),
		       NULL, "{\"text\":\"é\"}");
}

static void faults(void **state)
{
	static const char *const rows[][3] = {
		{"", "Client", "line 1"},
		{"<html/>", "Client", "<html>"},
		{"<Envelope xmlns='http://www.w3.org/2003/05/soap-envelope'/>", "VersionMismatch",
		 "1.1"},
		{"<!DOCTYPE a [<!ENTITY b 'c'>]>" OPEN BODY("<text>&b;</text>"), "Client",
		 "DOCTYPE"},
		{OPEN BODY("<text>&b;</text>"), "Client", "undefined entity"},
		{OPEN BODY("<?php ?>"), "Client", "instruction"},
		{OPEN "<s:Header><a s:mustUnderstand='1'/></s:Header>" BODY(""), "MustUnderstand",
		 "<a>"},
		{OPEN "<s:Body/></s:Envelope>", "Client", "no body with an operation"},
		{OPEN "<Body/></s:Envelope>", "Client", "<Body> is not"},
		{OPEN "<s:Body><q:Other/></s:Body></s:Envelope>", "Client", "no operation <Other>"},
		{OPEN "<s:Body><Echo/></s:Body></s:Envelope>", "Client", "namespace"},
		{OPEN BODY("</q:Echo><q:Echo>"), "Client", "more than one operation"},
		{OPEN BODY("<text/><text/>"), "Client", "more than once"},
		{OPEN BODY("<text><b/></text>"), "Client", "only text"},
		{OPEN BODY("\n<text>\xe9</text>"), "Client", "line 2"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		expect_fault(rows[i][0], rows[i][1], rows[i][2]);
}

static void bounds(void **state)
{
	char *deep = ctl_heap_print(OPEN "<s:Header>");
	char *wide = ctl_heap_print(OPEN "<s:Header><a xmlns:n='%030000d'", 0);
	char *large = ctl_heap_print(OPEN BODY("<text>%0*d</text>"), (int)CTL_SOAP_BYTES_MAX, 0);

	(void)state;
	for (unsigned i = 0; i < 2000; i++) {
		ctl_heap_add(&deep, "<a>");
		ctl_heap_add(&wide, " n:a%u=''", i);
	}
	ctl_heap_add(&wide, "/></s:Header>" BODY(""));
	expect_fault(deep, "Client", "nested");
	expect_fault(wide, "Client", "too long names");
	expect_fault(large, "Client", "too large");
	free(deep);
	free(wide);
	free(large);
}

/* What is written is read back as it was, but for the characters that XML forbids. */
static void any_text_comes_back(void **state)
{
	static const char *const pieces[] = {"\1",
					     "\xef\xbf\xbf",
					     "\xef\xbf\xbe", /* forbidden */
					     "<",
					     ">",
					     "&",
					     "\"",
					     "'",
					     "]]>",
					     "\r",
					     "\n",
					     "\t",
					     " ",
					     "&amp;",
					     "я",
					     "𝄞",
					     "\xef\xbf\xbd",
					     "\x7f"};
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (unsigned round = 0; round < 2000; round++) {
		char *text = ctl_heap_print("%s", "");
		char *wanted = ctl_heap_print("%s", "");
		struct ctl_soap_request request;
		json_t *result;
		char *xml;

		for (uint64_t count = qr_prng_below(&prng, 8); count > 0; count--) {
			size_t piece = qr_prng_below(&prng, sizeof(pieces) / sizeof(pieces[0]));

			ctl_heap_add(&text, "%s", pieces[piece]);
			ctl_heap_add(&wanted, "%s", piece < 3 ? "\xef\xbf\xbd" : pieces[piece]);
		}
		assert_int_equal(ctl_soap_is_text((struct qr_span){(uint8_t *)text, strlen(text)}),
				 strcmp(text, wanted) == 0);
		result = json_pack("{s:s}", "text", text);
		xml = ctl_soap_response(&operations[0], result);
		request = read_text(xml, NULL);
		assert_non_null(request.members);
		assert_string_equal(ctl_json_word(request.members, "text"), wanted);
		json_decref(request.members);
		json_decref(result);
		free(xml);
		free(wanted);
		free(text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(envelopes),
		cmocka_unit_test(faults),
		cmocka_unit_test(bounds),
		cmocka_unit_test(any_text_comes_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
