# Polls all nodes, and publishes immutable pictures of the cluster.

ctl_watch_sources = files('watch.c')
