# Encode, decode and validate what lies on the disk. Pure.

qr_store_format_sources = files(
  'backup.c',
  'backup_parser.c',
  'chunk.c',
  'configuration.c',
  'entry.c',
  'frame.c',
  'hash.c',
  'hash_avx2.c',
  'journal.c',
  'roster.c',
  'sectors.c',
  'session.c',
  'trim.c',
  'slot.c',
  'snapshot.c',
  'spill.c',
)
uses = [qr_base_dep, isal_dep, xxhash_dep]
qr_store_format_dep = declare_dependency(dependencies: uses,
  link_with: static_library('qr_store_format', qr_store_format_sources, dependencies: uses, implicit_include_directories: false))
