# Chooses the nodes for partitions' replicas and leaders.

ctl_placement_sources = files('placement.c')
