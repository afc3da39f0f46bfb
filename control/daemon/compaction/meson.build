# Compaction by key: when a partition is due, and one round of its cleaning.

ctl_compaction_sources = files(
  'estimate.c',
  'keys.c',
  'pieces.c',
  'policy.c',
  'round.c',
  'run.c',
  'scan.c',
)
