# Creates a data directory from backups or from an archive.

ctl_recovery_sources += files('choice.c', 'decree.c', 'plan.c', 'prefetch.c', 'replay.c', 'restore.c', 'restore_group.c', 'spool.c', 'whole.c')
