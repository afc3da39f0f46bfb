package quorate;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Writes to a log, with a future for each record. Records of one partition keep their order.
 *
 * <p>A send copies the record, and waits only while the buffer is full. If it throws, the producer has not taken the
 * record. Cancelling a future does not withdraw its record.
 */
public final class Producer extends AbstractProducer {
  private final Map<Long, CompletableFuture<Stored>> pending = new ConcurrentHashMap<>();

  /** Where a record is durable on a quorum. */
  public record Stored(int partition, long offset) { }

  Producer(Poller poller, String log, Map<String, ?> settings) {
    super(poller, log, settings);
    worker.start();
  }

  /** Sends a record to the partition of its key. Records without a key take turns. */
  public CompletableFuture<Stored> send(LogRecord record) {
    return send(-1, -1, List.of(record));
  }

  /** Sends a record to this partition. */
  public CompletableFuture<Stored> sendTo(int partition, LogRecord record) {
    return send(partition(partition), -1, List.of(record));
  }

  /**
   * Sends records that the partition stores all from this offset on, or not at all: then they fail with CONFLICT.
   *
   * @return the result of the first record, which stands for all
   */
  public CompletableFuture<Stored> sendAt(int partition, long offset, List<LogRecord> records) {
    if (records.isEmpty()) {
      throw new IllegalArgumentException("sendAt needs at least one record");
    }
    return send(partition(partition), notNegative(offset, "offset"), List.copyOf(records));
  }

  private CompletableFuture<Stored> send(int partition, long expected, List<LogRecord> records) {
    CompletableFuture<Stored> future = new CompletableFuture<>();
    synchronized (poller) {
      long sequence;
      do {
        sequence = trySend(enterToSend(), arena.records(partition, expected, records), records.size());
      } while (sequence < 0);
      pending.put(sequence, future);
    }
    return future;
  }

  @Override
  void deliver(long sequence, int partition, long offset, QuorateException error) {
    CompletableFuture<Stored> future = pending.remove(sequence);
    if (future != null) {
      worker.complete(future, new Stored(partition, offset), error);
    }
  }

  @Override
  void abandon(QuorateException cause) {
    pending.values().forEach(future -> Poller.POOL.execute(() -> future.completeExceptionally(cause)));
  }
}
