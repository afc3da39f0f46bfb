unit_tests += {
  'token/invitation': {'deps': [ctl_token_dep]},
  'token/issuer': {'deps': [ctl_token_dep]},
  'token/issuers': {'deps': [ctl_token_dep], 'sources': files('provider.c'), 'tsan': true},
  'token/secret': {'deps': [ctl_token_dep]},
  'token/token': {'deps': [ctl_token_dep]},
}

unit_tests += interop_tests
