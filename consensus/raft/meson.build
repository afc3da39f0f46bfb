# The pure consensus state machine.

qr_raft_sources = files(
  'accept.c',
  'commit.c',
  'doubt.c',
  'found.c',
  'gone.c',
  'heartbeat.c',
  'invariants.c',
  'log.c',
  'membership.c',
  'progress.c',
  'raft.c',
  'read.c',
  'recall.c',
  'replica.c',
  'replicate.c',
  'role.c',
  'tick.c',
  'timer.c',
  'transfer.c',
  'vote.c',
)
