# What Prometheus is told.

ctl_metrics_sources = files(
  'archive.c',
  'ask.c',
  'cluster.c',
  'consumer_groups.c',
  'cores.c',
  'daemon.c',
  'figures.c',
  'gateway.c',
  'lag.c',
  'metrics.c',
  'node.c',
  'page.c',
  'print.c',
  'registry.c',
  'replicas.c',
  'services.c',
)
