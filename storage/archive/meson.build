# Buckets, and the archive's objects.

qr_archive_sources = files(
  '../../dataplane/client/base/loaded.c',
  'bucket.c',
  'buffer.c',
  'directory.c',
  'point.c',
  's3.c',
  's3_parse.c',
  'sealed.c',
  'timeline.c',
  'volume.c',
)
