identity_rig = control_records + files('rig.c')

unit_tests += {
  'identity/logins': {'deps': [ctl_state_dep], 'sources': identity_rig},
  'identity/password': {'deps': [ctl_identity_dep], 'tsan': true, 'timeout': 180},
  'identity/properties': {'deps': [ctl_state_dep], 'sources': control_requests, 'timeout': 180, 'gate': true},
  'identity/revocations': {'deps': [ctl_state_dep], 'sources': identity_rig, 'timeout': 180},
  'identity/rights': {'deps': [ctl_state_dep], 'sources': identity_rig},
  'identity/things': {'deps': [ctl_state_dep], 'sources': identity_rig},
}
