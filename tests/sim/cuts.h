/*
 * Property 31 for restores: the cut makes whole transactions of any copies of the committed logs.
 */
#ifndef QR_TEST_SIM_CUTS_H
#define QR_TEST_SIM_CUTS_H

#include "tests/sim/world.h"

/** Remember the entry that the oracle has just found committed. */
void sim_cuts_entry(struct sim_world *world, qr_group group, const struct sim_entry *committed);
/** Cut random copies of the logs. All transactions must have ended, and be whole. */
void sim_cuts_audit(struct sim_world *world);
void sim_cuts_clear(void);

#endif
