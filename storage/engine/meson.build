# Segments, group commit, recovery. Pure: effects out.

qr_store_engine_sources = files(
  'compare.c',
  'frames.c',
  'give.c',
  'index.c',
  'install.c',
  'layout.c',
  'log.c',
  'pack.c',
  'place.c',
  'reader.c',
  'recover.c',
  'recover_read.c',
  'recover_slots.c',
  'recover_tail.c',
  'repair.c',
  'restore.c',
  'reuse.c',
  'segments.c',
  'slots.c',
  'snapshot.c',
  'start.c',
  'timestamps.c',
  'window.c',
  'wipe.c',
  'write.c',
  'zeros.c',
)
uses = [qr_store_format_dep]
qr_store_engine_dep = declare_dependency(dependencies: uses,
  link_with: static_library('qr_store_engine', qr_store_engine_sources, dependencies: uses, implicit_include_directories: false))
