ctl_gateway_sources += files(
  'connection.c',
  'fanout.c',
  'gateway.c',
  'greeting.c',
  'names.c',
  'nat.c',
  'node_cache.c',
  'peers.c',
  'prefetch.c',
  'request.c',
  'throttle.c',
  'worker.c',
)
