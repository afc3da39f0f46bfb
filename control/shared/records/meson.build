# Records as text and JSON.

ctl_record_forms_sources = files('base64.c', 'batch.c', 'blocks.c', 'format.c', 'input.c', 'input_json.c', 'moment.c', 'printer.c', 'scanner.c')
