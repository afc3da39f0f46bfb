unit_tests += {
  'seal/envelope': {'deps': [qr_seal_dep]},
  'seal/alias': {'deps': [qr_seal_dep]},
  'seal/keyring': {'deps': [qr_seal_dep]},
  'seal/policy': {'deps': [qr_seal_dep]},
  'seal/ticket': {'deps': [qr_seal_dep]},
}
