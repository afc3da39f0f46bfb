/*
 * What a daemon and whoever started it have to do with each other: how far the start has come
 * (systemd's protocol, NOTIFY_SOCKET), what its exit status says, and output that holds up nobody.
 */
#ifndef DP_NOTIFY_NOTIFY_H
#define DP_NOTIFY_NOTIFY_H

#include "consensus/base/error.h"

/** Send a state such as "READY=1"; does nothing when nobody asked to be told. */
void dp_notify(const char *socket_path, const char *state);
/** How often a watching service manager wants "WATCHDOG=1", in ms; 0: it does not watch. */
int dp_notify_watchdog_ms(void);

/**
 * The exit status of a start that failed: 2 where only a person can help, who edits the command
 * line or the configuration; else 1. A service manager tries again after 1, and not after 2.
 */
int dp_notify_exit_status(enum qr_error error);
/** Whether what failed the start can pass without anybody doing anything about this program. */
bool dp_notify_is_temporary(enum qr_error error);

/**
 * From now on nothing waits for whoever reads standard output and standard error: what the pipe,
 * socket or terminal has no room for is lost. For daemons, before they have threads.
 */
void dp_notify_unblock_output(void);

#endif
