# quorate-controld: the files here start and stop the parts in the folders below, which do not include them.

foreach folder : ['compaction', 'identity', 'state', 'http', 'web', 'watch', 'placement', 'ledger', 'runtime', 'reconciler', 'operations', 'gate',
                  'archiver', 'oauth', 'services', 'metrics', 'api']
  subdir(folder)
endforeach

ctl_daemon_sources = files(
  'claim.c',
  'cleaner.c',
  'expiry.c',
  'options.c',
)

quorate_controld_sources = files('main.c')
