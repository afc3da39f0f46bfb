# Who belongs to a log, and what a change of that means.

ctl_membership_sources = files(
  'change.c',
  'change_prepare.c',
  'change_rehearse.c',
  'close.c',
  'marks.c',
  'plan.c',
  'report.c',
  'report_plan.c',
  'report_view.c',
  'request.c',
  'view.c',
)
