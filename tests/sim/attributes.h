/* Keys, headers, timestamps and append times of simulated records: attributes.c. */
#ifndef QR_TEST_SIM_ATTRIBUTES_H
#define QR_TEST_SIM_ATTRIBUTES_H

#include "consensus/wire/record.h"
#include "tests/sim/oracle.h"

#define SIM_HEADERS_MAX 3
#define SIM_ATTRIBUTES_MAX_BYTES 200u /* encoded */

struct dp_found;

/** The attributes of a record, perhaps none; they point into `headers` and into constant bytes. */
struct wire_record sim_attributes_of(const struct sim_world *world, uint32_t number,
				     struct wire_record_header headers[SIM_HEADERS_MAX]);
/** A decoded record has exactly the attributes that were appended. */
void sim_attributes_check(struct sim_world *world, uint32_t number, const struct wire_record *got);
/** The append time of a committed record. */
uint64_t sim_append_time(const struct sim_log *log, qr_offset offset);
/** A search for a time has been answered. */
void sim_check_found(struct sim_world *world, const struct sim_question *question,
		     const struct dp_found *found);
/** Give a new record its attributes. A tombstone carries `value` in its header. */
struct wire_record sim_attributes_add(struct sim_world *world, uint32_t number,
				      struct qr_span value,
				      struct wire_record_header headers[SIM_HEADERS_MAX]);
/** The `value` that sim_attributes_add was given. */
struct qr_span sim_value_of(const struct wire_record *record);

#endif
