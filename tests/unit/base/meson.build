unit_tests += {
  'base/arena': {'deps': [qr_base_dep]},
  'base/assert': {'deps': [qr_base_dep]},
  'base/burst': {'deps': [qr_base_dep]},
  'base/codec': {'deps': [qr_base_dep]},
  'base/configuration': {'deps': [qr_base_dep]},
  'base/crc': {'deps': [qr_base_dep]},
  'base/error': {'deps': [qr_base_dep]},
  'base/histogram': {'deps': [qr_base_dep]},
  'base/ip': {'deps': [qr_base_dep]},
  'base/limiter': {'deps': [qr_base_dep]},
  'base/prng': {'deps': [qr_base_dep]},
  'base/search': {'deps': [qr_base_dep]},
}
