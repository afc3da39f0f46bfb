# Follows a replicated log, applies its records to a state machine, and appends to it.

ctl_ledger_sources = files(
  'append.c',
  'checkpoint.c',
  'checkpointer.c',
  'control.c',
  'control_codec.c',
  'control_space.c',
  'ends.c',
  'events.c',
  'follow.c',
  'ledger.c',
  'record.c',
  'recover.c',
  'seed.c',
  'snapshot.c',
)
