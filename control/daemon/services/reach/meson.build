ctl_reach_sources = files(
  'lookup.c',
  'reach.c',
  'trust.c',
)
