unit_tests += {
  'oauth/pace': {'deps': [ctl_oauth_dep]},
  'oauth/redirect': {'deps': [ctl_oauth_dep]},
}
