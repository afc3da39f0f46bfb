/* Looks up quotas. Owns nothing. */
#include "control/shared/base/quotas.h"

#include "consensus/base/crc.h"
#include "control/shared/base/json.h"

#include <string.h>

const char *ctl_quotas_client_id(const char *name)
{
	size_t length = strlen(CTL_QUOTA_ID_PREFIX);

	return strncmp(name, CTL_QUOTA_ID_PREFIX, length) == 0 ? name + length : NULL;
}

struct qr_quota ctl_quotas_find(const json_t *table, const char *name, enum qr_traffic traffic)
{
	const char *fallback =
		ctl_quotas_client_id(name) != NULL ? CTL_QUOTA_DEFAULT_ID : CTL_QUOTA_DEFAULT;
	uint64_t rate = ctl_json_number(json_object_get(table, name), CTL_QUOTA_RATE(traffic));

	if (rate == 0 && name[0] != '\0')
		rate = ctl_json_number(json_object_get(table, fallback), CTL_QUOTA_RATE(traffic));
	return qr_quota_of(qr_crc64(0, name, strlen(name)), traffic, rate);
}

uint32_t ctl_quotas_hash(const json_t *table)
{
	uint32_t hash = 0;
	const char *name;
	json_t *quota;

	json_object_foreach((json_t *)table, name, quota)
	{
		const uint64_t rates[] = {ctl_json_number(quota, CTL_QUOTA_RATE(QR_APPENDS)),
					  ctl_json_number(quota, CTL_QUOTA_RATE(QR_READS))};

		hash += qr_crc32c(qr_crc32c(0, name, strlen(name)), rates, sizeof(rates));
	}
	return hash;
}
