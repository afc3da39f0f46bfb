unit_tests += {
  'services/dns/hosts': {'deps': [ctl_dns_dep], 'tsan': true},
  'services/dns/zone': {'deps': [ctl_dns_dep]},
}
