# libquorate: its state machine is pure (qr_client), its sockets are apart (qr_client_socket).

qr_client_sources = files(
  'channels.c',
  'channels_open.c',
  'consumer.c',
  'machine.c',
  'producer.c',
  'question.c',
  'reply.c',
  'route.c',
  'send.c',
  'slice.c',
)

subdir('records')

qr_client_socket_sources = qr_client_records_sources + files(
  'access.c',
  'access_daemon.c',
  'access_key.c',
  'call.c',
  'credentials.c',
  'daemons.c',
  'daemons_proof.c',
  'daemons_send.c',
  'listener.c',
  'loaded.c',
  'post.c',
  'quorate.c',
  'quorate_config.c',
  'quorate_producer.c',
  'quorate_reader.c',
  'quorate_register.c',
  'quorate_service.c',
  'response.c',
  'service_json.c',
  'udp.c',
)

# What is installed stands alone: it is made of the sources, not of the archives.
libquorate_map = meson.current_source_dir() / 'libquorate.map'
libquorate = both_libraries('quorate',
  qr_base_sources, qr_wire_sources, qr_seal_sources, qr_keys_sources, files('../transport/replay.c'),
  qr_client_sources, qr_client_socket_sources,
  include_directories: qr_include,
  implicit_include_directories: false,
  dependencies: [isal_dep, ipsec_mb_dep, nettle_dep, threads_dep],
  # Their headers alone: as dependencies they would stand in quorate.pc, and every user would link them.
  c_args: ['-idirafter' + dependency('libcurl').get_variable(pkgconfig: 'includedir'),
           '-idirafter' + dependency('jansson').get_variable(pkgconfig: 'includedir')],
  gnu_symbol_visibility: 'hidden',
  link_args: '-Wl,--version-script=' + libquorate_map,
  link_depends: libquorate_map,
  version: meson.project_version(),
  soversion: '0',
  install: true,
)

install_headers('quorate.h', 'quorate_service.h')

import('pkgconfig').generate(libquorate,
  name: 'quorate',
  description: 'client of the Quorate replicated log',
)

# The examples are built as a user would build them, against the shared library and the public header.
append_and_read_exe = executable('append_and_read', 'example/append_and_read.c',
  include_directories: include_directories('.'),
  implicit_include_directories: false,
  link_with: libquorate.get_shared_lib(),
)
greeter_exe = executable('greeter', 'example/greeter.c',
  include_directories: include_directories('.'),
  implicit_include_directories: false,
  link_with: libquorate.get_shared_lib(),
)
