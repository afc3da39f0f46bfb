# quorate-log: backups, the archive and restores. storage/meson.build links the program.

ctl_recovery_sources = files('keys.c', 'one_log.c', 'order.c')
ctl_recovery_libraries = [qr_store_io_dep, qr_keys_dep, qr_client_socket_dep, expat_dep, jansson_dep, nettle_dep, zstd_dep]
foreach folder : ['bucket', 'replica', 'cut', 'archive', 'inspect', 'backup', 'restore', 'upload', 'policy', 'serve']
  subdir(folder)
endforeach

quorate_log_sources = files('main.c')
