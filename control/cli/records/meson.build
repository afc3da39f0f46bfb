ctl_cli_records_sources = files(
  'append.c',
  'base64.c',
  'connection.c',
  'format.c',
  'input.c',
  'lines.c',
  'moment.c',
  'output.c',
  'read.c',
  'summary.c',
  'tracker.c',
)
