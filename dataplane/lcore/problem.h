/* Messages for the operator. Any thread. */
#ifndef DP_LCORE_PROBLEM_H
#define DP_LCORE_PROBLEM_H

#include "consensus/base/error.h"

struct dp_problem {
	char text[512]; /* the cause and the next step */
};

/** Fill `problem` by a format, and return `error`. */
enum qr_error dp_refuse(struct dp_problem *problem, enum qr_error error, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/** Print "quorated: " and one line to standard error. */
void dp_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
