# Writes and reads backups.

ctl_recovery_sources += files('access.c', 'backup.c', 'backup_group.c', 'backup_print.c', 'input.c', 'kept.c', 'layout.c', 'listings.c', 'members.c', 'names.c', 'offloaded.c', 'output.c',
  'prefetch.c', 'progress.c', 'recent.c', 'reported.c', 'run.c', 'source.c', 'survivors.c')
