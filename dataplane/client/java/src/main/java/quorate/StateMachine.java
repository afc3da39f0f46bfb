package quorate;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.OptionalLong;

/**
 * The application's part of a replicated state machine. A {@link Machine} calls one method at a time, and none of them
 * delays the renewal of its lease. They must not wait for a machine's futures. An exception ends the instance,
 * except in {@link #save} and {@link #load}.
 */
public interface StateMachine {
  /** What a command or the timer may use besides the state. It is valid only during that call. */
  interface Context {
    /** {@return the offset of the command} */
    long offset();

    /** {@return the cluster's time in nanoseconds since 1970, which is the same in all instances and never falls} */
    long timeNanos();

    /** Appends a record to another log, exactly once. */
    void emit(String log, LogRecord record);

    /** Likewise to this partition. Another machine's commands are partition 1 of its log. */
    void emitTo(String log, int partition, LogRecord record);

    /** Sets the machine's one timer to a time as of {@link #timeNanos}. 0 unsets it. */
    void setTimer(long timeNanos);
  }

  /**
   * Applies a command. The effect may depend only on the state, the command and the context.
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

  /**
   * {@return a hash of the state, or none} It is asked for after each command, timer and load. An instance ends if its
   * hash differs from the elected instance's, and a load fails if it differs from the snapshot's. If the machine uses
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
