/*
 * The public interface: polling and waiting. Owns a client's list of tasks.
 */
#include "dataplane/client/library.h"
