package quorate;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Owns a client of libquorate, and the thread that polls it. That thread runs no code of the application.
 *
 * <p>The poller's monitor is the client's lock: it guards every call of the library, and every native pointer. Nobody
 * waits inside the library. A caller tries with a timeout of 0, and waits on the monitor for the next poll. Unlike the
 * locks of java.util.concurrent, a monitor allocates nothing on the heap under contention.
 */
final class Poller {
  static final System.Logger LOG = System.getLogger("quorate");
  static final long FOREVER = Long.MAX_VALUE;
  /** Has as many threads as tasks, so that a future's blocking stage delays no other future. */
  static final Executor POOL = Executors.newCachedThreadPool(
      Thread.ofPlatform().daemon().name("quorate-futures").factory());
  private static final int SLEEP_MAX_MS = 50; // so that the workers are watched

  final Arena arena = new Arena();
  /** Memory for the outputs of one native call. */
  final ByteBuffer out = Arena.allocate(128);
  final long outAddress = Native.address(out);
  /** The open handles, oldest first. */
  final List<Handle> handles = new ArrayList<>();
  /** Each runs after every poll, until it returns true. */
  final List<BooleanSupplier> watches = new ArrayList<>();

  private final long client;
  private boolean turning; // the thread is in the middle of its poll
  private RuntimeException stopped;

  Poller(Map<String, ?> settings) {
    Native.check(Native.configCreate(outAddress));
    long config = out.getLong(0);
    try {
      settings.forEach((name, value) -> Native.check(Native.configSet(config, arena.text(name), arena.setting(value))));
      Native.check(Native.connectAsync(config, outAddress));
    } finally {
      Native.configDestroy(config);
    }
    client = out.getLong(0);
    Thread.ofPlatform().daemon().name("quorate-poller").start(this::run);
  }

  /** Begins a call of the library. Returns the client's pointer, or throws if it is freed or about to be. */
  long enter() {
    assert Thread.holdsLock(this);
    if (stopped instanceof QuorateException) {
      throw QuorateException.from(stopped, false);
    }
    if (stopped != null) {
      throw new IllegalStateException("the client is closed");
    }
    arena.reset();
    return client;
  }

  private void run() {
    try {
      for (int timeoutMs = turn(); timeoutMs >= 0; timeoutMs = turn()) {
        Native.backgroundSleep(client, timeoutMs);
      }
    } catch (RuntimeException | Error e) {
      stop(QuorateException.from(e, false));
    } finally {
      synchronized (this) {
        Native.close(client);
      }
    }
  }

  /** Returns for how many milliseconds the thread may sleep, or -1 if it must end. */
  private synchronized int turn() {
    turning = true;
    poll();
    turning = false;
    if (stopped != null) {
      return -1;
    }
    int timeoutMs = Native.backgroundPlan(client);
    return timeoutMs < 0 ? SLEEP_MAX_MS : Math.min(timeoutMs, SLEEP_MAX_MS);
  }

  private void poll() {
    try {
      if (stopped == null) {
        Native.check(Native.poll(client));
      }
    } catch (QuorateException e) {
      stop(e);
    }
    announce();
  }

  /** Lets every wait check its condition. */
  void announce() {
    for (int i = watches.size() - 1; i >= 0; i--) {
      if (watches.get(i).getAsBoolean()) {
        watches.remove(i);
      }
    }
    notifyAll();
  }

  /** Sends what a call has queued, behind so many unanswered requests. A lone request leaves from this thread. */
  void send(long unanswered) {
    if (unanswered == 0 && !turning) {
      poll();
    }
    if (stopped == null) {
      Native.backgroundNotify(client, unanswered);
    }
  }

  /** Wakes the thread if a call has left something to do before its sleep ends. */
  void wakeIfDue() {
    if (stopped == null) {
      Native.backgroundNotify(client, 0);
    }
  }

  /** Releases the lock until the next poll, but for at most so many nanoseconds. Returns how many of them are left. */
  long await(long nanos) {
    wakeIfDue();
    try {
      if (nanos == FOREVER) {
        wait();
        return nanos;
      }
      long start = System.nanoTime();
      TimeUnit.NANOSECONDS.timedWait(this, nanos);
      return nanos - (System.nanoTime() - start);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw interrupted();
    }
  }

  /** Waits for a condition, and postpones interrupts. Returns false if the time is over. */
  synchronized boolean awaitUninterruptibly(long nanos, BooleanSupplier condition) {
    boolean interrupted = false;
    try {
      for (long left = nanos; !condition.getAsBoolean();) {
        if (left <= 0) {
          return false;
        }
        try {
          left = await(left);
        } catch (QuorateException e) {
          interrupted |= Thread.interrupted();
        }
      }
      return true;
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  static QuorateException interrupted() {
    return new QuorateException(ErrorCode.INTERRUPTED, "the thread was interrupted while it waited", false, null);
  }

  /** Ends all waits and later calls. The thread then frees the client, with all that is open. */
  synchronized void stop(RuntimeException cause) {
    if (stopped == null) {
      stopped = cause;
      Native.backgroundWake(client);
      announce();
    }
  }

  boolean isStopped() {
    return stopped != null;
  }
}
