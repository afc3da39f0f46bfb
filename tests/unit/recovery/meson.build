# logs.c writes data directories for quorate-log. The simulator uses the cut's rig too.

cut_rig = files('cut/rig.c')
recovery_command_test = {'deps': [qr_store_io_dep], 'sources': store_files + files('logs.c'), 'needs': [quorate_log_exe]}

unit_tests += {
  'recovery/archive/sim': {'deps': [ctl_recovery_dep], 'sources': files('archive/bucket.c', 'archive/nodes.c', 'archive/oracle.c', 'archive/world.c'), 'timeout': 300},
  'recovery/backup': recovery_command_test,
  'recovery/bounds': {'deps': [ctl_recovery_dep]},
  'recovery/choice': {'deps': [ctl_recovery_dep], 'sources': files('../storage/backup_sample.c')},
  'recovery/cut/cut': {'deps': [ctl_cut_dep], 'sources': cut_rig},
  'recovery/pace': {'deps': [ctl_recovery_dep]},
  'recovery/point': {'deps': [ctl_recovery_dep]},
  'recovery/s3_parse': {'deps': [ctl_recovery_dep]},
  'recovery/sealed': {'deps': [ctl_recovery_dep]},
  'recovery/tool': recovery_command_test,
}
