package quorate;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Reads a log, each partition in order. Threads that share a consumer get different records.
 *
 * <p>With the setting {@code group}, it is a member of that group. Asking for a record then marks the previous one as
 * processed, and marks are committed in the background. With {@code commit=explicit}, which threads that share a member
 * need, only {@link #mark} marks records.
 */
public final class Consumer extends Handle implements Iterable<LogRecord> {
  private static final long LEAVE_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final boolean member;
  private final boolean automatic;
  private final boolean startsAtEnd;
  private final Listener listener;
  private final RecordView ownView = new RecordView();
  private final ByteBuffer record = Arena.allocate(Native.Record.SIZEOF).putLong(0, Native.Record.SIZEOF);
  private final long recordAddress = Native.address(record);
  private boolean held; // the library has returned `record`, and the application has not got it yet
  private CompletableFuture<Void> readable; // the latest one
  private boolean ended;
  private int unmarkedPartition = -1;
  private long unmarkedNext;

  /**
   * Where a consumer stands in one partition.
   *
   * @param next the offset of the next record that the application will get: resume here
   * @param start the first kept offset
   * @param end one past the last committed record
   * @param skipped how many records retention deleted before the consumer could read them
   */
  public record Position(int partition, long next, long start, long end, long skipped) { }

  /** What has become of a member's partition. */
  public enum Notice {
    /** The member now reads the partition, from the offset. */
    GAINED,
    /** The member hands the partition over after this notice: mark what is processed. */
    REVOKED,
    /** The partition is gone without a handover. */
    LOST
  }

  /** Learns of a member's changing partitions. */
  @FunctionalInterface
  public interface Listener {
    /** Runs inside a call that asks for a record, and may mark and commit. */
    void onNotice(Notice notice, int partition, long offset);
  }

  Consumer(Poller poller, String log, Map<String, ?> settings, Listener listener) {
    super(poller, client -> Native.consumerOpen(client, poller.arena.text(log),
        poller.arena.settings(forLibrary(settings, listener)), poller.outAddress), Native::consumerClose);
    this.listener = listener;
    member = isMember(settings);
    automatic = member && !"explicit".equals(settings.get("commit"));
    startsAtEnd = "end".equals(settings.get("from"));
  }

  private static boolean isMember(Map<String, ?> settings) {
    return !Objects.toString(settings.get("group"), "").isEmpty();
  }

  /** The library would mark the last record when the member leaves, but close also runs after a failure. */
  private static Map<String, ?> forLibrary(Map<String, ?> settings, Listener listener) {
    Map<String, Object> all = new HashMap<>(settings);
    if (isMember(settings) && List.of("", "auto").contains(Objects.toString(settings.get("commit"), ""))) {
      all.put("commit", "explicit");
    }
    if (listener != null) {
      all.put("notices", true);
    }
    return all;
  }

  /** A member's whole share may take a lease to arrive. Only a start at the end must wait for it. */
  void awaitStart() {
    call(consumer -> {
      int code = Native.consumerReady(consumer);
      boolean joined = code == Native.AGAIN && member && !startsAtEnd && Native.consumerPartitions(consumer) != 0;
      return joined ? Native.OK : code;
    });
  }

  /** {@return the next record, or null at the end} */
  public LogRecord next() {
    return (LogRecord) take(null, Poller.FOREVER);
  }

  /** {@return the next record, or null after the timeout or at the end} */
  public LogRecord poll(Duration timeout) {
    return (LogRecord) take(null, TimeUnit.NANOSECONDS.convert(timeout));
  }

  /** Reads the next record into the view, without allocation. Returns false at the end. */
  public boolean next(RecordView view) {
    return take(Objects.requireNonNull(view), Poller.FOREVER) != null;
  }

  /** Reads the next record into the view, without allocation. Returns false after the timeout or at the end. */
  public boolean poll(RecordView view, Duration timeout) {
    return take(Objects.requireNonNull(view), TimeUnit.NANOSECONDS.convert(timeout)) != null;
  }

  /** {@return true if the last request for a record found the end} */
  public boolean atEnd() {
    synchronized (poller) {
      return ended;
    }
  }

  /** Iterates up to the end. {@code hasNext} takes the record, so do not call it without {@code next}. */
  @Override
  public Iterator<LogRecord> iterator() {
    return Stream.generate(this::next).takeWhile(Objects::nonNull).iterator();
  }

  /**
   * {@return a future that completes when a record, a notice or the end has arrived} Then poll with a timeout of zero.
   * The future carries no record, so cancelling or dropping it cannot lose one. Callers share a pending future.
   */
  public CompletableFuture<Void> whenReadable() {
    synchronized (poller) {
      markReturned(enter());
      if (readable == null || readable.isDone()) {
        readable = callAsync(this::fetch, () -> null);
      }
      return readable;
    }
  }

  private int fetch(long consumer) {
    if (held) {
      return Native.OK;
    }
    int code = Native.consumerFetch(consumer, recordAddress, outAddress);
    held = code == Native.OK && out.getLong(0) != 0;
    ended = code == Native.OK && !held;
    return code;
  }

  /** Returns the filled view, or without one a new record; null if there is none. */
  private Object take(RecordView view, long timeoutNanos) {
    for (long left = timeoutNanos;;) {
      int flags;
      int partition;
      long offset;
      synchronized (poller) {
        markReturned(enter());
        if (Thread.currentThread().isInterrupted()) {
          throw Poller.interrupted();
        }
        int code = fetch(enter());
        for (; code == Native.AGAIN && left > 0; code = fetch(enter())) {
          left = poller.await(left);
        }
        Native.check(code == Native.AGAIN ? Native.OK : code);
        poller.wakeIfDue();
        if (!held) {
          return null;
        }
        flags = record.getInt(Native.Record.FLAGS);
        if ((flags & Native.NOTICES) == 0) {
          return handOver(view);
        }
        partition = record.getInt(Native.Record.PARTITION);
        offset = record.getLong(Native.Record.OFFSET);
        held = false;
      }
      if (listener != null) {
        listener.onNotice(flags == Native.NOTICE_GAINED ? Notice.GAINED
            : flags == Native.NOTICE_REVOKED ? Notice.REVOKED : Notice.LOST, partition, offset);
      }
    }
  }

  private Object handOver(RecordView view) {
    (view == null ? ownView : view).fill(record);
    Object result = view == null ? ownView.toRecord() : view;
    held = false;
    if (automatic) {
      unmarkedPartition = record.getInt(Native.Record.PARTITION);
      unmarkedNext = record.getLong(Native.Record.OFFSET) + record.getLong(Native.Record.COUNT);
    }
    return result;
  }

  private void markReturned(long consumer) {
    if (unmarkedPartition >= 0) {
      Native.consumerMark(consumer, unmarkedPartition, unmarkedNext); // commit and a notice report a lost partition
      unmarkedPartition = -1;
    }
  }

  /** {@return the positions in the consumer's partitions, even after an error has ended it} */
  public List<Position> positions() {
    synchronized (poller) {
      List<Position> positions = new ArrayList<>();
      long consumer = enter();
      for (int i = 0; i < Native.consumerPartitions(consumer); i++) {
        Native.check(Native.consumerPosition(consumer, i, sized(Native.Position.SIZEOF)));
        int partition = out.getInt(Native.Position.PARTITION);
        boolean ahead = held && record.getInt(Native.Record.PARTITION) == partition;
        long next = ahead ? record.getLong(Native.Record.OFFSET) : out.getLong(Native.Position.NEXT);
        if (out.getInt(Native.Position.ERROR) != Native.NOT_FOUND) { // else another member holds it
          positions.add(new Position(partition, next, out.getLong(Native.Position.START),
              out.getLong(Native.Position.END), out.getLong(Native.Position.SKIPPED)));
        }
      }
      return positions;
    }
  }

  /** {@return the log's id} Store it with the positions, and resume with the settings log_id and offsets. */
  public String logId() {
    synchronized (poller) {
      return Long.toUnsignedString(Native.consumerLogId(enter()));
    }
  }

  /** Marks this record, and all before it in its partition, as processed. Throws FENCED if the partition is lost. */
  public void mark(LogRecord processed) {
    mark(processed.partition(), processed.offset() + Math.max(1, processed.opaqueCount()));
  }

  /** Marks a partition's records before the offset {@code next} as processed, without allocation. */
  public void mark(int partition, long next) {
    synchronized (poller) {
      Native.check(Native.consumerMark(enter(), partition(partition), notNegative(next, "offset")));
      poller.wakeIfDue();
    }
  }

  /**
   * Waits until the marks are durable. Without {@code commit=explicit}, it first marks the last record. FENCED means
   * that the member has lost a partition with uncommitted records since the last call; it remains usable.
   */
  public void commit() {
    synchronized (poller) {
      markReturned(enter());
      call(Native::consumerCommit);
    }
  }

  /** The pointer for a transaction, which commits all that the library has returned. */
  long enterToConsume(Poller transactors) {
    if (transactors != poller || !member || automatic || readable != null) {
      throw new IllegalArgumentException("the consumer needs the transactor's client, a group and commit=explicit,"
          + " and must not use whenReadable");
    }
    return enter();
  }

  /**
   * Closes the consumer. A member first tries for five seconds to commit its marks and leave. Closing marks nothing,
   * because it also follows a failure: commit first if the last record is processed.
   */
  @Override
  public void close() {
    freeAfter(LEAVE_NANOS, consumer -> member ? Native.consumerLeave(consumer) : Native.OK);
  }
}
