# libquorate: its state machine is pure (qr_client), its sockets are apart (qr_client_socket).

qr_client_sources = files(
  'protocol/candidate.c',
  'protocol/channels.c',
  'protocol/channels_receive.c',
  'protocol/fetcher.c',
  'protocol/fetcher_reorder.c',
  'protocol/flow.c',
  'protocol/machine.c',
  'protocol/mailbox.c',
  'protocol/member.c',
  'protocol/participant.c',
  'protocol/path_mtu.c',
  'protocol/producer.c',
  'protocol/producer_conditions.c',
  'protocol/producer_reply.c',
  'protocol/producer_send.c',
  'protocol/question.c',
  'protocol/read_window.c',
  'protocol/resolver.c',
  'protocol/route.c',
  'protocol/scheduler.c',
  'protocol/time_search.c',
  'protocol/transactor.c',
  'protocol/waitset.c',
  'state_machine/answers.c',
  'state_machine/appender.c',
  'state_machine/attendance.c',
  'state_machine/caller.c',
  'state_machine/control.c',
  'state_machine/duties.c',
  'state_machine/feed.c',
  'state_machine/format.c',
  'state_machine/head.c',
  'state_machine/initial.c',
  'state_machine/instance.c',
  'state_machine/letters.c',
  'state_machine/loader.c',
  'state_machine/outbox.c',
  'state_machine/requests.c',
  'state_machine/rules.c',
  'state_machine/saver.c',
  'state_machine/scanner.c',
  'state_machine/senders.c',
  'state_machine/steps.c',
  'state_machine/sweeper.c',
)

subdir('records')

qr_client_socket_sources = qr_client_records_sources + files(
  'auth/access.c',
  'auth/access_daemon.c',
  'auth/access_key.c',
  'auth/credentials.c',
  'auth/ticket_request.c',
  'core/append.c',
  'core/background.c',
  'core/batches.c',
  'core/client.c',
  'core/config.c',
  'core/discovery.c',
  'core/error.c',
  'core/layout.c',
  'core/lookup.c',
  'core/metadata.c',
  'core/prefetch_pool.c',
  'core/prefetcher.c',
  'core/query.c',
  'core/read.c',
  'core/wait.c',
  'daemons/authorization.c',
  'daemons/failover.c',
  'daemons/send.c',
  'http/address.c',
  'http/call.c',
  'http/exchange.c',
  'http/response.c',
  'net/asker.c',
  'net/endpoints.c',
  'net/node_client.c',
  'net/udp.c',
  'net/udp_addresses.c',
  'python/native/calls.c',
  'services/json.c',
  'services/registration.c',
  'services/services.c',
)

# What is installed stands alone: it is made of the sources, not of the archives.
libquorate_parts = static_library('quorate_parts',
  qr_base_sources, qr_wire_sources, qr_seal_sources, qr_host_sources, qr_config_sources, qr_keys_sources, files('../transport/cubic.c', '../transport/limiter.c', '../transport/replay.c'),
  qr_client_sources, qr_client_socket_sources,
  include_directories: qr_include,
  implicit_include_directories: false,
  dependencies: [isal_dep, ipsec_mb_dep, nettle_dep, threads_dep, curl_dep, jansson_dep, compression_dep],
  c_args: '-fno-lto', # objcopy cannot hide a symbol in bytecode
  gnu_symbol_visibility: 'hidden',
  pic: true,
)

# One object, in which only the public functions are global: a program that links libquorate.a may use our internal names.
libquorate_joined = custom_target(
  input: libquorate_parts,
  output: 'joined.o',
  command: cc.cmd_array() + ['-r', '-nostdlib', '-o', '@OUTPUT@', '-Wl,--whole-archive', '@INPUT@'],
)
libquorate_object = custom_target(
  input: libquorate_joined,
  output: 'libquorate.o',
  command: [find_program('objcopy'), '--localize-hidden', '@INPUT@', '@OUTPUT@'],
)

# Libraries by name: a package in quorate.pc would make even those programs need its headers that link dynamically.
libquorate_needs = [cc.find_library('isal'), ipsec_mb_dep, cc.find_library('nettle'), threads_dep]
libquorate_map = meson.current_source_dir() / 'libquorate.map'
libquorate = both_libraries('quorate', libquorate_object,
  dependencies: libquorate_needs,
  # nodelete: a thread that resolves a host name may outlive dlclose.
  link_args: ['-Wl,--version-script=' + libquorate_map, '-Wl,-z,nodelete'],
  link_depends: libquorate_map,
  link_language: 'c',
  version: meson.project_version(),
  soversion: '0',
  install: true,
)

libquorate_headers = ['quorate.h', 'quorate_background.h', 'quorate_elections.h', 'quorate_groups.h', 'quorate_machines.h', 'quorate_records.h', 'quorate_service.h', 'quorate_transactions.h', 'quorate_transport.h']
install_headers(libquorate_headers)

import('pkgconfig').generate(libquorate,
  name: 'quorate',
  description: 'client of the Quorate replicated log',
)
configure_file(input: 'quorate.pc.in', output: 'quorate.pc', configuration: {'version': meson.project_version(), 'source': meson.current_source_dir()})

if meson.is_subproject()
  # Copies, so that the other project sees the public headers and not their neighbours.
  foreach header : libquorate_headers
    configure_file(input: header, output: header, copy: true)
  endforeach
  quorate_dep = declare_dependency(
    compile_args: '-I' + meson.current_build_dir(),
    link_with: get_option('default_library') == 'static' ? libquorate.get_static_lib() : libquorate.get_shared_lib(),
  )
  meson.override_dependency('quorate', quorate_dep)
  subdir_done()
endif

# The examples are built as a user would build them, against the shared library and the public headers.
foreach name : ['append_and_read', 'greeter', 'keyed', 'store']
  set_variable(name + '_exe', executable(name, 'example' / name + '.c',
    include_directories: include_directories('.'),
    implicit_include_directories: false,
    link_with: libquorate.get_shared_lib(),
  ))
endforeach
