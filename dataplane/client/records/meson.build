# The writer and the consumer of a whole log: quorate_records.h.

qr_client_records_sources = files()
