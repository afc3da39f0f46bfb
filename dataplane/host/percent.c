/* See percent.h. The result does not depend on the locale of the program that uses the library. */
#include "dataplane/host/percent.h"

#include <stdio.h>
#include <string.h>

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

size_t dp_percent_encode(char *ret_text, const void *data, size_t size_bytes, const char *plain)
{
	const unsigned char *bytes = data;
	size_t length = 0;

	for (size_t i = 0; i < size_bytes; i++) {
		if (bytes[i] != '\0' &&
		    (strchr(ALPHANUMERIC, bytes[i]) != NULL || strchr(plain, bytes[i]) != NULL)) {
			ret_text[length++] = (char)bytes[i];
		} else {
			length += (size_t)snprintf(ret_text + length, 4, "%%%02X", bytes[i]);
		}
	}
	ret_text[length] = '\0';
	return length;
}
