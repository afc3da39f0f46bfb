# Services: register, lookup, call, monitor.

subdir('reach')
subdir('catalog')
subdir('health')
subdir('balance')
subdir('proxy')
subdir('monitor')
subdir('dns')
subdir('files')
subdir('routes')
subdir('simple')
