package quorate;

import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * A connection to a cluster. A daemon thread talks to the cluster and renews all leases. Always close a client: the
 * garbage collector does not, and the JVM's exit does not flush.
 */
public final class Client implements AutoCloseable {
  private final Map<String, ?> settings;
  private final Poller poller;
  private boolean closing;

  private Client(Map<String, ?> settings) {
    Native.load();
    this.settings = Map.copyOf(settings);
    poller = new Poller(this.settings);
  }

  /** Connects to the cluster that the command {@code quorate} would use. */
  public static Client connect() {
    return connect(Map.of());
  }

  /** Connects to the named cluster at "host:port,host:port". */
  public static Client connect(String endpoints, String cluster) {
    return connect(Map.of("endpoints", endpoints, "cluster", cluster));
  }

  /** Connects with the settings of {@code quorate_config_set}, such as endpoints, cluster and credentials. */
  public static Client connect(Map<String, ?> settings) {
    Client client = new Client(settings);
    try {
      synchronized (client.poller) {
        int code;
        while ((code = Native.connectWait(client.poller.enter())) == Native.AGAIN) {
          client.poller.await(Poller.FOREVER);
        }
        Native.check(code);
      }
      return client;
    } catch (RuntimeException e) {
      client.stop();
      throw e;
    }
  }

  /** Opens a producer with the default settings. */
  public Producer producer(String log) {
    return producer(log, Map.of());
  }

  /** Opens a producer with the settings of {@code quorate_writer_open}. */
  public Producer producer(String log, Map<String, ?> producerSettings) {
    return open(() -> new Producer(poller, log, producerSettings), Producer::partitions);
  }

  /** Opens a producer that allocates nothing for each record, with the settings of {@code quorate_writer_open}. */
  public BufferProducer bufferProducer(String log, Map<String, ?> producerSettings, BufferProducer.Callback callback) {
    Objects.requireNonNull(callback, "callback");
    return open(() -> new BufferProducer(poller, log, producerSettings, callback), BufferProducer::partitions);
  }

  /** Opens a consumer of all records that the log has now. */
  public Consumer consumer(String log) {
    return consumer(log, Map.of());
  }

  /** Opens a consumer with the settings of {@code quorate_consumer_open} and of groups, and fixes where it starts. */
  public Consumer consumer(String log, Map<String, ?> consumerSettings) {
    return consumer(log, consumerSettings, null);
  }

  /** Opens a member of a group, whose listener learns of its changing partitions. */
  public Consumer consumer(String log, Map<String, ?> consumerSettings, Consumer.Listener listener) {
    return open(() -> new Consumer(poller, log, consumerSettings, listener), Consumer::awaitStart);
  }

  /** Opens a transactor with the settings of {@code quorate_transactor_open}. */
  public Transactor transactor(Map<String, ?> transactorSettings) {
    return open(() -> new Transactor(poller, transactorSettings));
  }

  /** Joins the election of a log with one partition. The settings are name and lease_ms. */
  public Election election(String log, Map<String, ?> electionSettings) {
    return open(() -> new Election(poller, log, electionSettings));
  }

  /**
   * Starts an instance of the state machine in this log, with the settings of {@code quorate_machine_open}.
   *
   * @param state the initial state
   * @throws IllegalArgumentException if another instance uses that object, or has changed it
   */
  public <S extends StateMachine> Machine<S> machine(String log, Map<String, ?> machineSettings, S state) {
    Map<String, Object> all = new HashMap<>(machineSettings);
    all.putIfAbsent("keep_initial", true);
    all.putIfAbsent("program", programOf(Objects.requireNonNull(state, "state")));
    Claims.claim(state);
    try {
      return open(() -> new Machine<>(poller, log, all, state));
    } catch (RuntimeException e) {
      Claims.release(state);
      throw e;
    }
  }

  /** The names of the state's concrete classes, from the base on. Anonymous ones and proxies are left out. */
  private static String programOf(StateMachine state) {
    List<String> names = new ArrayList<>();
    for (Class<?> type = state.getClass(); StateMachine.class.isAssignableFrom(type); type = type.getSuperclass()) {
      if (!Modifier.isAbstract(type.getModifiers()) && type.getSimpleName().matches("[^$]+")) {
        names.addFirst(type.getSimpleName());
      }
    }
    return String.join(".", names);
  }

  /** Opens a caller of the state machine in this log. A later call reports a log that does not exist. */
  public Caller caller(String log) {
    return new Caller(open(() -> new Machine<>(poller, log, Map.of("caller", true), null)));
  }

  /** Deletes a partition's records before an offset, for good. After a timeout the trim may still take effect. */
  public void trim(String log, int partition, long before) {
    try (Handle query = open(() -> new Handle(poller, client -> Native.trimAsync(client, poller.arena.text(log),
        Handle.partition(partition), Handle.notNegative(before, "offset"), poller.outAddress), Native::queryClose))) {
      query.call(Native::trimWait);
    }
  }

  /** {@return the final outcome of the transaction with this id} It decides a transaction that is undecided. */
  public CompletableFuture<Transaction.Outcome> outcome(String id) {
    Map<String, Object> sameCluster = new HashMap<>(settings); // a new search might find another cluster
    synchronized (poller) {
      sameCluster.put("cluster", Native.text(Native.clusterName(poller.enter())));
    }
    return CompletableFuture.supplyAsync(() -> {
      try (Client own = connect(sameCluster)) { // the library blocks in this call, which would stall our leases
        synchronized (own.poller) {
          Native.check(Native.transactionOutcome(own.poller.enter(), own.poller.arena.text(id), own.poller.outAddress));
          return switch (own.poller.out.getInt(0)) {
            case Native.TRANSACTION_COMMITTED -> Transaction.Outcome.COMMITTED;
            case Native.TRANSACTION_ABORTED -> Transaction.Outcome.ABORTED;
            default -> Transaction.Outcome.FORGOTTEN;
          };
        }
      }
    }, Poller.POOL);
  }

  private <H extends Handle> H open(Supplier<H> constructor) {
    synchronized (poller) {
      if (closing) {
        throw new IllegalStateException("the client is closed");
      }
      H handle = constructor.get();
      poller.wakeIfDue();
      return handle;
    }
  }

  private <H extends Handle> H open(Supplier<H> constructor, java.util.function.Consumer<H> awaitStart) {
    H handle = open(constructor);
    try {
      awaitStart.accept(handle);
      return handle;
    } catch (RuntimeException e) {
      handle.free();
      throw e;
    }
  }

  /**
   * Closes all that is open, and then the connection. Producers come first, so that their records precede any commit of
   * a group or resignation.
   *
   * @throws QuorateException if a producer's record has failed; the client is closed all the same
   */
  @Override
  public void close() {
    Worker.refuseInCallback(poller);
    List<Handle> handles;
    synchronized (poller) {
      closing = true;
      handles = new ArrayList<>(poller.handles);
    }
    handles.sort(Comparator.comparing(handle -> !(handle instanceof AbstractProducer)));
    RuntimeException failure = null;
    for (Handle handle : handles) {
      try {
        handle.close();
      } catch (RuntimeException e) {
        if (failure == null) {
          failure = e;
        } else {
          failure.addSuppressed(e);
        }
      }
    }
    stop();
    if (failure != null) {
      throw failure;
    }
  }

  private void stop() {
    poller.stop(new IllegalStateException("the client is closed"));
  }
}
