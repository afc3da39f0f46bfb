"""Doctors the sound history of a real run in every way that its judge must notice."""

import collections

from chaos_history import COPIES, PLAIN, TABLE, operation_of

FAR = 10**9


def forgeries(events, reader):
  """Yields the expected verdict, and a history. `reader` has read everything at the end."""
  def without(*start):
    return [event for event in events if tuple(event[:len(start)]) != start]

  def unread(ids):
    return [event for event in events if event[0] != "read" or event[2] not in ids]

  def appended(log, partition, key, offset):
    return [["begin", "forged.0", [[log, partition, key]]], ["commit", "forged.0"], ["done", "forged.0"],
            ["read", "forger", "forged.0/0", log, partition, offset]]

  done = {event[1] for event in events if event[0] == "done"}
  reads = [event[2:] for event in events if event[:2] == ["read", reader] and operation_of(event[2]) in done]
  sizes = collections.Counter(operation_of(id) for id, *_ in reads)
  id, log, partition, offset = next(read for read in reads if read[1] in PLAIN and sizes[operation_of(read[0])] > 1)
  copy = next(read for read in reads if read[1] in COPIES)
  newest = next(event[2] for event in reversed(events) if event[:2] == ["read", reader] and event[3] == TABLE)
  operation = operation_of(id)

  yield "lost", unread({event[2] for event in events if event[0] == "read" and operation_of(event[2]) == operation})
  yield "torn", [event for event in unread({id}) if event != ["done", operation]]
  yield "skipped", without("read", reader, id)
  yield "skipped", without("read", reader, newest)
  yield "uncommitted read", without("commit", operation) + [["commit", operation]]
  yield "aborted read", events + [["aborted", operation]]
  yield "duplicated or moved", events + [["read", reader, id, log, partition, FAR]]
  yield "reader went back", events + [["read", reader, id, log, partition, offset]]
  yield "invented", events + [["read", reader, "nobody.0/0", log, partition, FAR]]
  yield "shared offset", events + appended(log, partition, "key", offset)
  yield "out of order", appended(log, partition, "key", FAR) + events
  yield "not copied", unread({copy[0]})
  yield "copied too often", events + appended(copy[1], 0, id, FAR)
  yield "stale end", events + [["ask", "forger"], ["end", "forger", log, partition, 0]]
  yield "hidden key", events + [["ask", "forger"], ["scanned", "forger", TABLE]]
