/*
 * SOAP 1.1, document/literal: envelopes to JSON and back, and the WSDL, all by the descriptions of
 * resources (control/shared/base/resource.h). No I/O.
 */
#ifndef CTL_SERVICES_SIMPLE_SOAP_H
#define CTL_SERVICES_SIMPLE_SOAP_H

#include "control/shared/base/resource.h"

#include "consensus/base/codec.h"

#define CTL_SOAP_NAMESPACE "urn:quorate:services:1"
#define CTL_SOAP_ENVELOPE "http://schemas.xmlsoap.org/soap/envelope/"
#define CTL_SOAP_BYTES_MAX ((size_t)64 << 10) /* of a request */
#define CTL_SOAP_DEPTH_MAX 32

struct ctl_soap_operation {
	const char *name; /* "Register"; NULL ends a table */
	const struct ctl_resource *request;
	const struct ctl_resource *response;
};

struct ctl_soap_request {
	const struct ctl_soap_operation *operation; /* NULL: the envelope is refused */
	json_t *members;   /* texts, and lists of texts; the caller's. NULL if it is refused */
	const char *fault; /* refused: "Client", "VersionMismatch" or "MustUnderstand" */
	char cause[256];
};

/** @param charset  of the Content-Type; NULL: the document names its own. */
struct ctl_soap_request ctl_soap_read(const struct ctl_soap_operation *operations,
				      struct qr_span bytes, const char *charset);

/** Whether XML can carry these bytes as they are: UTF-8, without the characters that it forbids. */
bool ctl_soap_is_text(struct qr_span bytes);

/* Documents in UTF-8, to free(). A character that XML forbids becomes U+FFFD. */

char *ctl_soap_response(const struct ctl_soap_operation *operation, const json_t *result);
/** @param problem  a problem document. */
char *ctl_soap_fault(const char *fault, const json_t *problem);
/** @param url  where clients send their requests. */
char *ctl_soap_wsdl(const struct ctl_soap_operation *operations, const char *url);

#endif
