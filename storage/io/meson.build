# io_uring and O_DIRECT: the only disk system calls.

qr_store_io_sources = files(
  'attach.c',
  'bulk.c',
  'cache.c',
  'copies.c',
  'device.c',
  'directory.c',
  'files.c',
  'fresh.c',
  'journal.c',
  'lag.c',
  'lost.c',
  'nodes.c',
  'policy.c',
  'replay.c',
  'ring.c',
  'roster.c',
  'segment.c',
  'starts.c',
  'support.c',
  'written.c',
)
