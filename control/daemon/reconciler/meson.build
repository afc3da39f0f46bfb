# Makes the local node match the control state.

ctl_reconciler_sources = files(
  'announce.c',
  'diff.c',
  'missing.c',
  'read_back.c',
  'reconciler.c',
  'spread.c',
)
