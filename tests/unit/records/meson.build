unit_tests += {
  'records/merge': {'deps': [qr_client_socket_dep]},
  'records/partitioner': {'deps': [qr_client_socket_dep]},
  'records/seek': {'deps': [qr_client_socket_dep]},
  'records/settings': {'deps': [qr_client_socket_dep]},
}
