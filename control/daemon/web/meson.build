# The page, embedded. control/daemon/api uses ctl_embed for the description of its routes, too.

ctl_embed = find_program('embed')

ctl_web_files = files(
  'access.js',
  'api.js',
  'audit.js',
  'charts.js',
  'coordination.js',
  'dialog.js',
  'dialogs.js',
  'dom.js',
  'election.js',
  'groups.js',
  'history.js',
  'icon.svg',
  'identity.js',
  'index.html',
  'logs.js',
  'members.js',
  'nodes.js',
  'page.css',
  'page.js',
  'panel.js',
  'quorum.js',
  'records.css',
  'records.js',
  'route.js',
  'services.js',
  'session.js',
  'table.js',
  'time.js',
  'transactions.js',
  'units.js',
  'vendor/uPlot.LICENSE',
  'vendor/uPlot.iife.min.js',
  'vendor/uPlot.min.css',
  'verdict.js',
)

ctl_web_sources = [
  custom_target('assets',
    input: ctl_web_files,
    output: 'assets.c',
    command: [ctl_embed, 'assets', '@OUTPUT@', '@CURRENT_SOURCE_DIR@', '@INPUT@'],
  ),
]
