/*
 * Logs of the configuration are governed by the control log like others, once something about them
 * is to change that a section cannot say: who hosts them, or what they keep from now on.
 */
#ifndef CTL_LEDGER_SEED_H
#define CTL_LEDGER_SEED_H

#include "control/daemon/ledger/ledger.h"

#include "dataplane/config/config.h"

/**
 * Have the state know all logs of the configuration.
 * @return whether it does; in vain: the control log does not answer now. Any thread; blocks.
 */
QR_MUST_USE bool ctl_seed_logs(struct ctl_ledger *ledger, const struct dp_config *config);

/** The same in a copy of a state: what is only tried out writes no records. */
void ctl_seed_copy(struct ctl_state *copy, const struct dp_config *config);

/** A log's settings in force. Either its section or the state's record of it may be NULL. */
struct qr_log_settings ctl_seed_settings(const struct dp_log_config *section,
					 const struct ctl_state_log *log);

/**
 * Where the configuration says something else than the state: a line each, with what ends the
 * difference. To free(); NULL: nowhere.
 * @param own  its section is left out.
 */
char *ctl_seed_compare(const struct ctl_state *state, const struct dp_config *config, qr_node own);

#endif
