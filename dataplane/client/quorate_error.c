/*
 * The public interface: versions, and the texts of errors. Owns one sentence for each thread.
 */
#include "dataplane/client/library.h"
