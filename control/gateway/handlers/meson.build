ctl_gateway_sources += files(
  'convert.c',
  'fetch.c',
  'list_offsets.c',
  'metadata.c',
  'produce.c',
  'sender.c',
  'sequences.c',
  'time_search.c',
)
