# quorate-controld: starts and stops the parts in the other folders, none of which includes this one.

ctl_daemon_sources = files(
  'claim.c',
  'cleaner.c',
  'expiry.c',
  'options.c',
)

quorate_controld_sources = files('main.c')
