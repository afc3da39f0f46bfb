# The replicated state of one partition. Pure.

qr_partition_sources = files(
  'aborts.c',
  'answers.c',
  'closure.c',
  'cursors.c',
  'evicted.c',
  'fence.c',
  'format.c',
  'idempotency.c',
  'members.c',
  'outcomes.c',
  'partition.c',
  'row_map.c',
  'rows.c',
  'sessions.c',
  'sessions_image.c',
  'sessions_log.c',
  'terms.c',
  'transactions.c',
  'trims.c',
  'votes.c',
)
