package quorate;

/** The errors of libquorate that reach applications. */
public enum ErrorCode {
  /** The cluster is overloaded. */
  BUSY(1),
  /** Nodes answer, but no leader could commit in time. */
  NO_QUORUM(3),
  /** No node answered in time. */
  TIMED_OUT(4),
  /** A node refused the request as malformed. */
  MALFORMED(6),
  /** The network damaged the data repeatedly. */
  CHECKSUM(7),
  /** The cluster uses another protocol version. */
  WRONG_VERSION(8),
  /** The nodes belong to another cluster. */
  FOREIGN(9),
  /** No node has the partition any more. */
  UNKNOWN_GROUP(10),
  /** The cluster no longer remembers the result. */
  STALE(11),
  /** The session expired with records pending: open a new one. */
  EXPIRED(13),
  /** The credentials are missing, invalid or lack the right. */
  DENIED(14),
  /** The record exceeds the limit. */
  TOO_LARGE(15),
  /** The offset lies beyond the end, or retention has deleted the record. */
  OUT_OF_RANGE(16),
  /** An option, setting or endpoint is invalid. */
  CONFIG(17),
  /** A live member or an undecided transaction is in the way. */
  LOCKED(18),
  /** The log or partition does not exist. */
  NOT_FOUND(19),
  /** The cluster or this machine lacks a feature. */
  UNSUPPORTED(22),
  /** The cluster's disks are full. */
  NO_SPACE(23),
  /** This process is out of memory. */
  NO_MEMORY(24),
  /** A system call failed in this process. */
  IO(25),
  /** Stored data is damaged on every replica that answered. */
  CORRUPT(26),
  /** A node's disk failed a write. */
  POISONED(27),
  /** The thread was interrupted while it waited, and its interrupt status is set again. */
  INTERRUPTED(28),
  /** The partition does not end at the expected offset. */
  CONFLICT(29),
  /** Another writer has taken the partition's fence. */
  FENCED(30),
  /** The transaction is aborted, a command has failed in all instances, or the instance has ended. */
  ABORTED(31),
  /** The transaction may or may not be committed. */
  IN_DOUBT(32),
  /** A state machine has refused a command or a query. The exception's message is its reason. */
  REFUSED(33),
  /** An error of a later library. The exception's message explains it. */
  UNKNOWN(-1);

  private final int number;

  ErrorCode(int number) {
    this.number = number;
  }

  /** {@return the number in quorate.h} */
  public int number() {
    return number;
  }

  static ErrorCode of(int number) {
    for (ErrorCode code : values()) {
      if (code.number == number) {
        return code;
      }
    }
    return UNKNOWN;
  }
}
