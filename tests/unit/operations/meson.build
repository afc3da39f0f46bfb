unit_tests += {
  'operations/autopilot': {'deps': [ctl_operations_dep], 'sources': files('stage.c')},
  'operations/death': {'deps': [ctl_operations_dep], 'sources': files('stage.c')},
  'operations/drains': {'deps': [ctl_operations_dep], 'sources': files('stage.c')},
  'operations/driver': {'deps': [ctl_operations_dep], 'sources': files('stage.c'), 'tsan': true},
  'operations/failover': {'deps': [ctl_operations_dep], 'sources': files('stage.c')},
  'operations/leaders': {'deps': [ctl_operations_dep], 'sources': files('stage.c')},
  'operations/operations': {'deps': [ctl_operations_dep], 'sources': files('stage.c')},
  'operations/rebalance': {'deps': [ctl_operations_dep], 'sources': files('stage.c')},
}
