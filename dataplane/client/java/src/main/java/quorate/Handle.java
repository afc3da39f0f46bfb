package quorate;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.LongToIntFunction;
import java.util.function.Supplier;

/**
 * An object of libquorate that belongs to a client. Only {@link #enter} gives out its pointer, which is valid until the
 * caller releases the lock, so no thread can use it after it is freed.
 */
class Handle implements AutoCloseable {
  final Poller poller;
  final Arena arena;
  final ByteBuffer out;
  final long outAddress;
  private final LongConsumer destructor;
  private long pointer;

  /** The caller holds the lock until the subclass is constructed. The constructor writes the pointer to {@code out}. */
  Handle(Poller poller, LongToIntFunction constructor, LongConsumer destructor) {
    this.poller = poller;
    this.destructor = destructor;
    arena = poller.arena;
    out = poller.out;
    outAddress = poller.outAddress;
    Native.check(constructor.applyAsInt(poller.enter()));
    pointer = out.getLong(0);
    poller.handles.add(this);
  }

  @Override
  public void close() {
    free();
  }

  static long notNegative(long number, String name) {
    if (number < 0) {
      throw new IllegalArgumentException("the " + name + " is negative: " + number);
    }
    return number;
  }

  static int partition(int partition) {
    return (int) notNegative(partition, "partition");
  }

  /** Begins a call of the library, and returns the pointer. */
  final long enter() {
    poller.enter();
    if (pointer == 0) {
      throw closed();
    }
    return pointer;
  }

  final IllegalStateException closed() {
    return new IllegalStateException("this " + getClass().getSimpleName() + " is closed");
  }

  final boolean isOpen() {
    return pointer != 0 && !poller.isStopped();
  }

  /** Prepares {@code out} for a struct that begins with its size, and returns its address. */
  final long sized(int size) {
    out.putLong(0, size);
    return outAddress;
  }

  /** Repeats the attempt after each poll while it returns AGAIN. The result is computed before the lock is released. */
  final <T> T call(LongToIntFunction attempt, Supplier<T> result) {
    synchronized (poller) {
      while (!succeeds(attempt)) {
        poller.await(Poller.FOREVER);
      }
      return result.get();
    }
  }

  final void call(LongToIntFunction attempt) {
    call(attempt, () -> null);
  }

  /** As {@link #call}, but the poller makes the later attempts. The attempts end if other code completes the future. */
  final <T> CompletableFuture<T> callAsync(LongToIntFunction attempt, Supplier<T> result) {
    CompletableFuture<T> future = new CompletableFuture<>();
    BooleanSupplier watch = () -> {
      try {
        if (future.isDone()) {
          return true;
        }
        if (!succeeds(attempt)) {
          return false;
        }
        T value = result.get();
        Poller.POOL.execute(() -> future.complete(value));
      } catch (RuntimeException e) {
        Poller.POOL.execute(() -> future.completeExceptionally(e));
      }
      return true;
    };
    synchronized (poller) {
      enter();
      if (!watch.getAsBoolean()) {
        poller.watches.add(watch);
      }
    }
    return future;
  }

  /** Makes one attempt. Returns false after AGAIN, and throws any other error. */
  final boolean succeeds(LongToIntFunction attempt) {
    try {
      int code = attempt.applyAsInt(enter());
      if (code != Native.AGAIN) {
        Native.check(code);
      }
      return code == Native.OK;
    } finally {
      poller.wakeIfDue();
    }
  }

  /** Frees the object after a last call, whose failure only makes the cluster wait for a lease or a timeout. */
  final void freeAfter(long nanos, LongToIntFunction farewell) {
    synchronized (poller) {
      poller.awaitUninterruptibly(nanos, () -> !isOpen() || farewell.applyAsInt(enter()) != Native.AGAIN);
      free();
    }
  }

  final void free() {
    synchronized (poller) {
      if (isOpen()) {
        destructor.accept(pointer);
      }
      pointer = 0;
      poller.handles.remove(this);
      poller.send(0);
      poller.announce();
    }
  }
}
