subdir('shared')
subdir('daemon')
subdir('cli')
subdir('gateway')
subdir('recovery')

cluster_uses = ['ctl_base', 'ctl_cluster', 'ctl_membership']
client_uses = ['qr_client', 'qr_client_socket']
ctl_api_libraries = ctl_simple_libraries

# [archive, sources, what it may use]: one row per folder, as in dataplane/. A folder names the libraries
# that it alone uses in ARCHIVE_libraries.
foreach row : [
  ['ctl_base', ctl_base_sources, ['qr_base', 'qr_wire', 'qr_seal', 'qr_client_socket', 'jansson', 'curl', 'threads']],
  ['ctl_cluster', ctl_cluster_sources, ['ctl_base', 'qr_config', 'qr_keys'] + client_uses],
  ['ctl_membership', ctl_membership_sources, ['ctl_base', 'ctl_cluster']],
  ['ctl_token', ctl_token_sources, ['ctl_base', 'threads']],
  ['ctl_tls', ctl_tls_sources, ['ctl_base', 'qr_keys', 'threads']],
  ['ctl_record_forms', ctl_record_forms_sources, ['ctl_base', 'qr_config', 'nettle']],
  ['ctl_registry', ctl_registry_sources, ['ctl_base']],
  ['ctl_actions', ctl_actions_sources, ['ctl_cluster', 'ctl_registry']],
  ['ctl_folder', ctl_folder_sources, ['ctl_registry']],
  ['ctl_kafka_coordinator', ctl_kafka_coordinator_sources, ['qr_base', 'jansson']],
  ['ctl_kafka', ctl_kafka_sources, ['ctl_kafka_coordinator', 'ctl_base']],

  ['ctl_compaction', ctl_compaction_sources, ['ctl_base', 'qr_keys', 'xxhash', 'zstd'] + client_uses],
  ['ctl_identity', ctl_identity_sources, ['ctl_base']],
  ['ctl_state', ctl_state_sources, ['ctl_base', 'ctl_identity']],
  ['ctl_web', ctl_web_sources, []],
  ['ctl_http', ctl_http_sources, ['ctl_tls', 'microhttpd']],
  ['ctl_watch', ctl_watch_sources, cluster_uses + ['ctl_state', 'threads']],
  ['ctl_placement', ctl_placement_sources, ['ctl_cluster', 'ctl_state']],
  ['ctl_ledger', ctl_ledger_sources, ['ctl_watch'] + client_uses],
  ['ctl_runtime', ctl_runtime_sources, ['ctl_ledger', 'ctl_placement', 'ctl_http']],
  ['ctl_reconciler', ctl_reconciler_sources, ['ctl_runtime', 'qr_lines']],
  ['ctl_operations', ctl_operations_sources, ['ctl_runtime']],
  ['ctl_gate', ctl_gate_sources, ['ctl_reconciler', 'ctl_token']],
  ['ctl_archiver', ctl_archiver_sources, ['ctl_gate']],
  ['ctl_oauth', ctl_oauth_sources, ['ctl_gate']],
  ['ctl_reach', ctl_reach_sources, ['ctl_runtime']],
  ['ctl_catalog', ctl_catalog_sources, ['ctl_reconciler', 'ctl_registry']],
  ['ctl_health', ctl_health_sources, ['ctl_catalog', 'ctl_reach']],
  ['ctl_balance', ctl_balance_sources, ['ctl_catalog']],
  ['ctl_proxy', ctl_proxy_sources, ['ctl_balance', 'ctl_reach', 'ctl_oauth']],
  ['ctl_monitor', ctl_monitor_sources, ['ctl_balance', 'ctl_health']],
  ['ctl_dns', ctl_dns_sources, ['ctl_catalog', 'ctl_gate', 'ctl_reach']],
  ['ctl_files', ctl_files_sources, ['ctl_folder', 'ctl_catalog', 'ctl_reach', 'ctl_gate']],
  ['ctl_metrics', ctl_metrics_sources,
   ['ctl_archiver', 'ctl_monitor', 'ctl_dns', 'ctl_files', 'jemalloc']],
  ['ctl_api', ctl_api_sources + ctl_routes_sources + ctl_simple_sources,
   ['ctl_actions', 'ctl_operations', 'ctl_oauth', 'ctl_metrics', 'ctl_web', 'ctl_proxy', 'ctl_dns', 'ctl_files', 'ctl_record_forms', 'ctl_kafka']],
  ['ctl_daemon', ctl_daemon_sources, ['ctl_api', 'ctl_compaction']],

  ['ctl_cli', ctl_cli_sources, cluster_uses + client_uses + ['ctl_actions', 'ctl_token', 'ctl_folder', 'ctl_record_forms', 'ctl_tls']],
  ['ctl_gateway', ctl_gateway_sources, ['ctl_kafka', 'ctl_cluster', 'ctl_tls']],
  ['ctl_cut', ctl_cut_sources, ['qr_partition']],
  ['ctl_recovery', ctl_recovery_sources, ['ctl_cut']],
]
  uses = get_variable(row[0] + '_libraries', [])
  foreach use : row[2]
    uses += get_variable(use + '_dep')
  endforeach
  archive = static_library(row[0], row[1],
    c_args: '-DQUORATE_BINDIR="@0@"'.format(get_option('prefix') / get_option('bindir')),
    include_directories: qr_include,
    dependencies: uses,
    implicit_include_directories: false,
  )
  set_variable(row[0] + '_dep', declare_dependency(link_with: archive, include_directories: qr_include,
    dependencies: uses))
endforeach

quorate_exe = executable('quorate', quorate_sources,
  dependencies: [ctl_cli_dep, jemalloc_dep],
  implicit_include_directories: false,
  install: true,
)

quorate_controld_exe = executable('quorate-controld', quorate_controld_sources,
  dependencies: [ctl_daemon_dep, qr_notify_dep, jemalloc_dep],
  implicit_include_directories: false,
  install: true,
)

quorate_kafka_exe = executable('quorate-kafka', quorate_kafka_sources,
  dependencies: [ctl_gateway_dep, qr_notify_dep, jemalloc_dep],
  implicit_include_directories: false,
  install: true,
)
