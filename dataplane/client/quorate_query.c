/*
 * The public interface: describe and tail. Owns the memory of queries.
 */
#include "dataplane/client/library.h"
