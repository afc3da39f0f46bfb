# The message codec over byte spans. Pure.

qr_wire_sources = files(
  'append.c',
  'base.c',
  'control.c',
  'datagram.c',
  'describe.c',
  'election.c',
  'groups.c',
  'health.c',
  'layout.c',
  'level.c',
  'loan.c',
  'members.c',
  'network.c',
  'peer.c',
  'read.c',
  'receipt.c',
  'record.c',
  'rows.c',
  'status.c',
  'transactions.c',
)
