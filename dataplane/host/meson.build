# What a process asks of its operating system: clocks, host names, listeners, text files, and libraries that are loaded on demand.

qr_host_sources = files(
  'file.c',
  'hostname.c',
  'ini.c',
  'listener.c',
  'loaded.c',
  'percent.c',
  'reason.c',
  'text.c',
)
