// What only the Java binding promises. The scenarios of tests/system/languages.py cover the rest.
//
// Usage: java BindingTest ENDPOINTS CLUSTER [WORD]     It prints "PASS NAME" for each test that passes.
// Each test has a log of its own name. Those of testMachine* have three partitions.

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import quorate.BufferProducer;
import quorate.Caller;
import quorate.Client;
import quorate.Consumer;
import quorate.Election;
import quorate.ErrorCode;
import quorate.LogRecord;
import quorate.Machine;
import quorate.Producer;
import quorate.QuorateException;
import quorate.RecordView;
import quorate.StateMachine;
import quorate.Transaction;
import quorate.Transactor;

public final class BindingTest {
  private static final LogRecord RECORD = LogRecord.of("key", "value");
  private static final Duration LEASE = Duration.ofSeconds(3);

  private final String[] arguments;
  private final Client client;
  private final String log;

  private interface Call {
    void run() throws Exception;
  }

  private BindingTest(String[] arguments, String log) {
    this.arguments = arguments;
    this.log = log;
    client = connect();
  }

  private Client connect() {
    return Client.connect(arguments[0], arguments[1]);
  }

  private static void equal(Object got, Object wanted) {
    if (!Objects.deepEquals(got, wanted)) {
      throw new AssertionError("got " + got + " instead of " + wanted);
    }
  }

  private static <T extends Throwable> T thrown(Class<T> type, Call call) {
    try {
      call.run();
    } catch (Exception e) {
      Throwable cause = e instanceof CompletionException ? e.getCause() : e;
      if (type.isInstance(cause)) {
        return type.cast(cause);
      }
      throw new AssertionError("no " + type, e);
    }
    throw new AssertionError("no " + type);
  }

  private static <T> FutureTask<T> aside(Callable<T> call) {
    FutureTask<T> task = new FutureTask<>(call);
    Thread.ofPlatform().daemon().start(task);
    return task;
  }

  /** The limit of the whole test bounds this wait. */
  private static void until(BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      LockSupport.parkNanos(100_000);
    }
  }

  private static void outlastLease() {
    long start = System.nanoTime();
    until(() -> System.nanoTime() - start > LEASE.toNanos() * 5 / 4);
  }

  private List<String> values() {
    List<String> values = new ArrayList<>();
    try (Consumer consumer = client.consumer(log)) {
      consumer.forEach(record -> values.add(record.text()));
    }
    return values;
  }

  private void append(int count, LogRecord record) {
    try (Producer producer = client.producer(log)) {
      for (int i = 0; i < count; i++) {
        producer.send(record);
      }
    }
  }

  /** The bytes that this thread and the binding's threads allocate during the second of two runs. */
  private static long allocated(Runnable work) {
    com.sun.management.ThreadMXBean bean = (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();
    work.run();
    long[] threads = Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread == Thread.currentThread() || thread.getName().startsWith("quorate-"))
        .mapToLong(Thread::threadId).toArray();
    long[] before = bean.getThreadAllocatedBytes(threads);
    work.run();
    long[] after = bean.getThreadAllocatedBytes(threads);
    long sum = 0;
    for (int i = 0; i < threads.length; i++) {
      sum += Math.max(0, after[i] - before[i]); // a thread that has ended has -1
    }
    return sum;
  }

  void testBuffersAndViewsAllocateNothing() {
    int count = 50_000;
    long[] results = {0};
    ByteBuffer key = ByteBuffer.wrap("..key".getBytes(UTF_8)).position(2).asReadOnlyBuffer();
    ByteBuffer value = ByteBuffer.allocateDirect(8);
    BufferProducer producer = client.bufferProducer(log, Map.of("pending_records", 1000),
        (sequence, partition, offset, error) -> results[0] += error == null && offset == sequence ? 1 : 0);
    long[] sent = {0};
    long sending = allocated(() -> {
      for (int i = 0; i < count; i++) {
        producer.send(key, value.putLong(0, sent[0]++));
      }
      producer.flush();
    });
    equal(results[0], 2L * count);
    LogRecord headed = RECORD.withHeader("a", new byte[] {1}).withHeader("b", new byte[0]);
    long futures = allocated(() -> append(count / 2, headed));

    Consumer consumer = client.consumer(log, Map.of("group", "readers"));
    RecordView view = new RecordView();
    long[] right = {0};
    long reading = allocated(() -> {
      for (int i = 0; i < 3 * count / 2 && consumer.next(view); i++) {
        boolean isRight = view.offset() < 2 * count ? view.value().getLong() == view.offset()
            : view.headerCount() == 2 && view.headerValue(0).get() == 1 && view.headerName(1).get() == 'b';
        right[0] += isRight && view.key().equals(key) ? 1 : 0;
      }
    });
    equal(right[0], 3L * count);
    System.out.println("bytes allocated: sending " + sending + ", reading " + reading + ", futures " + futures);
    // An object has at least 16 bytes. The futures show that the counters work.
    equal(List.of(sending < count / 10, reading < count / 10, futures > 8 * count), List.of(true, true, true));
  }

  /** The scheduler adds at most 256 carriers, so these waits would starve the producer if they kept theirs. */
  void testVirtualThreadsWaitWithoutCarriers() throws Exception {
    int count = 300;
    Consumer consumer = client.consumer(log, Map.of("follow", true));
    CountDownLatch started = new CountDownLatch(count);
    Set<Long> offsets = ConcurrentHashMap.newKeySet();
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < count; i++) {
        threads.submit(() -> {
          RecordView view = new RecordView();
          started.countDown();
          return consumer.next(view) && offsets.add(view.offset());
        });
      }
      started.await();
      threads.submit(() -> append(count, RECORD)).get();
    }
    equal(offsets.size(), count);
  }

  void testBlockingStagesDeadlockNothing() throws Exception {
    Election election = client.election(log, Map.of("lease_ms", LEASE));
    Producer producer = client.producer(log, Map.of("epoch", election.campaign().get().epoch()));
    Thread test = Thread.currentThread();
    CompletableFuture<Boolean> stage;
    do { // a stage that is added too late runs on this thread
      stage = producer.send(RECORD).thenApply(stored -> {
        if (Thread.currentThread() == test) {
          return false;
        }
        until(producer.send(RECORD)::isDone);
        producer.flush();
        outlastLease();
        producer.send(RECORD).join();
        equal(election.left().isZero(), false);
        client.close();
        return true;
      });
    } while (!stage.get());
  }

  void testCallbacksDeadlockNothing() throws Exception {
    Election election = client.election(log, Map.of("lease_ms", LEASE));
    Map<String, ?> settings = Map.of("epoch", election.campaign().get().epoch(), "pending_records", 4);
    AtomicReference<BufferProducer> self = new AtomicReference<>();
    CompletableFuture<ErrorCode> full = new CompletableFuture<>();
    AtomicLong results = new AtomicLong();
    AtomicLong sent = new AtomicLong(1);
    ByteBuffer value = ByteBuffer.allocate(1);
    self.set(client.bufferProducer(log, settings, (sequence, partition, offset, error) -> {
      results.addAndGet(error == null ? 1 : 0);
      if (sequence == 0) {
        thrown(IllegalStateException.class, self.get()::flush);
        thrown(IllegalStateException.class, self.get()::close);
        thrown(IllegalStateException.class, client::close);
        outlastLease();
        full.complete(thrown(QuorateException.class, () -> {
          for (int i = 0; i < 100; i++) {
            self.get().send(null, value);
            sent.incrementAndGet();
          }
        }).code());
        throw new StackOverflowError("this is part of the test");
      }
    }));
    self.get().send(null, value);
    equal(full.get(), ErrorCode.BUSY);
    self.get().close();
    equal(List.of(results.get(), election.left().isZero()), List.of(sent.get(), false));
  }

  void testClosingUnderOtherThreads() throws Exception {
    long acknowledged = 0;
    for (int round = 0; round < 12; round++) {
      Client own = connect();
      Producer producer = own.producer(log);
      Consumer consumer = own.consumer(log, Map.of("follow", true));
      Transactor transactor = own.transactor(Map.of());
      Election election = own.election(log, Map.of());
      RecordView view = new RecordView();
      List<CompletableFuture<?>> futures = new ArrayList<>();
      CountDownLatch started = new CountDownLatch(2);
      List<Runnable> calls = List.of(() -> futures.add(producer.send(RECORD)), () -> {
        consumer.next(view);
        started.countDown();
      }, consumer::positions, election::observe, () -> {
        try (Transaction transaction = transactor.begin()) {
          transaction.send(log, RECORD);
        }
      });
      List<FutureTask<?>> tasks = new ArrayList<>();
      calls.forEach(call -> tasks.add(aside(() -> thrown(IllegalStateException.class, () -> until(() -> {
        call.run();
        return false;
      })))));
      started.await();
      List<AutoCloseable> closing = new ArrayList<>(List.of(own, producer, consumer, transactor, election));
      Collections.shuffle(closing, new Random(round));
      closing.forEach(object -> tasks.add(aside(() -> {
        object.close();
        return null;
      })));
      for (FutureTask<?> task : tasks) {
        task.get();
      }
      futures.forEach(CompletableFuture::join);
      acknowledged += futures.size();
      equal(view.toRecord().text(), "value");
    }
    equal((long) values().size(), acknowledged);
  }

  void testClosingEndsTheThreads() {
    append(1, RECORD);
    client.bufferProducer(log, Map.of(), (sequence, partition, offset, error) -> { });
    CompletableFuture<?> readable = client.consumer(log, Map.of("from", "end", "follow", true)).whenReadable();
    client.close();
    thrown(IllegalStateException.class, readable::join);
    until(() -> Thread.getAllStackTraces().keySet().stream().map(Thread::getName)
        .noneMatch(name -> name.startsWith("quorate-") && !name.equals("quorate-futures")));
  }

  void testInterruptsLoseNothing() {
    append(1, RECORD);
    Producer producer = client.producer(log);
    Consumer consumer = client.consumer(log, Map.of("follow", true));
    consumer.whenReadable().join();
    Thread.currentThread().interrupt();
    equal(thrown(QuorateException.class, consumer::next).code(), ErrorCode.INTERRUPTED);
    equal(Thread.interrupted(), true);
    equal(consumer.positions().get(0).next(), 0L);
    for (int i = 0; i < 1000; i++) {
      producer.send(RECORD).cancel(true);
    }
    Thread.currentThread().interrupt();
    producer.close();
    equal(Thread.interrupted(), true);
    for (long offset = 0; offset <= 1000; offset++) {
      equal(consumer.next().offset(), offset);
    }
  }

  void testTransactionsStayWhole() {
    Transactor transactor = client.transactor(Map.of());
    Transaction broken = transactor.begin();
    broken.send(log, RECORD);
    thrown(IllegalArgumentException.class, () -> broken.sendTo(log, -1, RECORD));
    equal(thrown(QuorateException.class, broken::commit).inDoubt(), false);

    Transaction whole = transactor.begin();
    whole.send(log, LogRecord.of(null, "whole"));
    broken.close(); // it must not abort its successor
    String id = whole.id();
    equal(whole.commit(), List.of(new Transaction.Part(log, 0, 0, 1)));
    equal(client.outcome(id).join(), Transaction.Outcome.COMMITTED);

    Transaction interrupted = transactor.begin();
    interrupted.send(log, LogRecord.of(null, "doubtful"));
    Thread.currentThread().interrupt();
    QuorateException error = thrown(QuorateException.class, interrupted::commit);
    equal(List.of(error.code(), Thread.interrupted()), List.of(ErrorCode.INTERRUPTED, true));
    boolean stored = error.inDoubt() && client.outcome(interrupted.id()).join() == Transaction.Outcome.COMMITTED;
    equal(values(), stored ? List.of("whole", "doubtful") : List.of("whole"));

    Consumer member = client.consumer(log, Map.of("group", "ahead", "commit", "explicit"));
    member.whenReadable().join();
    thrown(IllegalArgumentException.class, () -> transactor.begin().consume(member));
  }

  void testNoticesAndReadAhead() {
    append(3, RECORD);
    List<String> notices = new ArrayList<>();
    for (int run = 0; run < 2; run++) {
      try (Consumer member = client.consumer(log, Map.of("group", "billing"),
          (notice, partition, offset) -> notices.add(notice + " " + offset))) {
        equal(member.next().offset(), (long) run);
        member.whenReadable().join(); // this marks the first record, but not the one that it reads ahead
        member.commit();
      }
    }
    equal(notices, List.of("GAINED 0", "GAINED 1"));
  }

  void testBadArguments() {
    equal(thrown(QuorateException.class, () -> client.producer("absent")).code(), ErrorCode.NOT_FOUND);
    equal(thrown(QuorateException.class, () -> client.consumer(log, Map.of("colour", 1))).code(), ErrorCode.CONFIG);
    equal(thrown(QuorateException.class, () -> Client.connect(Map.of("colour", 1))).code(), ErrorCode.CONFIG);
    thrown(IllegalArgumentException.class, () -> client.producer(log + "\0x"));
    Producer producer = client.producer(log);
    thrown(IllegalArgumentException.class, () -> producer.sendAt(0, -1, List.of(RECORD)));
    equal(thrown(QuorateException.class, producer.sendAt(0, 7, List.of(RECORD))::join).end(), 0L);
    equal(thrown(QuorateException.class, producer::close).code(), ErrorCode.CONFLICT);
    producer.close();
  }

  /** Each command is a number of bytes to add. */
  private static class Bytes implements StateMachine {
    volatile byte[] bytes = {};
    volatile InputStream kept;

    @Override
    public byte[] apply(byte[] command, Context context) {
      byte[] longer = Arrays.copyOf(bytes, bytes.length + Integer.parseInt(new String(command, UTF_8)));
      new Random(context.offset()).nextBytes(longer);
      bytes = longer;
      return command;
    }

    @Override
    public void save(OutputStream out) throws IOException {
      out.write(bytes);
      out.close();
    }

    @Override
    public void load(InputStream in) throws IOException {
      bytes = in.readAllBytes();
      kept = in;
    }
  }

  void testMachineStreamsLargeSnapshots() {
    Bytes first = new Bytes();
    thrown(QuorateException.class, client.machine("demo", Map.of(), first).whenEnded()::join); // too few partitions
    Machine<Bytes> saver = client.machine(log, Map.of(), first);
    for (int round = 0; round < 2; round++) { // the second snapshot trims the commands
      saver.submit("10000001".getBytes(UTF_8)).join();
      long applied = saver.read(state -> saver.status().applied()).join();
      saver.requestSnapshot();
      until(() -> saver.status().snapshot() >= applied);
    }
    Bytes second = new Bytes();
    equal(client.machine(log, Map.of(), second).read(state -> state.bytes).join(), first.bytes);
    thrown(IllegalStateException.class, second.kept::read);
    saver.close();
    thrown(IllegalArgumentException.class, () -> client.machine(log, Map.of(), first));
  }

  void testMachineOutlivesFailedSnapshots() {
    AtomicLong transfers = new AtomicLong();
    List<String> warnings = new CopyOnWriteArrayList<>();
    class Careless extends Bytes {
      @Override
      public byte[] apply(byte[] command, Context context) {
        thrown(IllegalArgumentException.class, () -> context.emitTo("demo", -1, RECORD));
        context.emitTo("demo", 0, RECORD);
        return super.apply(command, context);
      }

      @Override
      public void save(OutputStream out) throws IOException {
        if (bytes.length != 0 && transfers.getAndIncrement() == 0) {
          throw new OutOfMemoryError("no room");
        }
        super.save(out);
      }

      @Override
      public void load(InputStream in) throws IOException {
        if (transfers.getAndIncrement() == 0) {
          throw new IOException("unknown format");
        }
        super.load(in);
      }

      @Override
      public void onWarning(QuorateException warning) {
        warnings.add(warning.getMessage());
      }
    }

    Bytes first = new Careless();
    try (Machine<Bytes> saver = client.machine(log, Map.of("lease_ms", 100), first)) {
      for (int round = 0; round < 2; round++) {
        saver.submit("5".getBytes(UTF_8)).join();
        long earlier = saver.status().snapshot();
        until(() -> {
          saver.requestSnapshot();
          return saver.status().snapshot() > earlier;
        });
      }
    }
    transfers.set(0);
    equal(client.machine(log, Map.of(), new Careless()).read(state -> state.bytes).join(), first.bytes);
    equal(warnings.toString().matches(".*no room.*unknown format.*"), true);
  }

  void testMachineDeadlocksNothing() throws Exception {
    byte[] command = "1".getBytes(UTF_8);
    AtomicLong elections = new AtomicLong();
    Machine<Bytes> machine = client.machine(log, Map.of("lease_ms", LEASE), new Bytes() {
      @Override
      public void onElected(long epoch) {
        elections.incrementAndGet();
      }
    });
    until(machine::isElected);
    CountDownLatch staged = new CountDownLatch(1);
    CompletableFuture<byte[]> nested = machine.read(state -> {
      until(() -> staged.getCount() == 0);
      thrown(IllegalStateException.class, machine.submit(command).thenApply(result -> result)::join);
      thrown(IllegalStateException.class, machine::close);
      outlastLease();
      return machine.isElected();
    }).thenApply(elected -> elected ? machine.submit(command).join() : null);
    staged.countDown();
    equal(nested.get(), command);
    thrown(ArithmeticException.class, machine.read(state -> 1 / (state.bytes.length - 2))::join);
    equal(elections.get(), 1L);

    QuorateException error = thrown(QuorateException.class, machine.submit("no number".getBytes(UTF_8))::join);
    equal(List.of(error.inDoubt(), error.code()), List.of(false, ErrorCode.ABORTED));
    equal(machine.read(state -> state.bytes.length).join(), 2);

    client.machine(log, Map.of(), new Bytes() {
      @Override
      public byte[] apply(byte[] command, Context context) {
        return command;
      }
    }).submit("no number".getBytes(UTF_8)).join();
    equal(thrown(QuorateException.class, machine.whenEnded()::join).code(), ErrorCode.CORRUPT);
    equal(thrown(QuorateException.class, () -> machine.submit(command)).inDoubt(), false);
  }

  void testMachineAnswersTheCallThatACloseOvertakes() {
    CountDownLatch entered = new CountDownLatch(1);
    List<Machine<Bytes>> machines = new CopyOnWriteArrayList<>();
    machines.add(client.machine(log, Map.of(), new Bytes() {
      @Override
      public byte[] apply(byte[] command, Context context) {
        entered.countDown();
        until(() -> !machines.getFirst().isElected()); // The close has begun.
        return command;
      }
    }));
    until(machines.getFirst()::isElected);
    CompletableFuture<byte[]> result = client.caller(log).submit(new byte[] {7});
    until(() -> entered.getCount() == 0);
    machines.getFirst().close();
    equal(result.join(), new byte[] {7});
  }

  void testMachineAnswersCallers() {
    class Called extends Bytes {
      @Override
      public byte[] apply(byte[] command, Context context) {
        if (command.length == 0) {
          throw QuorateException.refused("empty in version " + context.version());
        }
        return super.apply(command, context);
      }

      @Override
      public byte[] onQuery(byte[] request) {
        return new byte[] {bytes[request[0]]};
      }

      @Override
      public FrozenCopy frozenCopy() {
        byte[] copy = bytes;
        return out -> out.write(copy);
      }
    }

    Called state = new Called();
    Machine<Called> machine = client.machine(log, Map.of("versions", "1-2"), state);
    try (Caller caller = client.caller(log)) {
      equal(caller.submit("7".getBytes(UTF_8), "ada", 1).join(), "7".getBytes(UTF_8));
      equal(thrown(QuorateException.class, caller.submit(new byte[0])::join).getMessage(), "empty in version 2");
      equal(caller.query(new byte[] {6}).join(), new byte[] {state.bytes[6]});
      equal(thrown(QuorateException.class, caller.query(new byte[] {7})::join).code(), ErrorCode.ABORTED);
    }
    machine.requestSnapshot();
    until(() -> machine.status().snapshot() != 0);
    equal(client.machine(log, Map.of("versions", 2), new Called()).read(late -> late.bytes).join(), state.bytes);
  }

  public static void main(String[] arguments) {
    for (Method test : BindingTest.class.getDeclaredMethods()) {
      if (test.getName().startsWith("test") && test.getName().contains(arguments.length > 2 ? arguments[2] : "")) {
        try {
          aside(() -> {
            BindingTest fixture = new BindingTest(arguments, test.getName().toLowerCase(Locale.ROOT));
            try {
              return test.invoke(fixture);
            } finally {
              fixture.client.close();
            }
          }).get(100, TimeUnit.SECONDS);
          System.out.println("PASS " + test.getName());
        } catch (Exception e) {
          e.printStackTrace();
        }
      }
    }
  }
}
