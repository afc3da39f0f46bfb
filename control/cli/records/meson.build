ctl_cli_records_sources = files(
  'acks.c',
  'append.c',
  'base64.c',
  'channel.c',
  'lines.c',
  'read.c',
)
