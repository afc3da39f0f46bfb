# The prefixes of logs that hold only whole transactions. Pure.

ctl_cut_sources = files('cut.c', 'gather.c', 'match.c')
