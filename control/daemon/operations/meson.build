# What the controller runs: changes of members, drains, rebalances and transfers of leadership.

ctl_operations_sources = files(
  'autopilot.c',
  'deletions.c',
  'drain.c',
  'drain_left.c',
  'drain_place.c',
  'driver.c',
  'failover.c',
  'hosts.c',
  'leaders.c',
  'notes.c',
  'operations.c',
  'rebalance.c',
  'task.c',
  'task_end.c',
  'widen.c',
)
