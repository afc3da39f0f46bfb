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
  'history.c',
  'journal.c',
  'lag.c',
  'leap.c',
  'level.c',
  'lost.c',
  'nodes.c',
  'policy.c',
  'replay.c',
  'refused.c',
  'reserve.c',
  'ring.c',
  'roster.c',
  'section.c',
  'segment.c',
  'starts.c',
  'threads.c',
  'witness.c',
  'written.c',
)
uses = [qr_store_engine_dep, qr_store_journal_dep, uring_dep, threads_dep]
qr_store_io_dep = declare_dependency(dependencies: uses,
  link_with: static_library('qr_store_io', qr_store_io_sources, dependencies: uses, implicit_include_directories: false))
