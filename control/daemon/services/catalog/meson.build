# A daemon's copy of the registry, and the log `_services` behind it.

ctl_catalog_sources = files(
  'catalog.c',
  'checkpoint.c',
  'copy.c',
  'founding.c',
  'upkeep.c',
)
