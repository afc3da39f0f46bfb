# Buckets, and the archive's objects.

qr_archive_sources = files(
  'bucket.c',
  'buffer.c',
  'directory.c',
  'point.c',
  'sealed.c',
  'timeline.c',
)
