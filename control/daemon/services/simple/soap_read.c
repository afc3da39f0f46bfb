/*
 * Reads a SOAP 1.1 envelope with expat. A document type or a processing instruction ends the
 * reading (SOAP 1.1 §3), so there are no entities to expand or to fetch. Owns nothing.
 */
#include "control/daemon/services/simple/soap.h"

#include "control/shared/base/heap.h"

#include <expat.h>
#include <stdlib.h>

#define SEPARATOR "\n" /* between a namespace and a local name; expat refuses it in namespaces */
#define ENVELOPE(name) CTL_SOAP_ENVELOPE SEPARATOR name
#define OURS CTL_SOAP_NAMESPACE SEPARATOR
#define NEXT_ACTOR "http://schemas.xmlsoap.org/soap/actor/next"
#define MEMORY_MAX ((size_t)4 << 20)

enum depth { AT_ENVELOPE = 1, AT_PART, AT_OPERATION, AT_MEMBER };

struct reader {
	XML_Parser parser;
	const struct ctl_soap_operation *operations;
	struct ctl_soap_request request;
	unsigned depth;
	bool is_in_body;
	char *text; /* of the open member */
	size_t text_bytes;
};

/* ---- memory ---- */

/* expat copies a namespace for each attribute in it, so 64 KiB could otherwise take 100 MiB. */
static _Thread_local size_t memory_left;

static void *resize(void *memory, size_t size_bytes)
{
	if (size_bytes > memory_left)
		return NULL;
	memory_left -= size_bytes;
	return realloc(memory, size_bytes);
}

static void *take(size_t size_bytes)
{
	return resize(NULL, size_bytes);
}

/* ---- elements ---- */

static void refuse(struct reader *reader, const char *fault, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* The first cause stays: expat may call handlers after it was stopped. */
static void refuse(struct reader *reader, const char *fault, const char *format, ...)
{
	va_list arguments;

	if (reader->request.fault != NULL)
		return;
	reader->request.fault = fault;
	va_start(arguments, format);
	(void)vsnprintf(reader->request.cause, sizeof(reader->request.cause), format, arguments);
	va_end(arguments);
	(void)XML_StopParser(reader->parser, XML_FALSE);
}

static const char *local_name(const char *name)
{
	const char *separator = strrchr(name, SEPARATOR[0]);

	return separator != NULL ? separator + 1 : name;
}

static void open_envelope(struct reader *reader, const char *name)
{
	if (strcmp(local_name(name), "Envelope") != 0) {
		refuse(reader, "Client", "the document is a <%.64s>, and no SOAP <Envelope>",
		       local_name(name));
	} else if (strcmp(name, ENVELOPE("Envelope")) != 0) {
		refuse(reader, "VersionMismatch",
		       "the envelope is not in the namespace of SOAP 1.1, " CTL_SOAP_ENVELOPE);
	}
}

/* The daemon understands no header: SOAP 1.1 §4.2.3. */
static void open_header(struct reader *reader, const char *name, const char **attributes)
{
	bool is_needed = false;
	bool is_for_us = true;

	for (; attributes[0] != NULL; attributes += 2) {
		if (strcmp(attributes[0], ENVELOPE("mustUnderstand")) == 0) {
			is_needed = strcmp(attributes[1], "0") != 0 &&
				    strcmp(attributes[1], "false") != 0;
		}
		if (strcmp(attributes[0], ENVELOPE("actor")) == 0)
			is_for_us = strcmp(attributes[1], NEXT_ACTOR) == 0;
	}
	if (is_needed && is_for_us) {
		refuse(reader, "MustUnderstand",
		       "the daemon does not understand the header <%.64s>; it takes credentials "
		       "from the HTTP header Authorization",
		       local_name(name));
	}
}

static void open_operation(struct reader *reader, const char *name)
{
	const struct ctl_soap_operation *operation = reader->operations;

	while (operation->name != NULL && strcmp(operation->name, local_name(name)) != 0)
		operation++;
	if (reader->request.operation != NULL) {
		refuse(reader, "Client", "the body has more than one operation");
	} else if (operation->name == NULL) {
		refuse(reader, "Client", "there is no operation <%.64s>", local_name(name));
	} else if (strncmp(name, OURS, strlen(OURS)) != 0) {
		refuse(reader, "Client", "<%s> must be in the namespace " CTL_SOAP_NAMESPACE,
		       operation->name);
	} else {
		reader->request.operation = operation;
	}
}

static void XMLCALL open_element(void *context, const char *name, const char **attributes)
{
	struct reader *reader = context;

	reader->depth++;
	reader->text_bytes = 0;
	if (reader->depth > CTL_SOAP_DEPTH_MAX) {
		refuse(reader, "Client", "elements are nested more than %d deep",
		       CTL_SOAP_DEPTH_MAX);
	} else if (reader->depth == AT_ENVELOPE) {
		open_envelope(reader, name);
	} else if (reader->depth == AT_PART) {
		reader->is_in_body = strcmp(name, ENVELOPE("Body")) == 0;
		if (!reader->is_in_body && strcmp(name, ENVELOPE("Header")) != 0) {
			refuse(reader, "Client",
			       "<%.64s> is not the Header or the Body of SOAP 1.1",
			       local_name(name));
		}
	} else if (reader->depth == AT_OPERATION && reader->is_in_body) {
		open_operation(reader, name);
	} else if (reader->depth == AT_OPERATION) {
		open_header(reader, name, attributes);
	} else if (reader->depth > AT_MEMBER && reader->is_in_body) {
		refuse(reader, "Client",
		       "<%.64s> appears inside a member, which holds only text; escape it, or use "
		       "CDATA",
		       local_name(name));
	}
}

static bool is_list(const struct ctl_resource *request, const char *name)
{
	for (const struct ctl_field *field = request->fields; field->name != NULL; field++) {
		if (strcmp(field->name, name) == 0)
			return field->kind == CTL_FIELD_LIST;
	}
	return false;
}

/* Members count by their local names: people who write envelopes by hand often omit prefixes. */
static void close_member(struct reader *reader, const char *name)
{
	json_t *members = reader->request.members;
	json_t *value = json_stringn(reader->text, reader->text_bytes);

	if (is_list(reader->request.operation->request, name)) {
		if (json_object_get(members, name) == NULL)
			ctl_json_set(members, name, json_array());
		(void)json_array_append_new(json_object_get(members, name), value);
		return;
	}
	if (json_object_get(members, name) != NULL)
		refuse(reader, "Client", "<%.64s> appears in the request more than once", name);
	(void)json_object_set_new(members, name, value);
}

static void XMLCALL close_element(void *context, const char *name)
{
	struct reader *reader = context;

	if (reader->request.fault == NULL && reader->is_in_body && reader->depth == AT_MEMBER)
		close_member(reader, local_name(name));
	reader->depth--;
}

static void XMLCALL take_text(void *context, const char *text, int size_bytes)
{
	struct reader *reader = context;

	if (reader->is_in_body && reader->depth == AT_MEMBER) {
		memcpy(reader->text + reader->text_bytes, text, (size_t)size_bytes);
		reader->text_bytes += (size_t)size_bytes;
	}
}

static void XMLCALL refuse_type(void *context, const char *name, const char *system,
				const char *public, int has_subset)
{
	(void)name;
	(void)system;
	(void)public;
	(void)has_subset;
	refuse(context, "Client", "a SOAP message must not have a document type (DOCTYPE)");
}

static void XMLCALL refuse_instruction(void *context, const char *target, const char *data)
{
	(void)data;
	refuse(context, "Client", "a SOAP message must not have the instruction <?%.64s?>", target);
}

/* ---- the document ---- */

static void parse(struct reader *reader, struct qr_span bytes)
{
	XML_Parser parser = reader->parser;

	XML_SetUserData(parser, reader);
	XML_SetElementHandler(parser, open_element, close_element);
	XML_SetCharacterDataHandler(parser, take_text);
	XML_SetStartDoctypeDeclHandler(parser, refuse_type);
	XML_SetProcessingInstructionHandler(parser, refuse_instruction);
	if (XML_Parse(parser, (const char *)bytes.data, (int)bytes.size_bytes, XML_TRUE) !=
	    XML_STATUS_OK) {
		enum XML_Error error = XML_GetErrorCode(parser);

		/* Newer versions of expat prefer 64-bit positions, which older ones lack. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
		refuse(reader, "Client", "the XML cannot be read: line %lu, column %lu: %s",
		       XML_GetCurrentLineNumber(parser), XML_GetCurrentColumnNumber(parser) + 1,
		       error == XML_ERROR_NO_MEMORY ? "too many or too long names"
						    : XML_ErrorString(error));
#pragma GCC diagnostic pop
	}
	if (reader->request.operation == NULL)
		refuse(reader, "Client", "the envelope has no body with an operation");
}

struct ctl_soap_request ctl_soap_read(const struct ctl_soap_operation *operations,
				      struct qr_span bytes, const char *charset)
{
	static const XML_Memory_Handling_Suite memory = {take, resize, free};
	struct reader reader = {.operations = operations};

	if (bytes.size_bytes > CTL_SOAP_BYTES_MAX) {
		return (struct ctl_soap_request){.fault = "Client",
						 .cause = "the request is too large"};
	}
	memory_left = MEMORY_MAX;
	reader.parser = XML_ParserCreate_MM(charset, &memory, SEPARATOR);
	if (reader.parser == NULL) {
		return (struct ctl_soap_request){.fault = "Server",
						 .cause = "the daemon has no memory"};
	}
	reader.request.members = json_object();
	/* A byte of ISO-8859-1 takes two in UTF-8; no other encoding of expat grows more. */
	reader.text = ctl_heap_take(bytes.size_bytes, 2);
	parse(&reader, bytes);
	XML_ParserFree(reader.parser);
	free(reader.text);
	if (reader.request.fault != NULL) {
		json_decref(reader.request.members);
		reader.request.members = NULL;
		reader.request.operation = NULL;
	}
	return reader.request;
}
