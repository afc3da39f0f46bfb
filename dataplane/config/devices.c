/* The value of `device`: one device, or the two members of a bond. Owns no state. */
#include "dataplane/config/config.h"

#include "dataplane/config/text.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* A PCI address may lack its domain, and have capitals. An interface's name has no colon. */
static bool is_same(const char *a, const char *b)
{
	if (strchr(a, ':') == NULL)
		return strcmp(a, b) == 0;
	return strcasecmp(a + (strncmp(a, "0000:", 5) == 0 ? 5 : 0),
			  b + (strncmp(b, "0000:", 5) == 0 ? 5 : 0)) == 0;
}

struct dp_devices dp_config_devices(const char *text)
{
	struct dp_devices devices = {0};
	char copy[DP_CONFIG_DEVICE_MAX];

	if (snprintf(copy, sizeof(copy), "%s", text) >= (int)sizeof(copy))
		return devices;
	for (char *rest = copy; rest != NULL; devices.count++) {
		const char *name = dp_text_trim(strsep(&rest, ","));

		if (name[0] == '\0' || devices.count == DP_CONFIG_DEVICES_MAX ||
		    is_same(name, devices.names[0]))
			return (struct dp_devices){0};
		memcpy(devices.names[devices.count], name, strlen(name) + 1);
	}
	return devices;
}
