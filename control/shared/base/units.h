/*
 * Figures for a person: at most three significant digits and a unit. Exact figures are in the JSON.
 */
#ifndef CTL_BASE_UNITS_H
#define CTL_BASE_UNITS_H

#include "consensus/base/error.h"
#include "consensus/base/ip.h"

/** A figure's text by value, so that several fit one printf. */
struct ctl_text {
	char text[32];
};

/** A set of nodes as text. */
struct ctl_nodes_text {
	char text[3 * QR_NODE_MAX];
};

/** An address with its port as text. */
struct ctl_address_text {
	char text[56];
};

/** Where something listens. */
struct ctl_address {
	struct qr_ip ip;
	uint16_t port; /* 0: nowhere */
};

/** "512 B", "1.50 KiB", "34.2 MiB". */
struct ctl_text ctl_units_bytes(double bytes);
/** "850ns", "65.2µs", "1.23ms", "12.3s". */
struct ctl_text ctl_units_duration(qr_ns duration);
/** Long times: "42s", "5m07s", "3h12m", "12d04h". */
struct ctl_text ctl_units_span(qr_ns duration);
/** Exact, as options take it: "1500ms", "90s", "36h", "7d". */
struct ctl_text ctl_units_exact_time(uint64_t time_ms);
/** Exact, for settings: "1000 B", "1536 MiB", "10 GiB". */
struct ctl_text ctl_units_exact_bytes(uint64_t bytes);
/** "expires in 3d04h", "expired 5m07s ago". The times are seconds since 1970. */
struct ctl_text ctl_units_expiry(uint64_t expiry_s, uint64_t now_s);
/** "1,234,567". */
struct ctl_text ctl_units_count(uint64_t count);
/** A count without a space to spare: "950", "12.3k", "4.56M". */
struct ctl_text ctl_units_short(double count);
/** "25 Gbit/s", "100 Mbit/s". */
struct ctl_text ctl_units_link(uint32_t speed_mbps);
/** "10.0.0.1:7000", "[fd00::1]:7000". */
struct ctl_address_text ctl_units_address(struct qr_ip ip, uint16_t port);

/** The opposite; names of hosts are none. @return whether it is an address with a port. */
bool ctl_units_parse_address(const char *text, struct ctl_address *ret_address);

/** "1,2,3"; "none" for the empty set. */
struct ctl_nodes_text ctl_units_nodes(qr_nodes nodes);

/** Decimal digits, also grouped as ctl_units_count prints them. Errors: QR_MALFORMED;
 * QR_OUT_OF_RANGE above `max`. */
QR_MUST_USE enum qr_error ctl_units_parse_u64(const char *text, uint64_t max, uint64_t *ret_value);
/** Seconds, with a fraction: above 0, at most a day. Errors: QR_MALFORMED, QR_OUT_OF_RANGE. */
QR_MUST_USE enum qr_error ctl_units_parse_seconds(const char *text, qr_ns *ret_duration);

#endif
