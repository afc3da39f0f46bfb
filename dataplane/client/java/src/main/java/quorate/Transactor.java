package quorate;

import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Runs one transaction at a time, and keeps its sessions from one to the next. Give each thread its own. */
public final class Transactor extends Handle {
  private boolean closing;

  Transactor(Poller poller, Map<String, ?> settings) {
    super(poller, client -> Native.transactorOpen(client, poller.arena.settings(settings), poller.outAddress),
        Native::transactorClose);
  }

  /** Begins a transaction. Only the first call of a named transactor waits, until it has the name. */
  public Transaction begin() {
    return call(Native::transactionBegin, () -> new Transaction(this));
  }

  /** True if a close may have taken the result of another thread's commit. */
  boolean isClosing() {
    return closing || !isOpen();
  }

  /** Aborts an open transaction, and waits up to a second until all partitions know the outcomes. */
  @Override
  public void close() {
    freeAfter(TimeUnit.SECONDS.toNanos(1), transactor -> {
      closing = true;
      Native.transactionAbort(transactor);
      return Native.transactorSettle(transactor);
    });
  }
}
