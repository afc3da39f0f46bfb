# quorate: the command line. All but its main is an archive, for the tests.
#
#   here      the table of commands, and the options that all of them take
#   api       requests to control daemons through libquorate's client, and the login file
#   cluster   commands for logs, members, nodes and operations
#   config    commands for the configuration and for contexts
#   dev       a cluster on this machine, for development
#   doctor    what this machine can do
#   identity  commands for logins, users, clients, roles, tokens, keys and the audit
#   records   append and read
#   services  commands for services
#   setup     prepares this machine for a node
#   terminal  lists, questions, progress and signals
#   watch     status, top, groups and events

subdir('records')

ctl_cli_sources = ctl_cli_records_sources + files(
  'arguments.c',
  'command.c',
  'command_help.c',
  'completion.c',
  'launch.c',
  'options.c',
  'options_cluster.c',
  'api/addresses.c',
  'api/api.c',
  'api/api_answer.c',
  'api/api_feed.c',
  'api/api_open.c',
  'api/api_relay.c',
  'api/api_transfer.c',
  'api/credentials.c',
  'api/provider.c',
  'cluster/admin.c',
  'cluster/growth.c',
  'cluster/link.c',
  'cluster/log.c',
  'cluster/log_change.c',
  'cluster/log_trim.c',
  'cluster/member.c',
  'cluster/member_change.c',
  'cluster/member_list.c',
  'cluster/node.c',
  'cluster/node_change.c',
  'cluster/node_join.c',
  'cluster/operation.c',
  'cluster/operation_follow.c',
  'cluster/scrub.c',
  'cluster/scrub_report.c',
  'cluster/scrub_state.c',
  'config/config.c',
  'config/config_init.c',
  'config/config_problems.c',
  'config/context.c',
  'config/context_run.c',
  'config/own.c',
  'dev/dev.c',
  'dev/home.c',
  'dev/processes.c',
  'doctor/doctor.c',
  'doctor/doctor_cpu.c',
  'doctor/doctor_disk.c',
  'doctor/doctor_kernel.c',
  'doctor/doctor_memory.c',
  'doctor/doctor_network.c',
  'doctor/doctor_report.c',
  'doctor/machine.c',
  'identity/audit.c',
  'identity/auth.c',
  'identity/cluster_key.c',
  'identity/login.c',
  'identity/redirect.c',
  'identity/thing.c',
  'identity/thing_client.c',
  'identity/thing_issuer.c',
  'identity/thing_role.c',
  'identity/thing_user.c',
  'identity/token.c',
  'services/call.c',
  'services/describe.c',
  'services/figures.c',
  'services/keep.c',
  'services/list.c',
  'services/register.c',
  'services/service.c',
  'services/top.c',
  'services/watch.c',
  'setup/plan.c',
  'setup/setup.c',
  'setup/setup_card.c',
  'setup/setup_disk.c',
  'setup/setup_kernel.c',
  'terminal/confirm.c',
  'terminal/interrupt.c',
  'terminal/progress.c',
  'terminal/rows.c',
  'terminal/secrets.c',
  'watch/events.c',
  'watch/group.c',
  'watch/status.c',
  'watch/status_table.c',
  'watch/top.c',
  'watch/top_view.c',
)

quorate_sources = files('main.c')
