/*
 * Figures as text and back. Pure.
 */
#include "control/shared/base/units.h"

#include "consensus/base/address.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* snprintf into a ctl_text: everything here fits by construction, a cut one is still a string. */
#define PRINT(out, ...) ((void)snprintf((out).text, sizeof((out).text), __VA_ARGS__))

/* Divide by `step` until the value rounds to less than that. `units` ends with NULL. */
static struct ctl_text scale(double value, double step, const char *const *units)
{
	struct ctl_text out;
	int decimals = 0;

	for (; value >= step - 0.5 && units[1] != NULL; units++) {
		value /= step;
		decimals = value < 9.995 ? 2 : value < 99.95 ? 1 : 0;
	}
	PRINT(out, "%.*f%s", decimals, value, *units);
	return out;
}

struct ctl_text ctl_units_bytes(double bytes)
{
	return scale(bytes, 1024,
		     (const char *[]){" B", " KiB", " MiB", " GiB", " TiB", " PiB", " EiB", NULL});
}

struct ctl_text ctl_units_duration(qr_ns duration)
{
	return scale((double)duration, 1000, (const char *[]){"ns", "µs", "ms", "s", NULL});
}

struct unit {
	uint64_t factor;
	const char *name;
};

/* In the first of `units` that leaves no remainder. The last one has the factor 1. */
static struct ctl_text exact(uint64_t amount, const struct unit *units)
{
	struct ctl_text out;

	while (amount % units->factor != 0)
		units++;
	PRINT(out, "%llu%s", (unsigned long long)(amount / units->factor), units->name);
	return out;
}

struct ctl_text ctl_units_exact_time(uint64_t time_ms)
{
	static const struct unit units[] = {
		{86400000, "d"}, {3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};

	return exact(time_ms, units);
}

struct ctl_text ctl_units_exact_bytes(uint64_t bytes)
{
	static const struct unit units[] = {{1ull << 40, " TiB"},
					    {1 << 30, " GiB"},
					    {1 << 20, " MiB"},
					    {1 << 10, " KiB"},
					    {1, " B"}};

	return exact(bytes, units);
}

struct ctl_text ctl_units_span(qr_ns duration)
{
	unsigned long long seconds = duration / QR_SECOND;
	struct ctl_text out;

	if (seconds < 60) {
		PRINT(out, "%llus", seconds);
	} else if (seconds < 3600) {
		PRINT(out, "%llum%02llus", seconds / 60, seconds % 60);
	} else if (seconds < 86400) {
		PRINT(out, "%lluh%02llum", seconds / 3600, seconds / 60 % 60);
	} else {
		PRINT(out, "%llud%02lluh", seconds / 86400, seconds / 3600 % 24);
	}
	return out;
}

struct ctl_text ctl_units_expiry(uint64_t expiry_s, uint64_t now_s)
{
	struct ctl_text out;

	if (now_s <= expiry_s) {
		PRINT(out, "expires in %.16s", ctl_units_span((expiry_s - now_s) * QR_SECOND).text);
	} else {
		PRINT(out, "expired %.16s ago",
		      ctl_units_span((now_s - expiry_s) * QR_SECOND).text);
	}
	return out;
}

struct ctl_text ctl_units_count(uint64_t count)
{
	char digits[24];
	struct ctl_text out;
	size_t length;
	size_t used = 0;

	(void)snprintf(digits, sizeof(digits), "%llu", (unsigned long long)count);
	length = strlen(digits);
	for (size_t i = 0; i < length; i++) {
		if (i != 0 && (length - i) % 3 == 0)
			out.text[used++] = ',';
		out.text[used++] = digits[i];
	}
	out.text[used] = '\0';
	return out;
}

struct ctl_text ctl_units_short(double count)
{
	return scale(count, 1000, (const char *[]){"", "k", "M", "G", "T", NULL});
}

struct ctl_address_text ctl_units_address(struct qr_ip ip, uint16_t port)
{
	struct ctl_address_text out;

	_Static_assert(sizeof(out.text) >= QR_ADDRESS_BYTES, "an address has room");
	(void)qr_address_print(ip, port, out.text);
	return out;
}

bool ctl_units_parse_address(const char *text, struct ctl_address *ret_address)
{
	const char *colon = strrchr(text, ':');
	struct ctl_address address;
	char ip[INET6_ADDRSTRLEN + 2];
	size_t length = colon != NULL ? (size_t)(colon - text) : 0;
	bool in_brackets = length > 2 && text[0] == '[' && text[length - 1] == ']';
	uint64_t port;

	if (length == 0 || length >= sizeof(ip) ||
	    ctl_units_parse_u64(colon + 1, UINT16_MAX, &port) != QR_OK || port == 0)
		return false;
	memcpy(ip, text, length);
	ip[length - in_brackets] = '\0';
	if (!qr_ip_read(ip + in_brackets, &address.ip) || qr_ip_is_v4(address.ip) == in_brackets)
		return false;
	address.port = (uint16_t)port;
	*ret_address = address;
	return true;
}

struct ctl_nodes_text ctl_units_nodes(qr_nodes nodes)
{
	struct ctl_nodes_text out;
	size_t used = (size_t)snprintf(out.text, sizeof(out.text), "%s", nodes == 0 ? "none" : "");

	for (bool first = true; nodes != 0; first = false) {
		used += (size_t)snprintf(out.text + used, sizeof(out.text) - used, "%s%u",
					 first ? "" : ",", qr_nodes_take(&nodes));
	}
	return out;
}

/* Digits alone, or as ctl_units_count groups them: "1,234,567". */
static bool is_count(const char *text)
{
	size_t digits = strspn(text, "0123456789");
	bool is_grouped = text[digits] == ',';

	if (digits == 0 || (is_grouped && digits > 3))
		return false;
	for (text += digits; *text == ','; text += 4) {
		if (strspn(text + 1, "0123456789") != 3)
			return false;
	}
	return *text == '\0';
}

enum qr_error ctl_units_parse_u64(const char *text, uint64_t max, uint64_t *ret_value)
{
	uint64_t value = 0;

	if (!is_count(text))
		return QR_MALFORMED;
	for (; *text != '\0'; text++) {
		if (*text == ',')
			continue;
		if (__builtin_mul_overflow(value, 10, &value) ||
		    __builtin_add_overflow(value, (uint64_t)(*text - '0'), &value))
			return QR_OUT_OF_RANGE;
	}
	if (value > max)
		return QR_OUT_OF_RANGE;
	*ret_value = value;
	return QR_OK;
}

enum qr_error ctl_units_parse_seconds(const char *text, qr_ns *ret_duration)
{
	double value;

	/* neither signs, nor exponents, nor "inf" and "nan": what strtod would take besides */
	if (text[0] == '\0' || text[strspn(text, "0123456789.")] != '\0')
		return QR_MALFORMED;
	char *end;
	value = strtod(text, &end);
	if (*end != '\0')
		return QR_MALFORMED;
	if (value < 0.001 || value > 86400)
		return QR_OUT_OF_RANGE;
	*ret_duration = (qr_ns)(value * (double)QR_SECOND);
	return QR_OK;
}

struct ctl_text ctl_units_link(uint32_t speed_mbps)
{
	struct ctl_text text;

	(void)snprintf(text.text, sizeof(text.text), "%g %cbit/s",
		       speed_mbps < 1000 ? speed_mbps : speed_mbps / 1e3,
		       speed_mbps < 1000 ? 'M' : 'G');
	return text;
}
