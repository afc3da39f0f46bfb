package quorate;

import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * The loop that calls the application for one handle, without the client's lock. One thread at a time runs it.
 *
 * <p>That thread also completes futures, which saves a hand-over, but runs their stages. If a stage blocks, the poller
 * gives the loop to a new thread. Callbacks must not overlap, so they may not wait for any worker of their client.
 */
final class Worker {
  private static final long PATIENCE_NANOS = 50_000_000;

  private final Handle handle;
  private final BooleanSupplier step;
  private final AtomicLong turn = new AtomicLong(); // odd while the loop's thread completes a future
  private volatile Runner latest;
  private long watchedTurn;
  private long watchedNanos;

  private final class Runner extends Thread {
    private boolean completing;
    private boolean replaced;

    Runner() {
      super("quorate-" + handle.getClass().getSimpleName());
      setDaemon(true);
      latest = this;
    }

    @Override
    public void run() {
      while (!replaced && step.getAsBoolean()) {
        Thread.interrupted(); // the application may have set the status
      }
    }

    Poller poller() {
      return handle.poller;
    }
  }

  /** A future that a callback cannot wait for, because only a later step of a worker completes it. */
  static final class Guarded<T> extends CompletableFuture<T> {
    private final Poller poller;

    Guarded(Poller poller) {
      this.poller = poller;
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
      return new Guarded<>(poller);
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
      refuseInCallback(isDone() ? null : poller);
      return super.get();
    }

    @Override
    public T join() {
      refuseInCallback(isDone() ? null : poller);
      return super.join();
    }
  }

  /** The loop ends when a step returns false. */
  Worker(Handle handle, BooleanSupplier step) {
    this.handle = handle;
    this.step = step;
  }

  static boolean inCallback(Poller poller) {
    return Thread.currentThread() instanceof Runner runner && runner.poller() == poller && !runner.completing;
  }

  static void refuseInCallback(Poller poller) {
    if (inCallback(poller)) {
      throw new IllegalStateException("this wait could deadlock inside a callback: move it to another thread");
    }
  }

  /** True if a callback has called System.exit, which never returns, and waits for the shutdown hooks. */
  boolean isExiting() {
    return Arrays.stream(latest.getStackTrace())
        .anyMatch(frame -> frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit"));
  }

  /** The caller holds the lock. */
  void start() {
    handle.poller.watches.add(this::watch);
    new Runner().start();
  }

  /** This must be the last action of a step, because another thread may own the loop afterwards. */
  <T> void complete(CompletableFuture<T> future, T value, Throwable failure) {
    Runner runner = (Runner) Thread.currentThread();
    long mine = turn.incrementAndGet();
    runner.completing = true;
    if (failure == null) {
      future.complete(value);
    } else {
      future.completeExceptionally(failure);
    }
    runner.completing = false;
    runner.replaced = !turn.compareAndSet(mine, mine + 1);
  }

  private boolean watch() {
    long current = turn.get();
    boolean ended = !handle.isOpen(); // this is the last look, and the loop must still fail its futures
    if (current != watchedTurn) {
      watchedTurn = current;
      watchedNanos = System.nanoTime();
    }
    if (current % 2 == 1 && (ended || System.nanoTime() - watchedNanos >= PATIENCE_NANOS)
        && turn.compareAndSet(current, current + 1)) {
      new Runner().start();
    }
    return ended;
  }
}
