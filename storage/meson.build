# Programs and scripts expect quorate-log in this folder of the build. Its sources are in control/recovery, so the top-level
# meson.build comes here after control/. Each folder below builds its own archive.

quorate_log_exe = executable('quorate-log', quorate_log_sources,
  dependencies: ctl_recovery_dep,
  implicit_include_directories: false,
  install: true,
)
