unit_tests += {
  'client/attributes': {'deps': [qr_client_dep], 'sources': client_fake},
  'client/channels': {'deps': [qr_client_dep], 'sources': files('echo.c')},
  'client/consumer': {'deps': [qr_client_dep], 'sources': client_fake},
  'client/credentials': {'deps': [qr_client_socket_dep]},
  'client/datagram': {'deps': [qr_client_dep], 'sources': client_fake},
  'client/endpoints': {'deps': [qr_client_socket_dep, qr_client_dep], 'tsan': true},
  'client/producer': {'deps': [qr_client_dep], 'sources': client_fake},
  'client/question': {'deps': [qr_client_dep], 'sources': client_fake},
  'client/quorate': {'deps': [qr_client_socket_dep, qr_client_dep]},
  'client/route': {'deps': [qr_client_dep]},
  'client/session': {'deps': [qr_client_dep], 'sources': client_fake},
  'client/udp': {'deps': [qr_client_socket_dep, qr_client_dep]},
}
