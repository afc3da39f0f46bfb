# quorate-check: is a recorded history linearizable? The models and the reading of histories are an archive, for the
# simulator and the tests.

check_models = static_library('check_models',
  files(
    'history.c',
    'json.c',
    'judge.c',
    'log_append_form.c',
    'log_fence_form.c',
    'log_form.c',
    'log_length.c',
    'log_memo.c',
    'log_model.c',
    'log_place.c',
    'log_problem.c',
    'log_read_form.c',
    'log_walk.c',
    'memory.c',
    'register_form.c',
    'register_plan.c',
    'register_search.c',
    'register_state.c',
    'register_visited.c',
    'register_window.c',
    'report.c',
    'values.c',
  ),
  include_directories: qr_include,
  dependencies: qr_base_dep,
  implicit_include_directories: false,
)
check_models_dep = declare_dependency(link_with: check_models, include_directories: qr_include,
  dependencies: [qr_base_dep, cc.find_library('m')])

quorate_check_exe = executable('quorate-check', files('main.c'),
  dependencies: check_models_dep,
  implicit_include_directories: false,
  install: true,
)

# quorate-record: clients of a running cluster that write such a history.
quorate_record_exe = executable('quorate-record', files('record/client.c', 'record/lines.c', 'record/main.c'),
  include_directories: qr_include,
  dependencies: [qr_client_socket_dep, qr_base_dep, threads_dep],
  implicit_include_directories: false,
  install: true,
)
