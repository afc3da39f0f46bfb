# The cluster as its nodes tell it.

ctl_cluster_sources = files(
  'access.c',
  'admin.c',
  'cluster.c',
  'consumer_groups.c',
  'exposure.c',
  'gateways.c',
  'health.c',
  'history.c',
  'positions.c',
  'query.c',
  'rules.c',
  'status_json.c',
  'target.c',
  'transactions.c',
  'upgrade.c',
  'waiting.c',
  'warnings.c',
)
