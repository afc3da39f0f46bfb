unit_tests += {
  'reconciler/diff': {'deps': [ctl_reconciler_dep]},
  'reconciler/missing': {'deps': [ctl_reconciler_dep]},
}
