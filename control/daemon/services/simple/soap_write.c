/*
 * Writes SOAP envelopes and the WSDL. Both follow the same descriptions of resources, so they
 * cannot differ: a member is an element, a list repeats it, and null leaves it out. Owns nothing.
 */
#include "control/daemon/services/simple/soap.h"

#include "control/daemon/api/api.h"

#include <stdlib.h>

#define DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
#define REPLACEMENT "\xef\xbf\xbd"

#define PROBLEM(X)                                                                                 \
	X(TEXT, type, "Names the problem; programs compare it", 0)                                 \
	X(TEXT, title, "", 0)                                                                      \
	X(WHOLE, status, "As the HTTP API would answer", 0)                                        \
	X(TEXT, detail, "The cause", 0)                                                            \
	X(TEXT, next, "The next step", 0)
static const struct ctl_resource problem_resource = CTL_RESOURCE("Problem", PROBLEM);

/* ---- text ---- */

/* The size of the character at `at` if XML 1.0 §2.2 forbids it; else 0. The text is UTF-8. */
static size_t forbidden_bytes(const uint8_t *at)
{
	if (at[0] < ' ')
		return at[0] != '\t' && at[0] != '\n' && at[0] != '\r';
	return at[0] == 0xef && at[1] == 0xbf && at[2] >= 0xbe ? 3 : 0;
}

bool ctl_soap_is_text(struct qr_span bytes)
{
	json_t *text = json_stringn((const char *)bytes.data, bytes.size_bytes);
	bool is_text = text != NULL;

	for (size_t i = 0; is_text && i < bytes.size_bytes; i++)
		is_text = forbidden_bytes(bytes.data + i) == 0;
	json_decref(text);
	return is_text;
}

/* For content and attributes. A parser would turn a bare carriage return into a line feed. */
static void write_text(FILE *out, const char *text)
{
	for (const uint8_t *at = (const uint8_t *)text; *at != '\0'; at++) {
		size_t forbidden = forbidden_bytes(at);

		if (forbidden > 0) {
			fputs(REPLACEMENT, out);
			at += forbidden - 1;
		} else if (strchr("<>&\"\r", *at) != NULL) {
			fprintf(out, "&#%d;", *at);
		} else {
			(void)fputc(*at, out);
		}
	}
}

/* ---- envelopes ---- */

/* The resource of an element of this member; NULL: it is a text, a number or free-form JSON. */
static const struct ctl_resource *structure_of(const struct ctl_field *field)
{
	return field->of != NULL && field->of->fields != NULL ? field->of : NULL;
}

static void write_scalar(FILE *out, const json_t *value)
{
	char *text =
		json_is_string(value) ? NULL : ctl_json_text(value, JSON_COMPACT | JSON_ENCODE_ANY);

	write_text(out, text != NULL ? text : json_string_value(value));
	free(text);
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the descriptions, which are constants */
static void write_members(FILE *out, const struct ctl_resource *resource, const json_t *object)
{
	if (resource->base != NULL)
		write_members(out, resource->base, object);
	for (const struct ctl_field *field = resource->fields; field->name != NULL; field++) {
		const json_t *member = json_object_get(object, field->name);
		bool is_list = json_is_array(member);

		for (size_t i = 0; i < (is_list ? json_array_size(member) : 1); i++) {
			const json_t *value = is_list ? json_array_get(member, i) : member;

			if (value == NULL || json_is_null(value))
				continue;
			fprintf(out, "<%s>", field->name);
			if (structure_of(field) != NULL) {
				write_members(out, field->of, value);
			} else {
				write_scalar(out, value);
			}
			fprintf(out, "</%s>", field->name);
		}
	}
}

#define OPEN_BODY DECLARATION "<soap:Envelope xmlns:soap=\"" CTL_SOAP_ENVELOPE "\"><soap:Body>"
#define CLOSE_BODY "</soap:Body></soap:Envelope>\n"

char *ctl_soap_response(const struct ctl_soap_operation *operation, const json_t *result)
{
	size_t size_bytes;
	char *text;
	FILE *out = ctl_api_text_open(&text, &size_bytes);

	fprintf(out, OPEN_BODY "<%sResponse xmlns=\"" CTL_SOAP_NAMESPACE "\">", operation->name);
	write_members(out, operation->response, result);
	fprintf(out, "</%sResponse>" CLOSE_BODY, operation->name);
	ctl_api_text_close(out);
	return text;
}

char *ctl_soap_fault(const char *fault, const json_t *problem)
{
	size_t size_bytes;
	char *text;
	FILE *out = ctl_api_text_open(&text, &size_bytes);

	fprintf(out, OPEN_BODY "<soap:Fault><faultcode>soap:%s</faultcode><faultstring>", fault);
	write_text(out, ctl_json_word(problem, "detail"));
	fputs("; ", out);
	write_text(out, ctl_json_word(problem, "next"));
	fputs("</faultstring>", out);
	/* Only a fault of the body has a detail: SOAP 1.1 §4.4. */
	if (strcmp(fault, "Client") == 0 || strcmp(fault, "Server") == 0) {
		fputs("<detail><Problem xmlns=\"" CTL_SOAP_NAMESPACE "\">", out);
		write_members(out, &problem_resource, problem);
		fputs("</Problem></detail>", out);
	}
	fputs("</soap:Fault>" CLOSE_BODY, out);
	ctl_api_text_close(out);
	return text;
}

/* ---- the WSDL ---- */

static const char *type_of(const struct ctl_field *field)
{
	if (field->kind == CTL_FIELD_FLAG)
		return "boolean";
	if (field->kind == CTL_FIELD_REAL)
		return "double";
	if (field->kind == CTL_FIELD_WHOLE || field->kind == CTL_FIELD_SIGNED ||
	    field->kind == CTL_FIELD_NODE || field->kind == CTL_FIELD_NODES)
		return "long";
	return "string";
}

/* NOLINTNEXTLINE(misc-no-recursion): as write_members */
static void write_elements(FILE *out, const struct ctl_resource *resource)
{
	if (resource->base != NULL)
		write_elements(out, resource->base);
	for (const struct ctl_field *field = resource->fields; field->name != NULL; field++) {
		const struct ctl_resource *structure = structure_of(field);
		bool is_list = field->kind == CTL_FIELD_LIST || field->kind == CTL_FIELD_NODES;
		bool is_optional =
			resource->is_body ? !field->needed : field->optional || field->none;

		fprintf(out, "    <xsd:element name=\"%s\" type=\"%s:%s\"%s%s>", field->name,
			structure != NULL ? "q" : "xsd",
			structure != NULL ? structure->name : type_of(field),
			is_list || is_optional ? " minOccurs=\"0\"" : "",
			is_list ? " maxOccurs=\"unbounded\"" : "");
		if (field->about != NULL && field->about[0] != '\0') {
			fputs("<xsd:annotation><xsd:documentation>", out);
			write_text(out, field->about);
			fputs("</xsd:documentation></xsd:annotation>", out);
		}
		fputs("</xsd:element>\n", out);
	}
}

/* The named types below a resource. @param written  their names so far. */
/* NOLINTNEXTLINE(misc-no-recursion): as write_members */
static void write_types(FILE *out, const struct ctl_resource *resource, json_t *written)
{
	if (resource->base != NULL)
		write_types(out, resource->base, written);
	for (const struct ctl_field *field = resource->fields; field->name != NULL; field++) {
		const struct ctl_resource *structure = structure_of(field);

		if (structure == NULL || json_object_get(written, structure->name) != NULL)
			continue;
		ctl_json_set(written, structure->name, json_true());
		write_types(out, structure, written);
		fprintf(out, "   <xsd:complexType name=\"%s\"><xsd:sequence>\n", structure->name);
		write_elements(out, structure);
		fputs("   </xsd:sequence></xsd:complexType>\n", out);
	}
}

static void write_wrapper(FILE *out, const char *name, const char *suffix,
			  const struct ctl_resource *resource, json_t *written)
{
	write_types(out, resource, written);
	fprintf(out, "   <xsd:element name=\"%s%s\"><xsd:complexType><xsd:sequence>\n", name,
		suffix);
	write_elements(out, resource);
	fputs("   </xsd:sequence></xsd:complexType></xsd:element>\n", out);
}

static void write_schema(FILE *out, const struct ctl_soap_operation *operations)
{
	json_t *written = json_object();

	fputs(" <types>\n  <xsd:schema targetNamespace=\"" CTL_SOAP_NAMESPACE
	      "\" elementFormDefault=\"qualified\">\n",
	      out);
	for (; operations->name != NULL; operations++) {
		write_wrapper(out, operations->name, "", operations->request, written);
		write_wrapper(out, operations->name, "Response", operations->response, written);
	}
	write_wrapper(out, "Problem", "", &problem_resource, written);
	fputs("  </xsd:schema>\n </types>\n", out);
	json_decref(written);
}

/* Write a text once for each operation, with its name in place of '@'. */
static void write_each(FILE *out, const struct ctl_soap_operation *operations, const char *text)
{
	for (; operations->name != NULL; operations++) {
		for (const char *at = text; *at != '\0'; at++)
			(void)(*at == '@' ? fputs(operations->name, out) : fputc(*at, out));
	}
}

char *ctl_soap_wsdl(const struct ctl_soap_operation *operations, const char *url)
{
	size_t size_bytes;
	char *text;
	FILE *out = ctl_api_text_open(&text, &size_bytes);

	fputs(DECLARATION
	      "<definitions name=\"Quorate\" targetNamespace=\"" CTL_SOAP_NAMESPACE "\"\n"
	      "  xmlns=\"http://schemas.xmlsoap.org/wsdl/\" xmlns:q=\"" CTL_SOAP_NAMESPACE "\"\n"
	      "  xmlns:soap=\"http://schemas.xmlsoap.org/wsdl/soap/\"\n"
	      "  xmlns:xsd=\"http://www.w3.org/2001/XMLSchema\">\n",
	      out);
	write_schema(out, operations);
	write_each(out, operations,
		   " <message name=\"@\"><part name=\"parameters\" element=\"q:@\"/></message>\n"
		   " <message name=\"@Response\">"
		   "<part name=\"parameters\" element=\"q:@Response\"/></message>\n");
	fputs(" <message name=\"Problem\"><part name=\"problem\" "
	      "element=\"q:Problem\"/></message>\n"
	      " <portType name=\"Services\">\n",
	      out);
	write_each(out, operations,
		   "  <operation name=\"@\">\n"
		   "   <input message=\"q:@\"/><output message=\"q:@Response\"/>\n"
		   "   <fault name=\"Problem\" message=\"q:Problem\"/>\n"
		   "  </operation>\n");
	fputs(" </portType>\n <binding name=\"ServicesSoap\" type=\"q:Services\">\n"
	      "  <soap:binding style=\"document\" "
	      "transport=\"http://schemas.xmlsoap.org/soap/http\"/>\n",
	      out);
	write_each(out, operations,
		   "  <operation name=\"@\">\n"
		   "   <soap:operation soapAction=\"" CTL_SOAP_NAMESPACE ":@\"/>\n"
		   "   <input><soap:body use=\"literal\"/></input>\n"
		   "   <output><soap:body use=\"literal\"/></output>\n"
		   "   <fault name=\"Problem\"><soap:fault name=\"Problem\" "
		   "use=\"literal\"/></fault>\n"
		   "  </operation>\n");
	fputs(" </binding>\n <service name=\"Quorate\">\n"
	      "  <port name=\"ServicesSoap\" binding=\"q:ServicesSoap\"><soap:address location=\"",
	      out);
	write_text(out, url);
	fputs("\"/></port>\n </service>\n</definitions>\n", out);
	ctl_api_text_close(out);
	return text;
}
