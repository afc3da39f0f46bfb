# One binary per source. The name is the path of the source below its top-level folder; the test is NAME_test.c.
#
# Each folder lists its own, as name: {deps: [...]}; the fields are described in tests/meson.build.

port_eal = files('port/eal.c')
packet_flat = files('packet/flat.c')
client_fake = files('client/protocol/fake.c')
wire_sample = files('wire/sample.c')
control_fake_node = files('control/fake_node.c')
control_http_rig = files('control/http_client.c', 'control/http_rig.c')
control_records = files('control/records.c')
control_requests = files('control/requests.c')
check_oracle = files('check/oracle.c')

quorate_bench_test_deps = [qr_base_dep, qr_wire_dep, jansson_dep]

api_fake_exe = executable('api-fake', files('control/api_fake.c', 'control/fake_daemon.c'),
  include_directories: qr_include,
  implicit_include_directories: false,
  dependencies: ctl_api_dep,
)

unit_tests = {}

subdir('quorated')
subdir('base')
subdir('bench')
subdir('check')
subdir('cli')
subdir('client')
subdir('records')
subdir('config')
subdir('control')
subdir('gate')
subdir('host')
subdir('identity')
subdir('kafka/coordinator')
subdir('kafka/handlers')
subdir('kafka/protocol')
subdir('keys')
subdir('lcore')
subdir('ledger')
subdir('lines')
subdir('node')
subdir('partition')
subdir('oauth')
subdir('operations')
subdir('packet')
subdir('port')
subdir('raft')
subdir('reconciler')
subdir('scenario')
subdir('seal')
subdir('services')
subdir('soak')
subdir('storage')
subdir('recovery')
subdir('token')
subdir('transport')
subdir('wire')
