ctl_proxy_sources = files(
  'dial.c',
  'dock.c',
  'explain.c',
  'fetch.c',
  'headers.c',
  'life.c',
  'plan.c',
  'relay.c',
  'reply.c',
  'target.c',
  'trace.c',
  'trip.c',
)
