# Leaf helpers of the control plane: memory, words, the terminal, the command line.

ctl_base_sources = files(
  'change.c',
  'clock.c',
  'complain.c',
  'curl.c',
  'fields.c',
  'heap.c',
  'json.c',
  'json_size.c',
  'memo.c',
  'names.c',
  'percent.c',
  'plain.c',
  'programs.c',
  'quotas.c',
  'suggest.c',
  'surrogates.c',
  'terminal.c',
  'thread.c',
  'units.c',
  'usage.c',
)
