/*
 * Text that came with a record and is kept, or told to a person. It is valid UTF-8 when it comes
 * (jansson takes nothing else), and stays so: it is cut between characters only.
 */
#include "control/daemon/state/internal.h"

#include <string.h>

struct quote ctl_state_quote(const char *text)
{
	struct quote quote;
	size_t length = qr_text_copy(quote.text, WIRE_NAME_MAX + 1, text);

	for (size_t i = 0; i < length; i++) {
		if ((unsigned char)text[i] < ' ' || text[i] == 0x7f)
			quote.text[i] = '?';
	}
	memcpy(quote.text + length, text[length] != '\0' ? "..." : "",
	       text[length] != '\0' ? 4 : 1);
	return quote;
}
