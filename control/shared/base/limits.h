/* The limits that both the descriptions of requests and the control state enforce. */
#ifndef CTL_BASE_LIMITS_H
#define CTL_BASE_LIMITS_H

#define CTL_STATE_GROWN_MAX 1024 /* partitions of a new or grown log: what clients handle */
#define CTL_AUTOPILOT_TIME_MAX_MS (30 * 86400000ull)  /* of dead_after_ms, and of a pause */
#define CTL_IDENTITY_TOKEN_LIFE_MS (90 * 86400000ull) /* so long a retired key is kept */

#endif
