unit_tests += {
  'quorated/options': {'deps': [qr_config_dep], 'sources': files('../../../dataplane/quorated/options.c')},
}
