ctl_dns_sources = files(
  'dns.c',
  'hosts.c',
  'limit.c',
  'message.c',
  'view.c',
  'zone.c',
)
ctl_dns_libraries = [dependency('ldns'), dependency('libidn2')]
