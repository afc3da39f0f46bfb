package quorate;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * One instance of a replicated state machine. Any instance submits commands, and all apply them in the same order.
 * An error that ends the instance fails all waiting and later calls.
 *
 * @param <S> the application's state
 */
public final class Machine<S extends StateMachine> extends Handle {
  private static final long LEAVE_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final byte[] EMPTY = {};

  private final S state; // null in a Caller
  private final Worker worker = new Worker(this, this::step);
  private final CompletableFuture<Void> ended;

  // Only the worker uses these.
  private final ByteBuffer event = Arena.allocate(Native.Event.SIZEOF);
  private final long eventAddress = Native.address(event);
  private final StateMachine.Context context = new EventContext();
  private final Queue<Read<?>> synced = new ArrayDeque<>();
  private boolean whole = true; // false from an aborted load until the next complete one
  private boolean changedState;
  private CompletableFuture<byte[]> submitter; // of the current event

  // The lock guards these. The library answers commands in order, and syncs too.
  private final Deque<CompletableFuture<byte[]>> commands = new ArrayDeque<>();
  private final Queue<CompletableFuture<byte[]>> queries = new ArrayDeque<>();
  private final Queue<Read<?>> reads = new ArrayDeque<>();
  private boolean closing;
  private Throwable failure;

  /**
   * How far an instance is.
   *
   * @param applied the offset of the next command to apply
   * @param end the end of the commands, as last heard
   * @param snapshot {@code applied} of the latest complete snapshot, or 0
   * @param epoch the epoch of this instance's lease, or 0 if it is not elected
   * @param left the rest of that lease
   */
  public record Status(long applied, long end, long snapshot, long epoch, Duration left, long unpublishedBytes) { }

  private final class Read<T> {
    private final CompletableFuture<T> future = new Worker.Guarded<>(poller);
    private final Function<? super S, ? extends T> function;

    Read(Function<? super S, ? extends T> function) {
      this.function = Objects.requireNonNull(function);
    }

    void run() {
      T value = null;
      Throwable error = null;
      try {
        value = function.apply(state);
      } catch (Throwable e) {
        error = e;
      }
      worker.complete(future, value, error);
    }
  }

  private final class EventContext implements StateMachine.Context {
    @Override
    public long offset() {
      return event.getLong(Native.Event.OFFSET);
    }

    @Override
    public long timeNanos() {
      return event.getLong(Native.Event.TIME_NS);
    }

    @Override
    public long version() {
      return Integer.toUnsignedLong(event.getInt(Native.Event.VERSION));
    }

    @Override
    public void emit(String log, LogRecord record) {
      add(log, -1, record);
    }

    @Override
    public void emitTo(String log, int partition, LogRecord record) {
      add(log, partition(partition), record);
    }

    private void add(String log, int partition, LogRecord record) {
      call(machine -> Native.machineEmit(machine, arena.text(log), arena.records(partition, -1, List.of(record))));
    }

    @Override
    public void setTimer(long timeNanos) {
      call(machine -> Native.machineSetTimer(machine, notNegative(timeNanos, "time")));
    }
  }

  Machine(Poller poller, String log, Map<String, ?> settings, S state) {
    super(poller, client -> Native.machineOpen(client, poller.arena.text(log), poller.arena.settings(settings),
        poller.outAddress), Native::machineClose);
    this.state = state;
    ended = new Worker.Guarded<>(poller);
    worker.start();
  }

  /**
   * Submits a command, and waits only while the buffer is full. Cancelling the future does not cancel the command.
   *
   * @return the result of this instance's {@link StateMachine#apply}, or an exception that says whether the command
   *     is in doubt
   */
  public CompletableFuture<byte[]> submit(byte[] command) {
    return submit(command, null, 0);
  }

  /**
   * Submits a command that may be repeated, at any instance. It applies only if its sequence is above all earlier ones
   * of its sender. A repeat of the sender's latest command gets the first result, and an older one fails with STALE.
   * Another command with the same sequence fails with CONFLICT.
   */
  public CompletableFuture<byte[]> submit(byte[] command, String sender, long sequence) {
    CompletableFuture<byte[]> future = new Worker.Guarded<>(poller);
    notNegative(sequence, "sequence");
    synchronized (poller) {
      int code;
      while ((code = Native.machineSubmit(running(), arena.command(command, sender, sequence))) == Native.AGAIN) {
        poller.await(Poller.FOREVER);
      }
      Native.check(code);
      commands.add(future);
      poller.send(commands.size() - 1);
    }
    return future;
  }

  CompletableFuture<byte[]> query(byte[] request) {
    CompletableFuture<byte[]> future = new Worker.Guarded<>(poller);
    synchronized (poller) {
      int code;
      while ((code = Native.machineQuery(running(), arena.bytes(request), request.length)) == Native.AGAIN) {
        poller.await(Poller.FOREVER);
      }
      Native.check(code);
      queries.add(future);
      poller.send(queries.size() - 1);
    }
    return future;
  }

  /**
   * Reads linearizably, without a write: the function sees every command that any instance had applied before this
   * call. It runs between commands, and must neither change the state nor return a part that commands change.
   */
  public <T> CompletableFuture<T> read(Function<? super S, ? extends T> function) {
    Read<T> read = new Read<>(function);
    synchronized (poller) {
      Native.machineSync(running());
      reads.add(read);
      poller.send(reads.size() - 1);
    }
    return read.future;
  }

  /** {@return true while this instance holds the lease} */
  public boolean isElected() {
    synchronized (poller) {
      return isOpen() && !closing && !status().left().isZero();
    }
  }

  /** {@return how far this instance is} */
  public Status status() {
    synchronized (poller) {
      Native.check(Native.machineStatus(running(), sized(Native.MachineStatus.SIZEOF)));
      return new Status(out.getLong(Native.MachineStatus.APPLIED), out.getLong(Native.MachineStatus.END),
          out.getLong(Native.MachineStatus.SNAPSHOT), out.getLong(Native.MachineStatus.EPOCH),
          Duration.ofNanos(out.getLong(Native.MachineStatus.LEFT_NS)),
          out.getLong(Native.MachineStatus.UNPUBLISHED_BYTES));
    }
  }

  /** Lets this instance save soon, unless a snapshot has all that it has applied. */
  public void requestSnapshot() {
    synchronized (poller) {
      Native.machineRequestSnapshot(running());
      poller.send(0);
    }
  }

  /** {@return a future that completes when the instance is closed, or fails with the error that has ended it} */
  public CompletableFuture<Void> whenEnded() {
    return ended.copy();
  }

  /** Publishes the outputs, resigns, and closes, in at most four seconds. Commands without a result are in doubt. */
  @Override
  public void close() {
    Worker.refuseInCallback(poller);
    synchronized (poller) {
      closing = true;
      poller.notifyAll();
      // The worker leaves between events, so that no output of half a command is published.
      poller.awaitUninterruptibly(2 * LEAVE_NANOS, () -> !isOpen());
      free();
    }
  }

  private long running() {
    if (failure != null) {
      throw QuorateException.from(failure, false);
    }
    if (closing) {
      throw closed();
    }
    return enter();
  }

  private boolean step() {
    try {
      if (whole && !synced.isEmpty()) {
        synced.remove().run();
        return true;
      }
      byte[] data = nextEvent();
      if (data != null) {
        handle(data);
        return true;
      }
      releaseState(); // before close returns
      freeAfter(LEAVE_NANOS, Native::machineLeave);
      end(null);
    } catch (Throwable e) {
      releaseState();
      end(e);
    }
    return false;
  }

  private void releaseState() {
    if (!changedState && state != null) {
      Claims.release(state);
    }
  }

  /** Returns the event's data, or null if the machine is closing. */
  private byte[] nextEvent() {
    submitter = null;
    synchronized (poller) {
      while (!closing && !succeeds(machine -> Native.machineNext(machine, eventAddress))) {
        poller.await(Poller.FOREVER);
      }
      if (closing) {
        if (isOpen()) { // Only a further call finishes the last event, whose outputs and result then leave.
          Native.machineLeave(enter());
          Native.machineNext(enter(), eventAddress);
        }
        return null;
      }
      int kind = event.getInt(Native.Event.KIND);
      if (kind == Native.EVENT_DUPLICATE || kind == Native.EVENT_FAILED || kind == Native.EVENT_RESULT
          || kind == Native.EVENT_APPLY && event.getLong(Native.Event.TICKET) != 0) {
        submitter = commands.remove();
      } else if (kind == Native.EVENT_ANSWER) {
        submitter = queries.remove();
      }
      long size = event.getLong(Native.Event.SIZE_BYTES);
      return size == 0 ? EMPTY : Native.bytes(event.getLong(Native.Event.DATA), size);
    }
  }

  private void handle(byte[] data) throws IOException {
    int kind = event.getInt(Native.Event.KIND);
    int code = event.getInt(Native.Event.ERROR);
    QuorateException error = code == Native.OK ? null : new QuorateException(ErrorCode.of(code),
        new String(data, StandardCharsets.UTF_8), kind == Native.EVENT_FAILED, null);
    changedState |= kind == Native.EVENT_APPLY || kind == Native.EVENT_TIMER || kind == Native.EVENT_SWITCH
        || kind == Native.EVENT_LOAD;
    switch (kind) {
      case Native.EVENT_APPLY, Native.EVENT_TIMER, Native.EVENT_SWITCH -> takeStep(kind, data);
      case Native.EVENT_DUPLICATE, Native.EVENT_FAILED, Native.EVENT_RESULT, Native.EVENT_ANSWER -> answer(data, error);
      case Native.EVENT_QUERY -> answerQuery(data);
      case Native.EVENT_SYNCED -> noteSynced(error);
      case Native.EVENT_SAVE -> new Snapshots(this).save(state);
      case Native.EVENT_LOAD -> whole = new Snapshots(this).load(state) && giveDigest();
      case Native.EVENT_ELECTED -> state.onElected(event.getLong(Native.Event.EPOCH));
      case Native.EVENT_DEPOSED -> state.onDeposed();
      case Native.EVENT_WARNING -> state.onWarning(error);
      default -> { } // of a later library
    }
  }

  private void takeStep(int kind, byte[] command) {
    byte[] result = EMPTY;
    QuorateException refusal = null;
    try {
      try {
        switch (kind) {
          case Native.EVENT_APPLY -> result = reply(state.apply(command, context));
          case Native.EVENT_TIMER -> state.onTimer(context);
          default -> state.onSwitch(context);
        }
      } catch (QuorateException e) {
        refusal = refuse(e);
      }
      giveDigest();
    } catch (Throwable e) {
      if (!reportFailure(e)) {
        throw e;
      }
      Poller.LOG.log(System.Logger.Level.ERROR, "a state machine has failed at offset " + context.offset(), e);
      return;
    }
    if (submitter != null) {
      answer(result, refusal);
    }
  }

  private void answerQuery(byte[] request) {
    try {
      try {
        reply(state.onQuery(request));
      } catch (QuorateException e) {
        if (e.code() != ErrorCode.UNSUPPORTED) {
          refuse(e);
        }
      }
    } catch (Throwable e) {
      reportFailure(e);
    }
  }

  /** If the result is too large, the library sends the caller an error instead. */
  private byte[] reply(byte[] returned) {
    byte[] result = Objects.requireNonNullElse(returned, EMPTY);
    if (event.get(Native.Event.WANTS_REPLY) != 0) {
      synchronized (poller) {
        Native.machineReply(enter(), arena.bytes(result), result.length);
      }
    }
    return result;
  }

  /** Throws the exception again, unless it is a refusal. */
  private QuorateException refuse(QuorateException exception) {
    if (exception.code() != ErrorCode.REFUSED) {
      throw exception;
    }
    byte[] reason = exception.getMessage().getBytes(StandardCharsets.UTF_8);
    call(machine -> Native.machineRefuse(machine, arena.bytes(reason), reason.length));
    return exception;
  }

  /** Returns false if the instance ends. Otherwise a command's ticket comes again. */
  private boolean reportFailure(Throwable cause) {
    synchronized (poller) {
      if (!isOpen() || Native.machineFail(enter(), arena.text(cause.toString().replace('\0', ' '))) != Native.OK) {
        return false;
      }
      if (submitter != null) {
        commands.addFirst(submitter);
      }
      submitter = null;
      return true;
    }
  }

  /** Returns false if the digest shows that a load has failed, and another one follows. */
  private boolean giveDigest() {
    OptionalLong digest = state.digest();
    try {
      digest.ifPresent(value -> call(machine -> Native.machineDigest(machine, value)));
    } catch (QuorateException e) {
      if (e.code() != ErrorCode.ABORTED) {
        throw e;
      }
      return false;
    }
    return true;
  }

  private void answer(byte[] result, QuorateException error) {
    CompletableFuture<byte[]> future = submitter;
    submitter = null;
    worker.complete(future, result, error);
  }

  private void noteSynced(QuorateException error) {
    Read<?> read;
    synchronized (poller) {
      read = reads.remove();
    }
    if (error == null) {
      synced.add(read);
    } else {
      worker.complete(read.future, null, error);
    }
  }

  /** After a failure the instance does not leave, because that could publish the outputs of half a command. */
  private void end(Throwable error) {
    synchronized (poller) {
      failure = closing && !isOpen() ? null : error;
      free();
      Throwable cause = failure != null ? failure : closed();
      if (submitter != null) {
        commands.add(submitter);
      }
      synced.addAll(reads);
      commands.forEach(future -> fail(future, cause, true));
      synced.forEach(read -> fail(read.future, cause, false));
      queries.forEach(future -> fail(future, cause, false));
      if (failure == null) {
        Poller.POOL.execute(() -> ended.complete(null));
      } else {
        fail(ended, cause, false);
        int kind = event.getInt(Native.Event.KIND);
        String place = kind == Native.EVENT_APPLY || kind == Native.EVENT_TIMER ? " at offset " + context.offset() : "";
        String message = "a state machine has ended" + place;
        Poller.POOL.execute(() -> Poller.LOG.log(System.Logger.Level.ERROR, message, cause));
      }
    }
  }

  private static void fail(CompletableFuture<?> future, Throwable cause, boolean inDoubt) {
    Poller.POOL.execute(() -> future.completeExceptionally(QuorateException.from(cause, inDoubt)));
  }
}
