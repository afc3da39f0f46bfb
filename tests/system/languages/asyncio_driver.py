"""The driver of quorate.aio. It ends every WAIT by a cancellation. README.md describes the protocol."""

import asyncio
import contextlib
import inspect
import sys

import python_driver
import quorate.aio
from python_driver import answer, from_record, optional, refuse, seconds, to_bytes, to_record


async def within(wait, awaitable):
  return await asyncio.wait_for(awaitable, seconds(wait))


class Driver(python_driver.Driver):
  """It inherits the commands that do not wait."""

  async def do_close(self, kind):
    if closing := vars(self).pop(kind, None):
      await closing.close()

  async def do_producer(self, log):
    self.deliveries.clear()
    self.producer = await self.client.producer(log)

  async def do_send(self, *record):
    self.deliveries.append(await self.producer.send(**to_record(*record)))

  async def do_send_at(self, partition, offset, *values):
    self.deliveries.append(await self.producer.send_at(int(offset), map(to_bytes, values), partition=int(partition)))

  async def do_result(self, wait):
    delivery = self.deliveries.popleft()
    try:
      return await within(wait, delivery)
    except TimeoutError:
      self.deliveries.appendleft(delivery)
      raise

  async def do_flush(self):
    await self.producer.flush()

  async def do_trim(self, log, partition, before):
    await self.client.trim(log, int(partition), int(before))

  async def do_fence(self, partition):
    return await self.producer.fence(int(partition))

  async def do_lift(self, partition):
    await self.producer.lift_fence(int(partition))

  async def do_flood(self, count, size):
    value = bytes(int(size))
    for _ in range(int(count)):
      await self.producer.send(value)
    await self.producer.flush()

  async def do_consumer(self, log, start, follow):
    self.consumer = await self.client.consumer(log, start=start, follow=follow == "follow")

  async def do_member(self, log, group, commit, follow):
    self.consumer = await self.client.consumer(log, group=group, commit=commit, follow=follow == "follow")

  async def do_next(self, wait):
    if record := await within(wait, anext(self.consumer, None)):
      self.record = record
      return from_record(record)

  async def do_commit_marks(self):
    await self.consumer.commit()

  async def do_transactor(self, name, log):
    self.transactor = await self.client.transactor(name=optional(name), name_log=optional(log))

  async def do_begin(self):
    self.transaction = await self.transactor.transaction()

  async def do_commit(self):
    await self.transaction.commit()

  async def do_add(self, log, *record):
    await self.transaction.send(log, **to_record(*record))

  async def do_expect(self, log, partition, offset):
    await self.transaction.expect(log, int(partition), int(offset))

  async def do_hold_fence(self, log, partition, epoch):
    await self.transaction.hold_fence(log, int(partition), int(epoch))

  async def do_election(self, log, name, lease_ms):
    self.election = await self.client.election(log, name=name, lease=int(lease_ms) / 1000)

  async def do_campaign(self, wait):
    return await within(wait, self.election.campaign())

  async def do_await_loss(self, wait):
    await within(wait, self.election.await_loss())

  async def do_resign(self):
    await self.election.resign()

  async def do_observe(self, wait):
    holder = await within(wait, self.election.observe())
    return holder and (holder.name, holder.epoch)

  async def do_machine(self, *words):
    self.machine = await self.open_machine(*words)

  async def do_submit(self, wait, sender, sequence, *words):
    return [await within(wait, await self.machine.submit(" ".join(words), sender=optional(sender), sequence=int(sequence)))]

  async def do_read(self, wait, key):
    return [(await within(wait, self.machine.read(lambda store: store.values.get(key, "")))).encode()]

  async def do_await_end(self, wait):
    await within(wait, self.machine.wait())


async def main():
  try:
    client = await quorate.aio.connect(**python_driver.settings())
  except quorate.Error as error:
    return refuse(error)
  lines = asyncio.StreamReader(limit=1 << 26)
  pipe, _ = await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
  async with client, contextlib.AsyncExitStack() as stack:
    stack.callback(pipe.close)
    driver = Driver(client)
    answer(None)
    async for line in lines:
      name, *words = line.decode().split()
      try:
        result = getattr(driver, "do_" + name.replace("-", "_"))(*words)
        answer(await result if inspect.isawaitable(result) else result)
      except (quorate.Error, TimeoutError, RuntimeError) as error:
        refuse(error)


if __name__ == "__main__":
  asyncio.run(main())
