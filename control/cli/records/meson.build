ctl_cli_records_sources = files(
  'append.c',
  'base64.c',
  'channel.c',
  'format.c',
  'input.c',
  'ledger.c',
  'lines.c',
  'moment.c',
  'output.c',
  'read.c',
  'summary.c',
)
