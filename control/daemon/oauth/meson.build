# The control daemon as an OAuth 2.0 provider.

ctl_oauth_sources = files(
  'authorize.c',
  'callee.c',
  'discovery.c',
  'endpoint.c',
  'form.c',
  'grants.c',
  'inquiry.c',
  'pace.c',
  'provider.c',
  'redirect.c',
  'routes.c',
  'signer.c',
)
