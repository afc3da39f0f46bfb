ctl_simple_sources = files(
  'actions.c',
  'simple.c',
  'soap_read.c',
  'soap_write.c',
)
ctl_simple_libraries = [expat_dep, dependency('nettle')]
