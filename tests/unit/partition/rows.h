/* What only tests ask of a row of the producer table. */
#ifndef QR_TESTS_UNIT_PARTITION_ROWS_H
#define QR_TESTS_UNIT_PARTITION_ROWS_H

#include "dataplane/partition/sessions_table.h"

static inline bool row_is_expiring(const struct dp_sessions *sessions, uint32_t row)
{
	return sessions->sessions[row].phase == DP_SESSION_ENDING;
}

/** Returns false if the client has not been heard since this replica became leader. */
static inline bool row_address(const struct dp_sessions *sessions, uint32_t row,
			       struct dp_address *ret_address)
{
	if (sessions->sessions[row].heard)
		*ret_address = sessions->addresses[row];
	return sessions->sessions[row].heard;
}

#endif
