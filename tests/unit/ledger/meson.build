unit_tests += {
  'ledger/control_codec': {'deps': [ctl_ledger_dep]},
  'ledger/ends': {'deps': [ctl_ledger_dep]},
  'ledger/ledger': {'deps': [ctl_ledger_dep], 'sources': control_fake_node, 'tsan': true},
  'ledger/seed': {'deps': [ctl_ledger_dep], 'sources': control_records},
}
