# A core's journal: its writer, its writeback and the decisions of its replay. Pure.

qr_store_journal_sources = files(
  'frames.c',
  'journal.c',
  'replay.c',
  'writeback.c',
)
uses = [qr_store_format_dep]
qr_store_journal_dep = declare_dependency(dependencies: uses,
  link_with: static_library('qr_store_journal', qr_store_journal_sources, dependencies: uses, implicit_include_directories: false))
