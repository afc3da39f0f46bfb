/* Chooses the broker's address that a client receives, on either side of a NAT. */
#ifndef CTL_KAFKA_SERVER_NAT_H
#define CTL_KAFKA_SERVER_NAT_H

#include "control/gateway/server/request.h"

#include <stdio.h>

/** True if `routes`, from /proc/net, have the address on a link, and not as a router. */
bool kafka_nat_is_on_link(FILE *routes, struct qr_ip ip);

/** A broker that is alive or known, as the request's client reaches it. */
struct kafka_metadata_broker kafka_nat_broker(struct kafka_request *request, qr_node node);

#endif
