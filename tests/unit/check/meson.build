unit_tests += {
  'check/command': {'script': files('command.sh'), 'needs': [quorate_check_exe]},
  'check/histories': {'deps': [check_models_dep]},
  'check/json': {'deps': [check_models_dep]},
  'check/large': {'deps': [check_models_dep], 'sources': check_oracle, 'timeout': 180, 'gate': true},
  'check/log_memo': {'deps': [check_models_dep]},
  'check/log_model': {'deps': [check_models_dep], 'sources': check_oracle},
  'check/register_model': {'deps': [check_models_dep], 'sources': check_oracle},
  'check/register_visited': {'deps': [check_models_dep]},
}
