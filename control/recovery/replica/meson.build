# Reads a node's data directory, and never writes to it.

ctl_recovery_sources += files('reads.c', 'replica.c', 'snapshots.c')
