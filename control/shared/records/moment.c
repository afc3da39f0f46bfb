/*
 * Reads and prints points in time. The parser never guesses: it refuses a number without a unit, a
 * date whose order depends on the country, and a local time that a change of the clocks skips or
 * repeats.
 */
#include "control/shared/records/moment.h"

#include "consensus/base/assert.h"
#include "dataplane/config/quantity.h"
#include "dataplane/host/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define DAY_SECONDS 86400
#define DAYS_BEFORE_1970 (146097 + 719468) /* from 1 March of the year -400 */
#define TEXT_MAX 64
#define DIGITS "0123456789"

static const char no_time[] =
	"is not a time: give an age such as 10m, a local time such as '2026-01-31 12:00', or "
	"RFC 3339 such as 2026-01-31T11:00:00Z";
static const char out_of_range[] = "is out of range: give a time from 1970 to 2261";

/* A date and time as written. */
struct written {
	struct tm fields;
	qr_ns fraction;
	bool has_zone;
	long zone_seconds; /* east of UTC */
};

static bool is_digit(char letter)
{
	return letter >= '0' && letter <= '9';
}

static bool take_sign(const char **at, const char *signs)
{
	while (*signs != '\0' && *signs != **at)
		signs++;
	*at += *signs != '\0';
	return *signs != '\0';
}

static bool take_number(const char **at, size_t digits_min, size_t digits_max, int *ret_number)
{
	size_t digits = 0;
	int number = 0;

	for (; digits < digits_max && is_digit((*at)[digits]); digits++)
		number = number * 10 + (*at)[digits] - '0';
	if (digits < digits_min)
		return false;
	*at += digits;
	*ret_number = number;
	return true;
}

/* Decimals are optional. Those after the ninth do not count. */
static qr_ns take_fraction(const char **at)
{
	qr_ns fraction = 0;

	if ((**at != '.' && **at != ',') || !is_digit((*at)[1]))
		return 0;
	(*at)++;
	for (qr_ns unit = QR_SECOND / 10; is_digit(**at); unit /= 10)
		fraction += unit * (qr_ns)(*(*at)++ - '0');
	return fraction;
}

static bool take_date(const char **at, struct tm *fields)
{
	if (!take_number(at, 4, 4, &fields->tm_year) || !take_sign(at, "-/") ||
	    !take_number(at, 1, 2, &fields->tm_mon) || !take_sign(at, "-/") ||
	    !take_number(at, 1, 2, &fields->tm_mday))
		return false;
	fields->tm_year -= 1900;
	fields->tm_mon -= 1;
	return true;
}

static bool take_clock(const char **at, struct written *written)
{
	if (!take_number(at, 1, 2, &written->fields.tm_hour) || !take_sign(at, ":") ||
	    !take_number(at, 2, 2, &written->fields.tm_min))
		return false;
	if (!take_sign(at, ":"))
		return true;
	if (!take_number(at, 2, 2, &written->fields.tm_sec))
		return false;
	written->fraction = take_fraction(at);
	return true;
}

/* The rest of the text: nothing, "Z", "UTC", "+01", "+0100" or "+01:00". */
static bool read_zone(const char *at, struct written *written)
{
	int hours;
	int minutes = 0;
	bool is_west;

	at += strspn(at, " ");
	written->has_zone = *at != '\0';
	if (*at == '\0' || strcasecmp(at, "Z") == 0 || strcasecmp(at, "UTC") == 0)
		return true;
	is_west = *at == '-';
	if (!take_sign(&at, "+-") || !take_number(&at, 2, 2, &hours))
		return false;
	if ((take_sign(&at, ":") || *at != '\0') && !take_number(&at, 2, 2, &minutes))
		return false;
	written->zone_seconds = (hours * 3600L + minutes * 60L) * (is_west ? -1 : 1);
	return *at == '\0' && hours < 24 && minutes < 60;
}

static long local_offset(time_t seconds)
{
	struct tm fields = {0};

	(void)localtime_r(&seconds, &fields);
	return fields.tm_gmtoff;
}

/*
 * The offset under which local clocks showed `shown`. It is that of a day before or of a day after.
 * A day starts at its first instant even if the clocks change at midnight.
 */
static const char *find_offset(time_t shown, bool is_day, long *ret_seconds)
{
	long before = local_offset(shown - DAY_SECONDS);
	long after = local_offset(shown + DAY_SECONDS);
	bool fits_before = local_offset(shown - before) == before;
	bool fits_after = local_offset(shown - after) == after;

	if (!is_day && !fits_before && !fits_after) {
		return "does not exist here, because the clocks skip it: add an offset such as "
		       "+01:00";
	}
	if (!is_day && fits_before && fits_after && before != after) {
		return "occurs twice here, because the clocks go back: add an offset such as "
		       "+01:00";
	}
	*ret_seconds = fits_after && !fits_before ? after : before;
	return NULL;
}

/* Days from 1970 to the first of a month, which counts from 0 to 12. timegm takes a lock. */
static long days_before(int year, int month)
{
	/* Years begin in March, so that leap days come last. Adding 400 keeps them positive. */
	long years = year + 400L - (month < 2);
	long days = years * 365 + years / 4 - years / 100 + years / 400;

	return days + (153 * ((month + 10) % 12) + 2) / 5 - DAYS_BEFORE_1970;
}

static const char *resolve(struct written *written, bool is_day, qr_ns *ret_moment)
{
	const struct tm *fields = &written->fields;
	long days = days_before(1900 + fields->tm_year, fields->tm_mon) + fields->tm_mday - 1;
	time_t seconds = days * DAY_SECONDS + fields->tm_hour * 3600L + fields->tm_min * 60L +
			 fields->tm_sec;
	const char *problem = NULL;

	/* Second 60 is a leap second, and counts as the next one. */
	if (fields->tm_mon < 0 || fields->tm_mon > 11 || fields->tm_mday < 1 ||
	    days >= days_before(1900 + fields->tm_year, fields->tm_mon + 1) ||
	    fields->tm_hour > 23 || fields->tm_min > 59 || fields->tm_sec > 60)
		return "is not in the calendar: write YEAR-MONTH-DAY HOUR:MINUTE:SECOND";
	if (!written->has_zone)
		problem = find_offset(seconds, is_day, &written->zone_seconds);
	if (problem != NULL)
		return problem;
	seconds -= written->zone_seconds;
	if (seconds < 0 || (qr_ns)seconds >= CTL_MOMENT_MAX / QR_SECOND)
		return out_of_range;
	*ret_moment = (qr_ns)seconds * QR_SECOND + written->fraction;
	return NULL;
}

/* Midnight of the local day that is `days_back` before `now`. */
static struct written day_of(qr_ns now, int days_back)
{
	time_t seconds = (time_t)(now / QR_SECOND);
	struct written written = {0};

	seconds += local_offset(seconds) - (time_t)days_back * DAY_SECONDS;
	(void)gmtime_r(&seconds, &written.fields);
	written.fields.tm_hour = written.fields.tm_min = written.fields.tm_sec = 0;
	return written;
}

static const char *parse_epoch(const char *at, qr_ns *ret_moment)
{
	size_t digits = strspn(at, DIGITS);
	uint64_t seconds = strtoull(at, NULL, 10); /* saturates */
	qr_ns fraction;

	at += digits;
	fraction = take_fraction(&at);
	if (digits == 0 || *at != '\0')
		return no_time;
	if (seconds >= CTL_MOMENT_MAX / QR_SECOND)
		return "is out of range: after '@', give seconds since 1970, not milliseconds";
	*ret_moment = seconds * QR_SECOND + fraction;
	return NULL;
}

static const char *parse_age(char *text, qr_ns now, qr_ns *ret_moment)
{
	size_t length = strlen(text);
	qr_ns age;

	if (length > 0 && strspn(text, DIGITS) == length) {
		return "has no unit: give an age such as 10m, or '@' and the seconds since 1970, "
		       "such as @1769860800";
	}
	if (length > 4 && strcasecmp(text + length - 4, " ago") == 0)
		text[length - 4] = '\0';
	if (!dp_config_duration(text + (text[0] == '-'), &age))
		return no_time;
	*ret_moment = age < now ? now - age : 0;
	return NULL;
}

static const char *parse_trimmed(char *text, qr_ns now, qr_ns *ret_moment)
{
	size_t digits = strspn(text, DIGITS);
	bool is_yesterday = digits == 0 && strcasecmp(text, "yesterday") == 0;
	struct written written = {0};
	const char *at = text;

	if (digits == 0 && strcasecmp(text, "now") == 0) {
		*ret_moment = now;
		return NULL;
	}
	if (is_yesterday || (digits == 0 && strcasecmp(text, "today") == 0)) {
		written = day_of(now, is_yesterday);
		return resolve(&written, true, ret_moment);
	}
	if (text[0] == '@')
		return parse_epoch(text + 1, ret_moment);
	if (text[digits] == ':') {
		written = day_of(now, 0);
	} else if (!take_date(&at, &written.fields)) {
		return parse_age(text, now, ret_moment);
	} else if (*at == '\0') {
		return resolve(&written, true, ret_moment);
	} else if (!take_sign(&at, "Tt ")) {
		return no_time;
	}
	if (!take_clock(&at, &written) || !read_zone(at, &written))
		return no_time;
	return resolve(&written, false, ret_moment);
}

const char *ctl_moment_parse(const char *text, qr_ns now, qr_ns *ret_moment)
{
	char copy[TEXT_MAX + 1] = "";
	size_t length;

	text += strspn(text, " \t");
	length = strlen(text);
	while (length > 0 && strchr(" \t\r\n", text[length - 1]) != NULL)
		length--;
	if (length > TEXT_MAX)
		return no_time;
	memcpy(copy, text, length);
	return parse_trimmed(copy, now, ret_moment);
}

struct ctl_moment_text ctl_moment_text(qr_ns moment, unsigned digits, bool is_local)
{
	time_t seconds = (time_t)(moment / QR_SECOND);
	long minutes = is_local ? local_offset(seconds) / 60 : 0;
	struct ctl_moment_text shown;
	struct tm fields;
	size_t used;

	QR_ASSERT(digits >= 1 && digits <= 9);
	seconds += minutes * 60;
	(void)gmtime_r(&seconds, &fields);
	used = strftime(shown.text, sizeof(shown.text), "%Y-%m-%dT%H:%M:%S.", &fields);
	(void)snprintf(shown.text + used, sizeof(shown.text) - used, "%09u",
		       (unsigned)(moment % QR_SECOND));
	used += digits;
	if (minutes == 0) {
		memcpy(shown.text + used, "Z", 2);
	} else {
		(void)snprintf(shown.text + used, sizeof(shown.text) - used, "%c%02ld:%02ld",
			       minutes < 0 ? '-' : '+', labs(minutes) / 60, labs(minutes) % 60);
	}
	return shown;
}

qr_ns ctl_moment_now(void)
{
	return dp_time_read(CLOCK_REALTIME);
}
