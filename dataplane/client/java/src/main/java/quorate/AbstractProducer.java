package quorate;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A writer of libquorate. Its worker takes the results in batches, and delivers one in each step. */
abstract class AbstractProducer extends Handle {
  private static final int BATCH_MAX = 1024;

  private static final long EXIT_LOOK_NANOS = 1_000_000_000;

  final Worker worker = new Worker(this, this::step);

  // Only the worker uses the batch.
  private final ByteBuffer batch = Arena.allocate(BATCH_MAX * Native.Result.SIZEOF).putLong(0, Native.Result.SIZEOF);
  private final long batchAddress = Native.address(batch);
  private int batchCount;
  private int batchNext;
  private String batchReason;

  // The lock guards the rest.
  private final List<Flush> flushes = new ArrayList<>();
  private long sent;
  private long delivered;
  private QuorateException failure; // since the last resume; one in doubt, if there is any
  private boolean closing;

  /** Partitions answer out of turn, so a flush counts the results of the records before it. */
  private final class Flush {
    private final long end = sent;
    private long missing = sent - delivered;
  }

  AbstractProducer(Poller poller, String log, Map<String, ?> settings) {
    super(poller, client -> {
      Map<String, Object> all = new HashMap<>(settings);
      all.put("results", "all");
      return Native.writerOpen(client, poller.arena.text(log), poller.arena.settings(all), poller.outAddress);
    }, Native::writerClose);
  }

  /** Gives one result to the application, as the last action of a step. */
  abstract void deliver(long sequence, int partition, long offset, QuorateException error);

  /** No more results will come. */
  abstract void abandon(QuorateException cause);

  /** Begins an attempt to send. */
  final long enterToSend() {
    if (closing) {
      throw closed();
    }
    return enter();
  }

  /** Returns the sequence of the first record, or -1 after a wait for room. The caller must then try again. */
  final long trySend(long writer, long records, int count) {
    int code = Native.writerSend(writer, records, count, outAddress);
    // BUSY lasts until a worker takes results, which a callback must not wait for.
    if (code == Native.AGAIN || code == Native.BUSY && !Worker.inCallback(poller)) {
      poller.await(Poller.FOREVER);
      return -1;
    }
    Native.check(code);
    long first = sent;
    sent += count;
    poller.send(first - delivered);
    return first;
  }

  private boolean step() {
    if (batchNext == batchCount) {
      try {
        takeBatch();
      } catch (QuorateException | IllegalStateException e) {
        abandon(QuorateException.from(e, true));
        return false;
      }
    }
    int at = batchNext++ * Native.Result.SIZEOF;
    deliver(batch.getLong(at + Native.Result.SEQUENCE), batch.getInt(at + Native.Result.PARTITION),
        batch.getLong(at + Native.Result.OFFSET), errorAt(at));
    return true;
  }

  private QuorateException errorAt(int at) {
    int number = batch.getInt(at + Native.Result.ERROR);
    if (number == Native.OK) {
      return null;
    }
    ErrorCode code = ErrorCode.of(number);
    long end = code == ErrorCode.CONFLICT ? batch.getLong(at + Native.Result.OFFSET) : -1;
    return new QuorateException(code, batchReason, batch.getLong(at + Native.Result.IN_DOUBT) != 0, null, end);
  }

  private void takeBatch() {
    synchronized (poller) {
      countBatch();
      while (Native.writerResults(enter(), batchAddress, BATCH_MAX, outAddress) != Native.OK || out.getLong(0) == 0) {
        try {
          poller.await(Poller.FOREVER);
        } catch (QuorateException e) {
          Thread.interrupted(); // only closing ends the worker
        }
      }
      batchCount = (int) out.getLong(0);
      batchNext = 0;
      batchReason = null;
      for (int at = 0; at < batchCount * Native.Result.SIZEOF; at += Native.Result.SIZEOF) {
        if (batch.getInt(at + Native.Result.ERROR) != Native.OK) {
          batchReason = batchReason == null ? Native.text(Native.reason()) : batchReason;
          if (failure == null || !failure.inDoubt() && batch.getLong(at + Native.Result.IN_DOUBT) != 0) {
            failure = errorAt(at);
          }
        }
      }
    }
  }

  /** Counts the batch as delivered. */
  private void countBatch() {
    delivered += batchCount;
    for (int f = 0; f < flushes.size(); f++) {
      Flush flush = flushes.get(f);
      for (int at = 0; at < batchCount * Native.Result.SIZEOF; at += Native.Result.SIZEOF) {
        flush.missing -= batch.getLong(at + Native.Result.SEQUENCE) < flush.end ? 1 : 0;
      }
    }
    poller.notifyAll();
  }

  /**
   * Waits until every record sent before this call has its result, even if other threads continue to send.
   *
   * @throws QuorateException if a record has failed since the last {@link #resume}
   */
  public void flush() {
    synchronized (poller) {
      Flush flush = new Flush();
      flushes.add(flush);
      try {
        do {
          enter();
          poller.await(flush.missing == 0 ? 0 : Poller.FOREVER);
        } while (flush.missing != 0);
      } catch (QuorateException e) {
        throw QuorateException.from(e, true);
      } finally {
        flushes.remove(flush);
      }
      if (failure != null) {
        throw QuorateException.from(failure, false);
      }
    }
  }

  /** Accepts the failures so far. Until then a partition that has failed refuses records, to keep their order. */
  public void resume() {
    synchronized (poller) {
      Native.writerResume(enter());
      failure = null;
      poller.wakeIfDue();
    }
  }

  /** {@return how many partitions the producer uses} */
  public int partitions() {
    return call(writer -> Native.writerPartitions(writer, outAddress), () -> out.getInt(0));
  }

  /** Takes a partition's fence. All other writers then get FENCED, until one of them takes or lifts it. */
  public Fence fence(int partition) {
    return call(writer -> Native.writerFence(writer, partition(partition), outAddress),
        () -> new Fence(out.getLong(0), out.getLong(Long.BYTES)));
  }

  /** Lifts a partition's fence, even another producer's. */
  public void liftFence(int partition) {
    call(writer -> Native.writerLiftFence(writer, partition(partition)));
  }

  /**
   * Refuses further records, and waits for all results. A record fails by itself after the client's timeout.
   *
   * @throws QuorateException if a record has failed since the last {@link #resume}; the producer is closed all the same
   */
  @Override
  public void close() {
    synchronized (poller) {
      boolean first = !closing;
      closing = true;
      boolean isOver = false;
      while (!isOver) {
        isOver = poller.awaitUninterruptibly(EXIT_LOOK_NANOS, () -> delivered == sent || !isOpen())
            || worker.isExiting();
      }
      free();
      if (first && delivered != sent) {
        throw new QuorateException(ErrorCode.IO,
            "the client failed, or a callback exited, before all records had a result", true, null);
      }
      if (first && failure != null) {
        throw QuorateException.from(failure, false);
      }
    }
  }
}
