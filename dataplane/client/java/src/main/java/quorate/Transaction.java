package quorate;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongToIntFunction;

/**
 * Appends to any partitions of any logs together or not at all. A call that fails or is interrupted aborts the
 * transaction, so a commit never stores only a part of it.
 */
public final class Transaction implements AutoCloseable {
  private final Transactor transactor;
  private final Poller poller;
  private final Arena arena;
  private boolean open = true; // the library's transactor runs this transaction, and its commit has not begun
  private RuntimeException failure;
  private String id;

  /**
   * What a committed transaction has appended to one partition.
   *
   * @param offset of the first record; -1 if the acknowledgement was lost, although the records are committed
   */
  public record Part(String log, int partition, long offset, long count) { }

  /** The final outcome of a transaction. */
  public enum Outcome {
    /** All records are stored. */
    COMMITTED,
    /** No record is stored. */
    ABORTED,
    /** The cluster no longer knows. */
    FORGOTTEN
  }

  Transaction(Transactor transactor) {
    this.transactor = transactor;
    poller = transactor.poller;
    arena = poller.arena;
  }

  /** Adds a record to the partition of its key. The records without a key share one partition. */
  public void send(String log, LogRecord record) {
    add(handle -> Native.transactionSend(handle, arena.text(log), arena.records(-1, -1, List.of(record))));
  }

  /** Adds a record to this partition. */
  public void sendTo(String log, int partition, LogRecord record) {
    add(handle -> Native.transactionSend(handle, arena.text(log),
        arena.records(Handle.partition(partition), -1, List.of(record))));
  }

  /** Makes the commit fail with CONFLICT unless the partition ends at this offset. Call it before sending there. */
  public void expect(String log, int partition, long offset) {
    add(handle -> Native.transactionExpect(handle, arena.text(log), Handle.partition(partition),
        Handle.notNegative(offset, "offset")));
  }

  /** Makes the commit fail with FENCED unless this epoch holds the partition's fence. Call it before sending there. */
  public void holdFence(String log, int partition, long epoch) {
    add(handle -> Native.transactionHoldFence(handle, arena.text(log), Handle.partition(partition), epoch));
  }

  /**
   * Also commits the group's offsets, for all records that the member has returned. After an abort, it returns them
   * again. The member needs {@code commit=explicit}. Take no further records until the transaction has ended.
   */
  public void consume(Consumer member) {
    add(handle -> Native.transactionConsume(handle, member.enterToConsume(poller)));
  }

  /** Streams the records so far, and waits until they are durable. Their readers then wait for the outcome. */
  public void flush() {
    add(Native::transactionFlush);
  }

  /** {@return the id, for {@link Client#outcome}} Ask after the first record, or after a commit that is in doubt. */
  public String id() {
    synchronized (poller) {
      if (id == null) {
        add(this::fetchId);
      }
      return id;
    }
  }

  private int fetchId(long handle) {
    int code = Native.transactionId(handle, poller.outAddress);
    if (code == Native.OK) {
      id = Native.text(poller.outAddress);
    }
    return code;
  }

  private void add(LongToIntFunction attempt) {
    synchronized (poller) {
      try {
        transactor.call(handle -> {
          checkOpen();
          return attempt.applyAsInt(handle);
        });
      } catch (RuntimeException e) {
        failure = open ? e : failure;
        close();
        throw e;
      }
    }
  }

  private void checkOpen() {
    if (failure != null) {
      throw QuorateException.from(failure, false);
    }
    if (!open) {
      throw new IllegalStateException("the transaction has ended: begin a new one");
    }
  }

  /**
   * Commits, and returns the parts in the order of first use. After an exception that is not
   * {@linkplain QuorateException#inDoubt in doubt}, the transaction is aborted. An interrupt leaves it in doubt.
   */
  public List<Part> commit() {
    synchronized (poller) {
      beginCommit();
      return finishCommit();
    }
  }

  /** As {@link #commit}, on another thread. The commit continues if the future is cancelled. */
  public CompletableFuture<List<Part>> commitAsync() {
    synchronized (poller) {
      beginCommit();
    }
    return CompletableFuture.supplyAsync(this::finishCommit, Poller.POOL).copy();
  }

  private void beginCommit() {
    transactor.enter();
    checkOpen();
    open = false;
  }

  private List<Part> finishCommit() {
    synchronized (poller) {
      try {
        return transactor.call(Native::transactionCommit, this::parts);
      } catch (QuorateException | IllegalStateException e) {
        ErrorCode code = e instanceof QuorateException known ? known.code() : ErrorCode.IN_DOUBT;
        boolean inDoubt = code == ErrorCode.IN_DOUBT || transactor.isClosing()
            || Native.transactionAbort(transactor.enter()) == Native.IN_DOUBT;
        if (inDoubt && transactor.isOpen()) {
          fetchId(transactor.enter());
        }
        poller.wakeIfDue();
        throw QuorateException.from(e, inDoubt);
      }
    }
  }

  private List<Part> parts() {
    List<Part> parts = new ArrayList<>();
    long handle = transactor.enter();
    while (Native.transactionPart(handle, parts.size(), transactor.sized(Native.Part.SIZEOF)) == Native.OK) {
      parts.add(new Part(Native.text(poller.out.getLong(Native.Part.LOG)), poller.out.getInt(Native.Part.PARTITION),
          poller.out.getLong(Native.Part.OFFSET), poller.out.getLong(Native.Part.COUNT)));
    }
    return parts;
  }

  /** Aborts the transaction, unless its commit has begun. */
  @Override
  public void close() {
    synchronized (poller) {
      if (open && transactor.isOpen()) {
        Native.transactionAbort(transactor.enter());
        poller.wakeIfDue();
      }
      open = false;
    }
  }
}
