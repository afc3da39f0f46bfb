project('quorate', 'c',
  version: '0.6.0',
  license: 'Apache-2.0',
  meson_version: '>=0.61.2',
  default_options: [
    'c_std=gnu2x',
    'buildtype=debugoptimized',
    'warning_level=2',
  ],
)

cc = meson.get_compiler('c')
is_x86 = host_machine.cpu_family() == 'x86_64'
is_arm64 = host_machine.cpu_family() == 'aarch64'
docdir = get_option('prefix') / get_option('datadir') / 'doc/quorate'

# Code writes #include "consensus/raft/raft.h": the only include root is the repository's.
qr_include = include_directories('.')

least_march = is_x86 ? 'x86-64-v2' : 'armv8-a+crc'
march = get_option('march') == 'auto' ? least_march : get_option('march')
machine_args = is_x86 or is_arm64 ? ['-march=' + march] : []
# Nodes and seeds must compute as on x86-64, which has a signed `char`, and fuses no floating-point operations.
machine_args += is_x86 ? [] : ['-fsigned-char', '-ffp-contract=off']

add_project_arguments(
  '-Wconversion',
  '-Wshadow',
  '-Wstrict-prototypes',
  '-Wmissing-prototypes',
  '-Wvla',
  '-Wswitch-enum',
  '-Wundef',
  '-Wformat=2',
  machine_args,
  '-D_GNU_SOURCE',
  '-DQUORATE_VERSION="@0@"'.format(meson.project_version()),
  '-DQUORATE_DOCDIR="@0@"'.format(docdir),
  language: 'c',
)

# Without the checkout's path in their debug information, ccache can reuse these objects in any checkout.
if get_option('b_sanitize') != 'none'
  add_project_arguments('-fdebug-prefix-map=@0@=.'.format(meson.project_source_root()), language: 'c')
endif

# Every object tells libFuzzer which of its edges were taken.
if get_option('fuzzers')
  add_project_arguments('-fsanitize=fuzzer-no-link', '-fno-sanitize-recover=undefined', language: 'c')
endif

# Dependencies of the client library, in versions that RHEL 9 and Ubuntu 22.04 have. The reason for each is in docs/DECISIONS.md.
isal_dep = dependency('libisal', version: '>=2.30')
has_ipsec_mb = is_x86 and cc.compiles('#include <intel-ipsec-mb.h>\n_Static_assert(IMB_VERSION_NUM >= IMB_VERSION(1, 3, 0), "");', name: 'intel-ipsec-mb 1.3')
ipsec_mb_dep = has_ipsec_mb ? cc.find_library('IPSec_MB') : declare_dependency()
add_project_arguments(has_ipsec_mb ? [] : ['-DSEAL_GCM_PORTABLE'], language: 'c')
nettle_dep = dependency('nettle', version: '>=3.7')
jansson_dep = dependency('jansson', version: '>=2.13')
curl_dep = dependency('libcurl', version: '>=7.74').partial_dependency(compile_args: true, includes: true) # it is loaded when needed
threads_dep = dependency('threads')

# A project that embeds Quorate wants the library, unless it asks for more.
programs = get_option('programs').require(is_x86 or is_arm64, error_message: 'the programs run only on x86-64 and arm64')
with_programs = not programs.disable_auto_if(meson.is_subproject()).disabled()

# The compressions of Kafka's batches, which are loaded when needed. The library alone also builds without them.
compression_headers = []
foreach name : ['zlib', 'snappy', 'liblz4', 'libzstd']
  compression_headers += dependency(name, required: with_programs).partial_dependency(compile_args: true, includes: true)
endforeach
compression_dep = declare_dependency(dependencies: compression_headers)

if not with_programs
  foreach folder : ['consensus/base', 'consensus/wire', 'consensus/seal', 'dataplane/host', 'dataplane/config', 'dataplane/keys', 'dataplane/client']
    subdir(folder)
  endforeach
  subdir_done()
endif

# Dependencies of the programs.
assert(meson.version().version_compare('>=1.0.0'), 'the programs need meson 1.0; -Dprograms=disabled builds only the library')
assert(has_ipsec_mb or not is_x86, 'the programs need intel-ipsec-mb 1.3; -Dprograms=disabled builds only the library')
dependency('nettle', version: '>=3.8')
dependency('libcurl', version: '>=7.88')
seccomp_dep = dependency('libseccomp', version: '>=2.5')
uring_dep = dependency('liburing', version: '>=2.3')
xxhash_dep = dependency('libxxhash', version: '>=0.8.0').partial_dependency(compile_args: true, includes: true) # inlined
zstd_dep = dependency('libzstd', version: '>=1.5')
urcu_dep = dependency('liburcu-qsbr', version: '>=0.13')
jemalloc_dep = dependency('jemalloc', version: '>=5.3')
expat_dep = dependency('expat', version: '>=2.4')
microhttpd_dep = dependency('libmicrohttpd', version: '>=0.9.75')
cmocka_dep = dependency('cmocka', version: '>=1.1.5', required: get_option('tests').disable_auto_if(meson.is_subproject()))
with_tests = cmocka_dep.found()

# DPDK as system headers, without its -march (ours is a superset), and with rte_config.h only for those who ask.
dpdk_lib = dependency('libdpdk', version: '>=22.11')
sys_root = meson.get_external_property('sys_root', '')
pkg_config = sys_root == '' ? {} : {'PKG_CONFIG_SYSROOT_DIR': sys_root, 'PKG_CONFIG_LIBDIR': ':'.join(meson.get_external_property('pkg_config_libdir'))}
dpdk_cflags = run_command(find_program('pkg-config', native: true), '--cflags-only-I', 'libdpdk',
  env: pkg_config, check: true).stdout().strip()
dpdk_args = ['-include', 'rte_config.h']
foreach flag : dpdk_cflags.split()
  dpdk_args += '-isystem' + flag.substring(2)
endforeach
dpdk_dep = declare_dependency(
  compile_args: dpdk_args,
  dependencies: dpdk_lib.partial_dependency(link_args: true, links: true),
)

subdir('consensus')
foreach folder : ['storage/format', 'storage/engine', 'storage/journal', 'storage/io', 'dataplane', 'control', 'storage']
  subdir(folder)
endforeach
if with_tests or get_option('b_pgo') != 'off'
  subdir('tests/bench/packets')
endif
if with_tests
  subdir('tests')
endif
subdir('docs')

# What an operator runs and reads: a third of the steps of a whole build, most of which are tests.
alias_target('product', quorate_exe, quorated_exe, quorate_bench_exe, quorate_controld_exe, quorate_kafka_exe, quorate_log_exe,
  man_targets, libquorate.get_shared_lib())

subdir('scripts/systemd')
subdir('scripts/installed')
