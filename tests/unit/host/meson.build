unit_tests += {
  'host/file': {'deps': [qr_host_dep]},
  'host/text': {'deps': [qr_host_dep]},
}
