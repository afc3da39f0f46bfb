# What a process asks of its operating system: clocks, host names, listeners, and libraries that are loaded on demand.

qr_host_sources = files(
  'hostname.c',
  'listener.c',
  'loaded.c',
  'reason.c',
)
