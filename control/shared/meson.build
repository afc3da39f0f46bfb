# What several programs of the control plane use. Nothing here includes a program.
foreach folder : ['base', 'cluster', 'membership', 'token', 'tls', 'records', 'registry', 'services', 'api', 'kafka']
  subdir(folder)
endforeach
