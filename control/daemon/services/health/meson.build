ctl_health_sources = files(
  'checks.c',
  'health.c',
  'leases.c',
  'peers.c',
  'prober.c',
  'report.c',
  'tracks.c',
  'warden.c',
)
