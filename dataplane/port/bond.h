/*
 * Two NICs as the one device of an Ethernet port. These calls are for the port's monitor, unless
 * they say otherwise.
 */
#ifndef DP_PORT_BOND_H
#define DP_PORT_BOND_H

#include "dataplane/port/internal.h"

#include <rte_ethdev.h>

struct dp_bond;
struct ether_port;

/** Probe the members, and set port->bond. The main thread. */
QR_MUST_USE enum qr_error dp_bond_create(struct ether_port *port,
					 const struct dp_ether_config *config,
					 const struct dp_port_problem *problem);
/** After dp_ether_stop. The main thread. Takes NULL. */
void dp_bond_destroy(struct dp_bond *bond);

/** Start the port on the members that work. Errors: those of dp_ether_open. */
QR_MUST_USE enum qr_error dp_bond_start(struct dp_bond *bond,
					const struct dp_port_problem *problem);
/** Reset the members, after dp_ether_stop. */
void dp_bond_reset(struct dp_bond *bond);
/** Treat all members as removed, after dp_ether_stop. */
void dp_bond_abandon(struct dp_bond *bond);
/** The name for dp_vdev_find. */
const char *dp_bond_device(const struct dp_bond *bond);
/** Add the members' habits and limits to the port's: the bonding driver does not report them. */
void dp_bond_describe(struct dp_bond *bond);

enum dp_port_state dp_bond_look(struct dp_bond *bond);
/** No frames pass, so try the spare member. @return false if that cannot help, or has not. */
bool dp_bond_fail_over(struct dp_bond *bond);

/** Any thread. @return true if the event calls for a restart of the port. */
bool dp_bond_note_event(struct dp_bond *bond, uint16_t port_id, enum rte_eth_event_type event);
/** Any thread. */
void dp_bond_note_removal(struct dp_bond *bond, const char *device);
bool dp_bond_has_removal(struct dp_bond *bond);
/** Take the removed members out, while no burst runs. @return false if none is left. */
bool dp_bond_shrink(struct dp_bond *bond);
/** Release the removed members, and ask for a new process when one has returned. */
void dp_bond_tend_outsiders(struct dp_bond *bond);

#endif
