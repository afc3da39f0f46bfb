/* `quorated --key-for USER`: see owner.c. */
#ifndef DP_QUORATED_OWNER_H
#define DP_QUORATED_OWNER_H

#include "dataplane/quorated/options.h"

/** What has failed has been told. */
enum dp_exit dp_owner_give_key(const struct dp_options *options, const struct dp_config *config);

#endif
