/* An order is the JSON object that a control daemon writes to a command's standard input. */
#ifndef CTL_RECOVERY_ORDER_H
#define CTL_RECOVERY_ORDER_H

#include "control/recovery/tool.h"

#include <jansson.h>

/** Returns NULL if the input is not JSON. From now on, the process leaves no core dump. */
json_t *tool_order_read(void);
/** These take a NULL order too, and return NULL or 0 for a missing member. */
const char *tool_order_text(const json_t *order, const char *name);
uint64_t tool_order_number(const json_t *order, const char *name);
/** Load the member "key" as the ring's only key. Returns false if it is none. */
bool tool_order_key(const json_t *order, struct seal_keyring *ret_ring);
enum qr_error tool_order_refuse(struct store_problem *ret_problem);

#endif
