/*
 * The figures that a Kafka gateway reports to its node's control daemon, which shows each as the
 * metric quorate_kafka_NAME.
 */
#ifndef CTL_BASE_GATEWAY_FIGURES_H
#define CTL_BASE_GATEWAY_FIGURES_H

#include <stdint.h>

#define CTL_GATEWAY_FIGURES(X)                                                                     \
	X(connections, GAUGE, "Connections that are open now, with those of other gateways.")      \
	X(closed_connections, COUNTER,                                                             \
	  "Connections that the gateway closed for a fault or limit.")                             \
	X(requests, COUNTER, "Requests that the gateway has started.")                             \
	X(received_bytes, COUNTER, "Bytes of requests.")                                           \
	X(sent_bytes, COUNTER, "Bytes of responses.")                                              \
	X(buffered_bytes, GAUGE, "Memory of requests, responses and records read ahead.")          \
	X(denials, COUNTER, "Uses of a topic or a group that were refused for lack of a right.")   \
	X(throttled_requests, COUNTER, "Responses that told a client to wait for its quota.")      \
	X(groups, GAUGE, "Consumer groups with members that this gateway coordinates.")            \
	X(producers, GAUGE, "Pairs of producer and partition.")                                    \
	X(gateways, GAUGE, "Gateways that this one names to clients, with itself.")                \
	X(client_ca_refused, GAUGE, "1 while the gateway refuses its file of --client-ca.")        \
	X(certificate_expiry_time_seconds, GAUGE,                                                  \
	  "When the gateway's certificate expires, since 1970; 0: it has none.")

#define CTL_GATEWAY_SILENT_NS 5000000000u /* older figures no longer count */

#define CTL_GATEWAY_FIELD(name, type, help) _Atomic uint64_t name;
struct ctl_gateway_figures {
	CTL_GATEWAY_FIGURES(CTL_GATEWAY_FIELD)
};
#undef CTL_GATEWAY_FIELD

#endif
