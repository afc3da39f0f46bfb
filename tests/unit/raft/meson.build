unit_tests += {
  'raft/accept': {'deps': [qr_raft_dep], 'sources': files('../../paper/harness/rig.c')},
  'raft/terms': {'deps': [qr_raft_dep]},
}
