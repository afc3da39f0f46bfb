# quorate-log: look into, verify, compare, back up and restore data directories.

quorate_log_sources = qr_partition_sources + qr_cut_sources + files(
  'backup.c',
  'backup_group.c',
  'backup_print.c',
  'choice.c',
  'decree.c',
  'diff.c',
  'dump.c',
  'input.c',
  'main.c',
  'output.c',
  'reads.c',
  'replica.c',
  'restore.c',
  'restore_group.c',
  'run.c',
  'snapshots.c',
  'source.c',
  'survivors.c',
  'verify.c',
  'whole.c',
)
