# How services are doing, for people.

ctl_monitor_sources = files(
  'report.c',
  'sentence.c',
  'survey.c',
)
