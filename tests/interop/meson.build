# Tokens against the vectors of the RFCs, against what must be refused, and against other implementations.

jwt_exes = []
foreach name : ['verify', 'sign']
  jwt_exes += executable('jwt-' + name, files('jwt_' + name + '.c'),
    include_directories: qr_include,
    implicit_include_directories: false,
    dependencies: ctl_token_dep,
  )
endforeach

interop_tests = {}
foreach name : ['peers', 'refusals', 'vectors']
  interop_tests += {'token/' + name: {
    'script': files(name + '.py'),
    'needs': jwt_exes,
    'tools': ['jose'],
    'env': {'PYTHONDONTWRITEBYTECODE': '1'},
    'timeout': 180,
  }}
endforeach
