# The configuration: one table of keys, read from a file, the environment and flags.

qr_config_sources = files(
  'address.c',
  'choice.c',
  'config.c',
  'control.c',
  'daemons.c',
  'devices.c',
  'finish.c',
  'hosts.c',
  'keys.c',
  'nodes.c',
  'parse.c',
  'paths.c',
  'print.c',
  'quantity.c',
  'security.c',
  'setting.c',
  'text.c',
  'tree.c',
  'value.c',
)
