unit_tests += {
  'port/drivers': {'deps': [qr_port_dep], 'sources': port_eal + files('card.c'), 'tsan': true, 'timeout': 120},
  'port/bypass': {'deps': [qr_bypass_dep], 'sources': port_eal},
  'port/ether': {'deps': [qr_port_dep], 'sources': port_eal},
  'port/ether_ipv6': {'deps': [qr_port_dep], 'sources': port_eal},
  'port/host': {'deps': [qr_port_dep], 'sources': port_eal},
  'port/memif': {'deps': [qr_port_dep], 'sources': port_eal, 'parallel': false, 'timeout': 180},
  'port/ring': {'deps': [qr_port_dep], 'sources': port_eal},
  'port/vdev': {'deps': [qr_port_dep], 'sources': port_eal},
}
