# The replicated state of a partition, without a node.

unit_tests += {
  'partition/aborts': {'deps': [qr_partition_dep]},
  'partition/fence': {'deps': [qr_partition_dep]},
  'partition/large': {'deps': [qr_partition_dep]},
  'partition/row_map': {'deps': [qr_partition_dep]},
  'partition/sessions': {'deps': [qr_partition_dep]},
  'partition/sessions_image': {'deps': [qr_partition_dep]},
  'partition/sessions_model': {'deps': [qr_partition_dep]},
  'partition/state': {'deps': [qr_partition_dep]},
  'partition/state_model': {'deps': [qr_partition_dep]},
  'partition/transactions': {'deps': [qr_partition_dep]},
}
