# Creates a data directory from backups or from an archive.

ctl_recovery_sources += files('archived.c', 'bounds.c', 'choice.c', 'claims.c', 'control_log.c', 'decree.c', 'directory.c', 'ends.c', 'events.c', 'hosts.c', 'layout.c',
  'logs.c', 'losses.c', 'mode.c', 'plan.c', 'replay.c', 'restore.c', 'restore_group.c', 'revocations.c', 'sections.c', 'settle.c',
  'sizes.c', 'spool.c', 'unfinished.c', 'whole.c')
