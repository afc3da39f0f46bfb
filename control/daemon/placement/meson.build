# Chooses the nodes for partitions' replicas and leaders, and the autopilot's next action.

ctl_placement_sources = files('disks.c', 'placement.c', 'planner.c')
