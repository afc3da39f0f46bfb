/*
 * A certificate's distinguished name, as Java writes it and Kafka's ACLs have it: RFC 2253, such as
 * "CN=app,O=Acme\, Inc.". Names are compared byte for byte.
 */
#ifndef CTL_BASE_DISTINGUISHED_H
#define CTL_BASE_DISTINGUISHED_H

#include "consensus/base/codec.h"

#define CTL_DISTINGUISHED_MAX 400u
#define CTL_DISTINGUISHED_FORM                                                                     \
	"a certificate's name of up to 400 bytes, such as CN=app,O=Acme, with no spaces after "    \
	"its commas"

/** False for other notations, such as "/CN=app" and "CN=app, O=Acme", which would never match. */
static inline bool ctl_distinguished_is_valid(struct qr_span name)
{
	enum { START, TYPE, VALUE, ESCAPE } state = START;

	for (size_t i = 0; i < name.size_bytes; i++) {
		uint8_t byte = name.data[i];

		if (byte < ' ' || byte == 0x7f || (byte == '"' && state != ESCAPE))
			return false;
		if (state == ESCAPE || (state == TYPE && byte == '=')) {
			state = VALUE;
		} else if (state == VALUE) {
			state = byte == '\\' ? ESCAPE : byte == ',' || byte == '+' ? START : VALUE;
		} else if (strchr("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.", byte) != NULL) {
			state = TYPE;
		} else {
			return false;
		}
	}
	return state == VALUE && name.size_bytes <= CTL_DISTINGUISHED_MAX;
}

#endif
