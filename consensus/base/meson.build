# Leaf helpers: types, errors, assert, codec, crc, prng, histogram.

qr_base_sources = files(
  'arena.c',
  'assert.c',
  'configuration.c',
  'crc.c',
  'cursor.c',
  'error.c',
  'histogram.c',
  'limiter.c',
  'log_settings.c',
  'prng.c',
  'terms.c',
  'text.c',
)
