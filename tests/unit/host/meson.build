unit_tests += {
  'host/text': {'deps': [qr_host_dep]},
}
