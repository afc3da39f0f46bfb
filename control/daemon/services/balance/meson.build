# Which instance gets a call, and the figures of calls.

ctl_balance_sources = files(
  'balance.c',
  'breaker.c',
  'choose.c',
  'lottery.c',
  'pool.c',
  'trips.c',
  'usage.c',
)
