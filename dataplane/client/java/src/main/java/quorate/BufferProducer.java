package quorate;

import java.nio.ByteBuffer;
import java.util.Map;

/**
 * Writes to a log from buffers, and allocates nothing for each record. Records of one partition keep their order.
 *
 * <p>A send copies the remaining bytes of heap or direct buffers, and leaves their positions alone. It waits only while
 * the producer's buffer is full. If it throws, the producer has not taken the record.
 */
public final class BufferProducer extends AbstractProducer {
  private final Callback callback;

  /** Receives the results, one at a time, on the producer's own thread. Those of one partition come in order. */
  @FunctionalInterface
  public interface Callback {
    /**
     * Reports one record. This method may send, but not flush or close. A send throws BUSY here instead of waiting
     * for room among the {@code pending_records}. Exceptions are logged.
     *
     * @param sequence what the send returned
     * @param error null if the record is durable at this partition and offset
     */
    void onResult(long sequence, int partition, long offset, QuorateException error);
  }

  BufferProducer(Poller poller, String log, Map<String, ?> settings, Callback callback) {
    super(poller, log, settings);
    this.callback = callback;
    worker.start();
  }

  /**
   * Sends a record to the partition of its key. Records whose key is null take turns.
   *
   * @return the record's sequence, which counts this producer's records from 0
   */
  public long send(ByteBuffer key, ByteBuffer value) {
    return send(-1, key, value);
  }

  /** As {@link #send(ByteBuffer, ByteBuffer)}, to this partition. */
  public long sendTo(int partition, ByteBuffer key, ByteBuffer value) {
    return send(partition(partition), key, value);
  }

  private long send(int partition, ByteBuffer key, ByteBuffer value) {
    synchronized (poller) {
      long sequence;
      do {
        sequence = trySend(enterToSend(), arena.record(partition, key, value), 1);
      } while (sequence < 0);
      return sequence;
    }
  }

  @Override
  public void flush() {
    Worker.refuseInCallback(poller);
    super.flush();
  }

  @Override
  public void close() {
    Worker.refuseInCallback(poller);
    super.close();
  }

  @Override
  void deliver(long sequence, int partition, long offset, QuorateException error) {
    try {
      callback.onResult(sequence, partition, offset, error);
    } catch (Throwable e) { // even after an Error, flush and close need the other results
      Poller.LOG.log(System.Logger.Level.ERROR, "a producer's callback has failed", e);
    }
  }

  @Override
  void abandon(QuorateException cause) {
    // No sequences are kept. Flush and close report the loss.
  }
}
