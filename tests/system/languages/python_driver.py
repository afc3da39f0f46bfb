"""The driver of the blocking Python binding. README.md describes the protocol."""

import collections
import sys

import quorate


def to_bytes(word):
  return None if word == "-" else bytes.fromhex(word[1:])


def to_word(item):
  if isinstance(item, bool):
    return "yes" if item else "no"
  return "-" if item is None else "x" + item.hex() if isinstance(item, bytes) else str(item)


def optional(word):
  return None if word == "-" else word


def seconds(wait):
  return int(wait) / 1e6


def to_record(partition, key, value, time_ns, *headers):
  return {"partition": None if partition == "-" else int(partition), "key": to_bytes(key), "value": to_bytes(value), "timestamp": int(time_ns) or None,
          "headers": [(to_bytes(name).decode(), to_bytes(data)) for name, data in zip(headers[::2], headers[1::2])]}


def from_record(record):
  headers = [item for name, value in record.headers for item in (name.encode(), value)]
  return record.offset, record.append_time_ns, record.partition, record.key, record.value, record.timestamp_ns, *headers


def answer(items):
  print("ok", *map(to_word, items or ()), flush=True)


def refuse(error):
  code = quorate.Code.AGAIN if isinstance(error, TimeoutError) else getattr(error, "code", None)
  print("error", int(code or -1), "doubt" if getattr(error, "in_doubt", False) else "sure", repr(error), flush=True)


class Store:
  def __init__(self, name):
    self.name, self.values = name, {}

  def apply(self, command, context):
    result = ""
    match command.decode().split(" "):
      case "put", key, value:
        result, self.values[key] = self.values.get(key, ""), value
      case "get", key:
        result = self.values.get(key, "")
      case "add", key, number:
        result = self.values[key] = str(int(self.values.get(key, 0)) + int(number))
      case "stamp", key:
        result = self.values[key] = f"{context.offset}:{context.time_ns}"
      case "emit", log, value:
        context.emit(log, value)
      case "timer", ms:
        context.set_timer(context.time_ns + int(ms) * 10**6)
      case "differ", self.name:
        self.values["differs"] = "yes"
      case "fail", self.name:
        raise RuntimeError("the command asks for a failure")
    return result.encode()

  def on_timer(self, context):
    self.apply(b"add timers 1", context)

  def digest(self):
    return len(self.values)

  def save(self, out):
    for key, value in self.values.items():
      out.write(f"{key} {value}\n".encode())

  def load(self, source):
    self.values = dict(line.decode().split() for line in source)


class Driver:
  """`do_NAME` runs a command, and returns the words of its answer."""

  def __init__(self, client):
    self.client = client
    self.deliveries, self.records = collections.deque(), collections.deque()

  def do_close(self, kind):
    if closing := vars(self).pop(kind, None):
      closing.close()

  def do_exit(self):
    sys.exit(7)

  def do_producer(self, log):
    self.deliveries.clear()
    self.producer = self.client.producer(log)

  def do_send(self, *record):
    self.deliveries.append(self.producer.send(**to_record(*record)))

  def do_send_at(self, partition, offset, *values):
    self.deliveries.append(self.producer.send_at(int(offset), map(to_bytes, values), partition=int(partition)))

  def do_result(self, wait):
    delivery = self.deliveries.popleft()
    try:
      return delivery.result(seconds(wait))
    except quorate.Timeout:
      self.deliveries.appendleft(delivery)
      raise

  def do_flush(self):
    self.producer.flush()

  def do_resume(self):
    self.producer.resume()

  def do_trim(self, log, partition, before):
    self.client.trim(log, int(partition), int(before))

  def do_fence(self, partition):
    return self.producer.fence(int(partition))

  def do_lift(self, partition):
    self.producer.lift_fence(int(partition))

  def do_flood(self, count, size):
    value = bytes(int(size))
    for _ in range(int(count)):
      self.producer.send(value)
    self.producer.flush()

  def do_consumer(self, log, start, follow):
    self.records.clear()
    self.consumer = self.client.consumer(log, start=start, follow=follow == "follow")

  def do_member(self, log, group, commit, follow):
    self.records.clear()
    self.consumer = self.client.consumer(log, group=group, commit=commit, follow=follow == "follow")

  def do_next(self, wait):
    self.records.extend(() if self.records else self.consumer.poll(seconds(wait)))
    if self.records:
      self.record = self.records.popleft()
      return from_record(self.record)
    if not self.consumer.done:
      raise TimeoutError

  def do_mark(self):
    self.consumer.mark(self.record)

  def do_commit_marks(self):
    self.consumer.commit()

  def do_transactor(self, name, log):
    self.transactor = self.client.transactor(name=optional(name), name_log=optional(log))

  def do_begin(self):
    self.transaction = self.transactor.transaction()

  def do_commit(self):
    self.transaction.commit()

  def do_abort(self):
    self.transaction.abort()

  def do_add(self, log, *record):
    self.transaction.send(log, **to_record(*record))

  def do_expect(self, log, partition, offset):
    self.transaction.expect(log, int(partition), int(offset))

  def do_hold_fence(self, log, partition, epoch):
    self.transaction.hold_fence(log, int(partition), int(epoch))

  def do_consume(self):
    self.transaction.consume(self.consumer)

  def do_election(self, log, name, lease_ms):
    self.election = self.client.election(log, name=name, lease=int(lease_ms) / 1000)

  def do_campaign(self, wait):
    return self.election.campaign(seconds(wait))

  def do_holds(self):
    return [self.election.left > 0]

  def do_await_loss(self, wait):
    if not self.election.await_loss(seconds(wait)):
      raise TimeoutError

  def do_resign(self):
    self.election.resign()

  def do_observe(self, wait):
    holder = self.election.observe(seconds(wait))
    return holder and (holder.name, holder.epoch)

  def open_machine(self, log, name, lease_ms, snapshot_bytes, candidate):
    return self.client.machine(log, Store(name), name=name, lease=int(lease_ms) / 1000, snapshot_bytes=int(snapshot_bytes), candidate=candidate == "yes")

  def do_machine(self, *words):
    self.machine = self.open_machine(*words)

  def do_submit(self, wait, sender, sequence, *words):
    return [self.machine.submit(" ".join(words), sender=optional(sender), sequence=int(sequence)).result(seconds(wait))]

  def do_read(self, wait, key):
    return [self.machine.read(lambda store: store.values.get(key, ""), seconds(wait)).encode()]

  def do_snapshot(self):
    self.machine.request_snapshot()

  def do_status(self):
    return *self.machine.status()[:4], self.machine.is_elected

  def do_await_end(self, wait):
    self.machine.wait(seconds(wait))


def settings():
  return dict(zip(("endpoints", "cluster", "timeout_ms"), sys.argv[1:]))


def main():
  try:
    client = quorate.Client(**settings())
  except quorate.Error as error:
    return refuse(error)
  with client:
    driver = Driver(client)
    answer(None)
    for line in sys.stdin:
      name, *words = line.split()
      try:
        answer(getattr(driver, "do_" + name.replace("-", "_"))(*words))
      except (quorate.Error, TimeoutError, RuntimeError) as error:
        refuse(error)


if __name__ == "__main__":
  main()
