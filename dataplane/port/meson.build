# Ports: ethdev, in-process rings, host sockets.

qr_port_sources = files(
  # one source per line, sorted
  'bell.c',
  'ether.c',
  'ether_open.c',
  'group.c',
  'host.c',
  'memif.c',
  'plugin.c',
  'pool.c',
  'port.c',
  'ring.c',
  'vdev.c',
)
