# Compaction by key: when a partition is due, and one round of its cleaning.

ctl_compaction_sources = files(
  'keys.c',
  'policy.c',
  'round.c',
)
