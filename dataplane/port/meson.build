# Ports: ethdev, in-process rings, host sockets.

qr_port_sources = files(
  # one source per line, sorted
  'bell.c',
  'bond.c',
  'driver.c',
  'ether.c',
  'ether_open.c',
  'ether_start.c',
  'group.c',
  'host.c',
  'interface.c',
  'memif.c',
  'monitor.c',
  'plugin.c',
  'pool.c',
  'port.c',
  'raw.c',
  'ring.c',
  'vdev.c',
)
