/*
 * Finds positions with a consumer, which asks all partitions at once. Owns nothing.
 */
#include "control/shared/cluster/positions.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint64_t ctl_positions_cut_id(char *text)
{
	uint64_t log_id = 0;
	char *sign;

	while ((sign = strchr(text, '@')) != NULL) {
		char *rest = strchrnul(sign, ',');
		char *digits = ctl_heap_print("%.*s", (int)(rest - sign - 1), sign + 1);
		uint64_t id = 0;
		bool is_id = ctl_units_parse_u64(digits, UINT64_MAX, &id) == QR_OK;

		free(digits);
		if (!is_id || (log_id != 0 && id != log_id))
			break;
		log_id = id;
		memmove(sign, rest, strlen(rest) + 1);
	}
	return log_id;
}

/* "0,2" for "0:15,2:40"; to free. The library checks both texts. */
static char *partitions_of(const char *offsets)
{
	char *list = ctl_heap_print("%s", offsets);
	bool is_offset = false;
	size_t length = 0;

	for (const char *at = offsets; *at != '\0'; at++) {
		is_offset = *at == ':' || (is_offset && *at != ',');
		if (!is_offset)
			list[length++] = *at;
	}
	list[length] = '\0';
	return list;
}

int ctl_positions_find(struct quorate_client *client, struct ctl_positions_query query,
		       struct ctl_positions *ret_positions)
{
	bool has_time = query.since_ns != UINT64_MAX;
	char *offsets = ctl_heap_print("%s", query.text != NULL ? query.text : "");
	struct quorate_consumer *consumer = NULL;
	char *partitions;
	char log_id[24];
	char since[24];
	int error;

	(void)snprintf(log_id, sizeof(log_id), "%" PRIu64, ctl_positions_cut_id(offsets));
	(void)snprintf(since, sizeof(since), "%" PRIu64, query.since_ns);
	partitions = query.partition != UINT64_MAX ? ctl_heap_print("%" PRIu64, query.partition)
						   : partitions_of(offsets);
	error = quorate_consumer_open(
		client, query.log,
		QUORATE_LIST("offsets", offsets, "partitions", partitions, "log_id", log_id,
			     "buffer_bytes", "65536", "deleted", query.text != NULL ? "skip" : "",
			     has_time ? "since_ns" : "from", has_time ? since : "end"),
		&consumer);
	free(partitions);
	free(offsets);
	if (error == QUORATE_OK)
		error = quorate_consumer_ready(consumer, -1);
	if (error == QUORATE_OK) {
		uint32_t count = (uint32_t)quorate_consumer_partitions(consumer);
		struct quorate_position *at = ctl_heap_take(count, sizeof(*at));

		for (uint32_t i = 0; i < count; i++) {
			at[i].size = sizeof(*at);
			(void)quorate_consumer_position(consumer, i, &at[i]);
		}
		*ret_positions =
			(struct ctl_positions){quorate_consumer_log_id(consumer), count, at};
	}
	quorate_consumer_close(consumer);
	return error;
}
