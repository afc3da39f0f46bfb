# Writes and reads backups.

ctl_recovery_sources += files('backup.c', 'backup_group.c', 'backup_print.c', 'input.c', 'output.c', 'run.c', 'source.c', 'survivors.c')
