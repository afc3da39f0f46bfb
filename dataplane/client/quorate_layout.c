/*
 * The public interface: accessors of a description. Owns the memory of layouts.
 */
#include "dataplane/client/library.h"
