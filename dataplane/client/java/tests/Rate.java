// Measures pipelined appends to partition 0, for comparison with `quorate-bench --inflight N --size BYTES`.
//
// Usage: java Rate ENDPOINTS CLUSTER LOG buffers|futures IN_FLIGHT BYTES WARMUP_SECONDS SECONDS
// It prints the acknowledged records a second.

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import quorate.BufferProducer;
import quorate.Client;
import quorate.LogRecord;
import quorate.Producer;

public final class Rate {
  private static final AtomicLong ACKNOWLEDGED = new AtomicLong(); // closing the client reports any failure

  private Rate() { }

  /** Returns the rate. */
  private static double run(Runnable send, double seconds) {
    long start = System.nanoTime();
    long before = ACKNOWLEDGED.get();
    while (System.nanoTime() - start < seconds * 1e9) {
      for (int i = 0; i < 256; i++) {
        send.run();
      }
    }
    return (ACKNOWLEDGED.get() - before) * 1e9 / (System.nanoTime() - start);
  }

  public static void main(String[] arguments) {
    Map<String, String> settings = Map.of("pending_records", arguments[4]);
    byte[] value = new byte[Integer.parseInt(arguments[5])];
    new Random().nextBytes(value);
    try (Client client = Client.connect(arguments[0], arguments[1])) {
      Runnable send;
      if (arguments[3].equals("buffers")) {
        BufferProducer producer = client.bufferProducer(arguments[2], settings,
            (sequence, partition, offset, error) -> ACKNOWLEDGED.lazySet(sequence + 1));
        ByteBuffer buffer = ByteBuffer.wrap(value);
        send = () -> producer.sendTo(0, null, buffer);
      } else {
        Producer producer = client.producer(arguments[2], settings);
        LogRecord record = LogRecord.of(null, value);
        Runnable count = ACKNOWLEDGED::incrementAndGet;
        send = () -> producer.sendTo(0, record).thenRun(count);
      }
      run(send, Double.parseDouble(arguments[6]));
      System.out.println(Math.round(run(send, Double.parseDouble(arguments[7]))));
    }
  }
}
