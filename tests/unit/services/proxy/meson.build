unit_tests += {
  'services/proxy/headers': {'deps': [ctl_proxy_dep]},
  'services/proxy/reply': {'deps': [ctl_proxy_dep]},
  'services/proxy/target': {'deps': [ctl_proxy_dep]},
}
