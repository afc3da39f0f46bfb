# The prefixes of logs that hold only whole transactions. Pure.

qr_cut_sources = files('cut.c', 'gather.c', 'match.c')
