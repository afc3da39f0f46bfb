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
  'sectors.c',
  'session.c',
  'trim.c',
  'slot.c',
  'snapshot.c',
  'spill.c',
)
