package quorate;

import java.util.Objects;

/** A failure. The message names the cause and the next step. */
public final class QuorateException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final ErrorCode code;
  private final boolean inDoubt;
  private final long end;

  QuorateException(ErrorCode code, String reason, boolean inDoubt, Throwable cause) {
    this(code, reason, inDoubt, cause, -1);
  }

  QuorateException(ErrorCode code, String reason, boolean inDoubt, Throwable cause, long end) {
    super(reason, cause);
    this.code = code;
    this.inDoubt = inDoubt;
    this.end = end;
  }

  /**
   * {@return what a state machine throws to refuse a command or a query} It must not have changed its state. Whoever
   * has asked gets the code REFUSED, and this reason as the message.
   */
  public static QuorateException refused(String reason) {
    return new QuorateException(ErrorCode.REFUSED, Objects.requireNonNull(reason), false, null);
  }

  /** The same failure with a new stack trace. Any other cause has the code ABORTED. */
  static QuorateException from(Throwable cause, boolean inDoubt) {
    return cause instanceof QuorateException e
        ? new QuorateException(e.code, e.getMessage(), inDoubt || e.inDoubt, e, e.end)
        : new QuorateException(ErrorCode.ABORTED, cause.toString(), inDoubt, cause);
  }

  /** {@return the library's error} */
  public ErrorCode code() {
    return code;
  }

  /** {@return true if the record, transaction or command may take effect, so that a repeat may duplicate it} */
  public boolean inDoubt() {
    return inDoubt;
  }

  /** {@return the partition's end if a producer's record failed with CONFLICT, and otherwise -1} */
  public long end() {
    return end;
  }
}
