# HTTP: server, problem documents, limits, the check of authorisation.

ctl_http_sources = files(
  'answer.c',
  'authorize.c',
  'budget.c',
  'channel.c',
  'duplex.c',
  'exchange.c',
  'field.c',
  'intake.c',
  'link.c',
  'listen.c',
  'media.c',
  'peer.c',
  'problem.c',
  'query.c',
  'request.c',
  'route.c',
  'server.c',
  'sorter.c',
)
