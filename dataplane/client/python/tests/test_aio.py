"""What only quorate.aio has: tests/system/languages.py tests the rest. These tests need the cluster of tests/system/bindings.py."""

import asyncio
import inspect
import os
import random
import threading
import unittest

import quorate
from quorate import aio
from test_quorate import CLUSTER, ENDPOINTS, frozen_nodes, python, values

SEED = int(os.environ.get("QUORATE_TEST_SEED", "1"))
CANCELLED = object()


async def cancel_soon(awaitable, chance=None):
  """Cancel it after 20 ms, or at a random moment. Returns its result if it has finished first."""
  task = asyncio.ensure_future(awaitable)
  if chance and chance.randrange(2):
    for _ in range(chance.randrange(1, 6)):
      await asyncio.sleep(0)
  else:
    await asyncio.wait([task], timeout=chance.uniform(0, 0.002) if chance else 0.02)
  task.cancel()
  await asyncio.wait([task])
  return CANCELLED if task.cancelled() else task.result()


async def until(condition):
  for _ in range(60_000):
    if condition():
      return
    await asyncio.sleep(0.001)
  raise AssertionError("the condition does not come true")


@unittest.skipUnless(ENDPOINTS, "run tests/system/bindings.py")
class Test(unittest.IsolatedAsyncioTestCase):
  async def asyncSetUp(self):
    asyncio.get_running_loop().set_debug(False)  # it records a stack for each future
    self.client = await aio.connect(ENDPOINTS, CLUSTER)
    self.addAsyncCleanup(self.client.close)
    self.start = await self.end()

  async def end(self):
    return (await self.client.offsets("awaited"))[0].stop

  async def written(self):
    """The values that this test has appended."""
    async with self.client.consumer("awaited", start=self.start) as consumer:
      return [record.value async for record in consumer]

  def member(self, **settings):
    return self.client.consumer("awaited", group=self._testMethodName[5:60], start="end", **settings)

  async def test_aio_mirrors_the_blocking_classes(self):
    def parameters(function):
      return [(parameter.name, parameter.kind, parameter.default) for parameter in inspect.signature(function).parameters.values()]

    self.assertEqual(parameters(aio.connect), parameters(quorate.Client))
    for kind in set(aio.__all__) & set(quorate.__all__) - {"Outcome"}:  # the blocking one is a whole Future
      theirs, ours = getattr(quorate, kind), getattr(aio, kind)
      for name in {name for name in dir(theirs) if name[0] != "_"} - {"sweep", "enlist", "consumer"}:
        method, mirror = getattr(theirs, name), getattr(ours, name)
        if inspect.isfunction(method):
          self.assertEqual(parameters(mirror), parameters(method), f"{kind}.{name}")

  async def test_aio_a_timeout_skips_no_record_of_a_group(self):
    async with self.client.producer("awaited") as producer, self.member(follow=True) as member:
      with self.assertRaises(TimeoutError):
        await asyncio.wait_for(member.poll(20), 0.05)
      await producer.append("one")
      await until(lambda: member.positions()[0].end > self.start)  # an abandoned wait would have taken the record by now
      await producer.append("two")
      got = await member.poll(20)
    async with self.member() as successor:
      self.assertEqual(values(got + [record async for record in successor]), [b"one", b"two"])

  async def test_aio_random_cancellations_lose_no_record(self):
    chance, sent, got, cancelled = random.Random(SEED), [], {"consumer": [], "member": []}, set()

    async def attempt(name, awaitable):
      if (result := await cancel_soon(awaitable, chance)) is CANCELLED:
        cancelled.add(name)
        return None
      return result

    async def write():
      async with self.client.producer("awaited", pending_records=2) as producer:
        for number in range(5000):
          if delivery := await attempt("send", producer.send(b"%d" % number)):
            sent.append(b"%d" % number)
            if not chance.randrange(4):
              await attempt("delivery", chance.choice([delivery.result, producer.flush])())
          if len(sent) >= 400 and len(cancelled) == 4:
            break
        await producer.send(b"end")
        sent.append(b"end")

    async def read(name, reader):
      while b"end" not in got[name][-1:]:
        if chance.randrange(2):
          got[name] += values(await attempt(name, reader.poll()) or [])
        elif record := await attempt(name, anext(reader)):
          got[name].append(record.value)
        if name == "member" and not chance.randrange(40):
          await cancel_soon(reader.commit(), chance)
          await reader.commit()
          await reader.close()
          reader = await self.member(follow=True)
      await reader.close()

    readers = {"consumer": await self.client.consumer("awaited", start="end", follow=True), "member": await self.member(follow=True)}
    await asyncio.wait_for(asyncio.gather(write(), *(read(name, reader) for name, reader in readers.items())), 120)
    self.assertEqual((await self.written(), got["consumer"], got["member"]), (sent, sent, sent), f"seed {SEED}")
    self.assertEqual(cancelled, {"send", "delivery", "consumer", "member"})

  async def test_aio_a_cancelled_worker_leaves_its_record_to_the_group(self):
    async def work():
      async with member:
        async for _ in member:
          busy.set()
          await asyncio.Future()

    busy, member = asyncio.Event(), await self.member(follow=True, lease=600)
    await (await self.client.producer("awaited")).append("unfinished")
    worker = asyncio.create_task(work())
    await busy.wait()
    await cancel_soon(worker)
    async with self.member() as successor:
      self.assertEqual(values(await successor.poll(60)), [b"unfinished"])

  async def test_aio_a_cancelled_join_leaves_the_group(self):
    chance = random.Random(SEED)
    for _ in range(30):
      if (member := await cancel_soon(self.member(lease=600), chance)) is not CANCELLED:
        await member.close()
    async with await asyncio.wait_for(self.member(follow=True), 60) as member:
      for _ in range(600):  # A member opens before its share has arrived. An abandoned member would keep that for ten minutes.
        if member.positions():
          break
        await asyncio.sleep(0.05)
      self.assertEqual(list(member.positions()), [0])

  async def test_aio_a_notice_outlives_a_cancelled_wait(self):
    async def on_notice(notice):
      steps.append(notice.kind)
      await go_on.wait()
      await member.commit()
      steps.append("finished")

    steps, go_on = [], asyncio.Event()
    async with self.member(follow=True, on_notice=on_notice) as member:
      await (await self.client.producer("awaited")).append("after the notice")
      while not steps:
        self.assertIs(await cancel_soon(member.poll()), CANCELLED)
      self.assertEqual(await member.poll(0.01), [])
      go_on.set()
      self.assertEqual((values(await member.poll()), steps), ([b"after the notice"], ["gained", "finished"]))

  async def test_aio_waits_need_no_threads_and_keep_their_order(self):
    producer, threads = await self.client.producer("awaited", pending_records=100), threading.active_count()
    with frozen_nodes():
      tasks = [asyncio.create_task(producer.append(b"%d" % number)) for number in range(2000)]
      await asyncio.sleep(0)
      self.assertLessEqual(threading.active_count(), threads)
      with self.assertRaises(quorate.Timeout):
        await producer.send("no room", timeout=0.01)
      tasks.pop(100).cancel()  # the first that waits for room
    self.assertEqual([stored.offset - self.start for stored in await asyncio.gather(*tasks)], list(range(1999)))
    self.assertEqual(await self.written(), [b"%d" % number for number in range(2000) if number != 100])

  async def test_aio_a_busy_task_lets_others_run(self):
    async def count_turns():
      while True:
        turns.append(await asyncio.sleep(0))

    turns, producer = [], await self.client.producer("awaited")
    counter = asyncio.create_task(count_turns())
    for _ in range(4 * aio.TURN_CALLS):
      await producer.send("")
    self.assertTrue(turns)
    await producer.flush()
    consumer = await self.client.consumer("awaited", start=self.start)
    await anext(consumer)
    turns.clear()
    self.assertEqual((len([record async for record in consumer]), bool(turns)), (4 * aio.TURN_CALLS - 1, True))
    counter.cancel()

  async def test_aio_only_closing_the_client_abandons_records(self):
    async def send_and_hang(value):
      async with leaving:
        deliveries.append(await leaving.send(value))
        await asyncio.Future()

    other, deliveries = await aio.connect(ENDPOINTS, CLUSTER), []
    closing, leaving, abandoning = await self.client.producer("awaited"), await self.client.producer("awaited"), await other.producer("demo")
    with frozen_nodes(), self.assertLogs("quorate") as logs:
      deliveries.append(await closing.send("closed"))
      abandoned = asyncio.ensure_future(await abandoning.send("abandoned"))
      for closer in (closing.close(), send_and_hang("left"), other.close()):
        self.assertIs(await cancel_soon(closer), CANCELLED)
      with self.assertRaises(quorate.Timeout) as caught:
        await abandoned
    self.assertEqual((caught.exception.in_doubt, "before 1 record " in logs.output[0]), (True, True))
    with self.assertRaises(quorate.UsageError):
      await closing.send("late")
    await asyncio.gather(*deliveries)
    self.assertEqual(sorted(await self.written()), [b"closed", b"left"])

  async def test_aio_a_cancelled_commit_is_in_doubt(self):
    async with self.client.transactor() as transactor:
      with self.assertRaises(ZeroDivisionError):
        async with transactor.transaction() as transaction:
          await transaction.send("awaited", "aborted")
          raise ZeroDivisionError
      transaction = await transactor.transaction()
      await transaction.send("awaited", "doubted", headers=iter([("name", "value")]))
      await transaction.flush()
      id = await transaction.id()
      self.assertEqual((await self.client.state(id), id in [part.id for part in await self.client.undecided()]), (quorate.State.OPEN, True))
      with frozen_nodes(), self.assertLogs("quorate") as logs:
        for wait in (transaction.commit(), self.client.outcome(id), aio.connect(ENDPOINTS, CLUSTER), self.client.producer("demo")):
          await cancel_soon(wait)
      self.assertIn(await transaction.id(), logs.output[0])
      async with transactor.transaction() as later:
        await later.send("awaited", "later")
    expected = {quorate.State.COMMITTED: [b"doubted"], quorate.State.ABORTED: []}[await self.client.outcome(id)]
    self.assertEqual(await self.written(), expected + [b"later"])

  async def test_aio_a_machine_survives_cancellations_and_a_slow_state(self):
    class Commands(list):
      save = load = lambda *_: None  # too few commands for a snapshot

      def apply(self, command, _):
        if command == b"slow":
          is_slow.set()
          go_on.wait(60)
        self.append(command)
        return len(self)

    chance, outcomes, is_slow, go_on = random.Random(SEED), {}, threading.Event(), threading.Event()
    async with self.client.machine("awaited-store", Commands()) as machine:
      for command in (b"%d" % number for number in range(200)):
        if (outcome := await cancel_soon(machine.submit(command), chance)) is not CANCELLED:
          outcomes[command] = outcome
          await cancel_soon(chance.choice([outcome.result, machine.wait, lambda: machine.read(len)])(), chance)
      self.assertEqual((await asyncio.gather(*outcomes.values()), await machine.read(list)), (list(range(1, len(outcomes) + 1)), list(outcomes)))
      slow, ending = await machine.submit("slow"), asyncio.create_task(machine.wait())
      await until(is_slow.is_set)
      with self.assertRaises(quorate.Timeout) as caught:
        await slow.result(0.01)
      go_on.set()
      self.assertEqual((caught.exception.in_doubt, await slow, ending.done()), (True, len(outcomes) + 1, False))
    await asyncio.wait_for(ending, 60)

  async def test_aio_closing_ends_the_waits_of_other_tasks(self):
    consumers = [await self.client.consumer("awaited", start="end", follow=True) for _ in range(2)]
    waits = [asyncio.ensure_future(anext(consumer)) for consumer in consumers]
    await asyncio.sleep(0)
    for closing, wait in zip((consumers[0], self.client), waits):
      await closing.close()
      with self.assertRaisesRegex(quorate.UsageError, "closed"):
        await asyncio.wait_for(wait, 60)

  async def test_aio_a_client_outlives_its_loop_and_exit_flushes(self):
    done = python(f"""if True:
      import asyncio, quorate.aio
      async def begin():
        return await (await quorate.aio.connect({ENDPOINTS!r}, {CLUSTER!r})).producer("awaited")
      producer = asyncio.run(begin())
      asyncio.run(producer.append("second loop"))
      asyncio.run(producer.send("exit"))""", PYTHONWARNINGS="error")
    self.assertEqual((done.returncode, done.stderr, await self.written()), (0, "", [b"second loop", b"exit"]))
