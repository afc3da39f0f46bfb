package quorate;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.OptionalLong;

/**
 * The application's part of a replicated state machine. A {@link Machine} calls one method at a time, and none of them
 * delays the renewal of its lease. They must not wait for a machine's futures.
 */
public interface StateMachine {
  /** What a command, the timer or a switch may use besides the state. It is valid only during that call. */
  interface Context {
    /** {@return the offset of the command} */
    long offset();

    /** {@return the cluster's time in nanoseconds since 1970, which is the same in all instances and never falls} */
    long timeNanos();

    /** {@return the version of the code that applies to this call} */
    long version();

    /** Appends a record to another log, exactly once. */
    void emit(String log, LogRecord record);

    /** Likewise to this partition. Another machine's commands are partition 1 of its log. */
    void emitTo(String log, int partition, LogRecord record);

    /** Sets the machine's one timer to a time as of {@link #timeNanos}. 0 unsets it. */
    void setTimer(long timeNanos);
  }

  /** A copy of the state. */
  interface FrozenCopy {
    /** As {@link StateMachine#save}. */
    void save(OutputStream out) throws IOException;
  }

  /**
   * Applies a command. The effect may depend only on the state, the command and the context. To refuse the command,
   * throw {@link QuorateException#refused} before any change. After any other exception, {@link #load} undoes the
   * command, and the machine skips it if all instances have failed.
   *
   * @return the result for the submitter; null means an empty one
   */
  byte[] apply(byte[] command, Context context);

  /** Writes the whole state. The stream is buffered, and need not be closed. An exception brings only a warning. */
  void save(OutputStream out) throws IOException;

  /**
   * Replaces the whole state with what {@link #save} wrote. If the stream fails, another load follows. After any other
   * exception that load gets the previous snapshot. Without one, the instance ends.
   */
  void load(InputStream in) throws IOException;

  /** Runs in all instances when the timer's time has come, under the rules of {@link #apply}. */
  default void onTimer(Context context) { }

  /** Migrates the state to {@link Context#version}, under the rules of {@link #apply}. */
  default void onSwitch(Context context) { }

  /** Answers {@link Caller#query}, and changes nothing. It may throw {@link QuorateException#refused}. */
  default byte[] onQuery(byte[] request) {
    throw new QuorateException(ErrorCode.UNSUPPORTED, "the state has no onQuery", false, null);
  }

  /** {@return a copy that another thread saves in place of {@link #save}, while commands apply; or null} */
  default FrozenCopy frozenCopy() {
    return null;
  }

  /**
   * {@return a hash of the state, or none} It is asked for after each step and load. An instance ends if its
   * hash differs from the majority's, and a load fails if it differs from the snapshot's. If the machine uses
   * digests, an instance is elected only once it has given one.
   */
  default OptionalLong digest() {
    return OptionalLong.empty();
  }

  /** This instance now runs the timer and publishes the outputs. It must not change the state here. */
  default void onElected(long epoch) { }

  /** This instance is no longer elected. */
  default void onDeposed() { }

  /** Something fails, and the library keeps trying. By default, the logger "quorate" gets the message. */
  default void onWarning(QuorateException warning) {
    Poller.LOG.log(System.Logger.Level.WARNING, warning.getMessage());
  }
}
