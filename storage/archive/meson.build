# Buckets, and the archive's objects.

qr_archive_sources = files(
  'buffer.c',
  'point.c',
  'sealed.c',
  'timeline.c',
)
