package quorate;

import java.util.concurrent.CompletableFuture;

/**
 * Uses a state machine whose instances run elsewhere. It has no state, and survives outages and the deaths of
 * instances. Each call waits while too many lack a result, or while no instance can apply commands.
 */
public final class Caller implements AutoCloseable {
  private final Machine<StateMachine> machine;

  Caller(Machine<StateMachine> machine) {
    this.machine = machine;
  }

  /** As {@link Machine#submit(byte[])}. */
  public CompletableFuture<byte[]> submit(byte[] command) {
    return machine.submit(command);
  }

  /** As {@link Machine#submit(byte[], String, long)}. */
  public CompletableFuture<byte[]> submit(byte[] command, String sender, long sequence) {
    return machine.submit(command, sender, sequence);
  }

  /** {@return what {@link StateMachine#onQuery} says of a state with every command that had a result before} */
  public CompletableFuture<byte[]> query(byte[] request) {
    return machine.query(request);
  }

  /** Commands without a result are then in doubt. */
  @Override
  public void close() {
    machine.close();
  }
}
