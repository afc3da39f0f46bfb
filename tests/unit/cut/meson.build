# The cut for whole transactions. The simulator uses the rig too.

cut_rig = files('rig.c')

unit_tests += {'cut/cut': {'deps': [qr_cut_dep], 'sources': cut_rig}}
