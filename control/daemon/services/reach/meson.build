ctl_reach_sources = files(
  'reach.c',
  'trust.c',
)
