registry_rig = files('rig.c')

unit_tests += {
  'services/registry/limits': {'deps': [ctl_registry_dep], 'sources': registry_rig, 'timeout': 300, 'asan': false, 'long': true},
  'services/registry/order': {'deps': [ctl_registry_dep]},
  'services/registry/registration': {'deps': [ctl_registry_dep], 'sources': registry_rig},
  'services/registry/registry': {'deps': [ctl_registry_dep], 'sources': registry_rig},
  'services/registry/snapshot': {'deps': [ctl_registry_dep, threads_dep], 'sources': registry_rig, 'tsan': true},
}
