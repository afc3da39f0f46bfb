/*
 * Any bytes as what `quorate node join` and its daemon read: a code, a request, an answer, and a
 * configuration to edit. Nothing passes without the code, and an edit is complete at once.
 */
#include "consensus/base/assert.h"
#include "control/cli/config/own.h"
#include "control/shared/base/heap.h"
#include "control/shared/token/invitation.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

static void edit_twice(const char *text)
{
	char *once = ctl_heap_print("%s", text);
	char *twice;

	ctl_own_set(&once, "node 1", "host", "new");
	QR_ASSERT(strstr(once, "\nhost = new\n") != NULL);
	twice = ctl_heap_print("%s", once);
	ctl_own_set(&twice, "node 1", "host", "new");
	QR_ASSERT(strcmp(once, twice) == 0);
	free(twice);
	free(once);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static const struct seal_secret secret = {{1}};
	static struct seal_keyring ring;
	char *text = ctl_heap_take(size_bytes + 1, 1);
	struct ctl_invitation invitation = {0};
	struct ctl_invitation again;
	json_t *request;

	if (size_bytes != 0)
		memcpy(text, data, size_bytes);
	QR_ASSERT(ring.count != 0 || seal_keyring_add(&ring, &secret) == QR_OK);
	if (ctl_invitation_read(text, &invitation)) {
		char *printed = ctl_invitation_print(&invitation);

		QR_ASSERT(ctl_invitation_read(printed, &again));
		QR_ASSERT(again.number == invitation.number &&
			  memcmp(&again.secret, &invitation.secret, sizeof(again.secret)) == 0);
		free(printed);
	}
	request = json_loads(text, 0, NULL);
	QR_ASSERT(!ctl_invitation_verify(&ring, request, &again));
	QR_ASSERT(ctl_invitation_open(&invitation, &secret, text) == NULL);
	edit_twice(text);
	json_decref(request);
	free(text);
	return 0;
}
