/*
 * Sizes, times and lists of numbers as people type them. The configuration and the command line
 * read them here, so that they mean the same everywhere.
 */
#ifndef DP_CONFIG_QUANTITY_H
#define DP_CONFIG_QUANTITY_H

#include "consensus/base/error.h"

/** Decimal digits at `*text`, which moves behind them. False if there are none, or too many. */
QR_MUST_USE bool dp_config_digits(const char **text, uint64_t max, uint64_t *ret_value);
/**
 * Bytes: a number, with a fraction or without, and a unit: K, M, G, T or P, also as KB or KiB, in
 * any case. All of them are powers of 1024, since one letter has always been. A part of a byte is
 * left out. @return false: it is no size.
 */
QR_MUST_USE bool dp_config_size(const char *text, uint64_t *ret_bytes);
/**
 * A time in ns: numbers with units, "7d", "1.5 hours", "1d12h"; ms, s, m, h, d, w and their names.
 * A number without a unit would be taken for seconds by some and for hours by others: only 0.
 * @return false: it is no time.
 */
QR_MUST_USE bool dp_config_duration(const char *text, uint64_t *ret_ns);

/** `first` to `last`, both included; equal for a number alone. */
struct dp_config_range {
	uint32_t first;
	uint32_t last;
};

/**
 * The next of a list such as "1, 2,3" or "1-3", from `*text` on, which moves behind it.
 * Errors: QR_NOT_FOUND     the list has ended
 *         QR_MALFORMED     it goes on with something else, at `*text`
 *         QR_OUT_OF_RANGE  a number is above `max`
 */
QR_MUST_USE enum qr_error dp_config_range_next(const char **text, uint32_t max,
					       struct dp_config_range *ret_range);

#endif
