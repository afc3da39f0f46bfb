/*
 * Fetches the cluster's description, and finds logs in it.
 */
#include "dataplane/client/library.h"
