# A core's journal: its writer, its writeback and the decisions of its replay. Pure.

qr_store_journal_sources = files(
  'journal.c',
  'replay.c',
  'writeback.c',
)
