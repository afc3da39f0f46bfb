# The registry of services: a deterministic state machine. No I/O, no clock.

ctl_registry_sources = files(
  'freeze.c',
  'instance.c',
  'invariants.c',
  'order.c',
  'outcomes.c',
  'owners.c',
  'record.c',
  'registration.c',
  'registry.c',
  'reports.c',
  'restore.c',
  'text.c',
)

# for durations such as "10s"
ctl_registry_libraries = [qr_config_dep]
