// The service and the load of `scripts/bench machines`, once on Quorate and once on Aeron Cluster.
//
// A command puts a value of 56 bytes under one of 65,536 keys. The value begins with the command's number. The result has three
// numbers: of the command, of the replaced value, and of the command that was applied before. So the client sees a lost, repeated
// or reordered command.
//
// A member prints "elected NANOS" when it becomes the leader. A client prints an empty line when it has connected. For each
// line "IN_FLIGHT WARMUP_SECONDS SECONDS" of its input, it prints its figures as JSON and an empty line.

import io.aeron.Aeron;
import io.aeron.Image;
import io.aeron.Publication;
import io.aeron.cluster.ConsensusModule;
import io.aeron.cluster.client.AeronCluster;
import io.aeron.cluster.client.EgressListener;
import io.aeron.cluster.service.ClientSession;
import io.aeron.cluster.service.Cluster;
import io.aeron.driver.Configuration;
import io.aeron.driver.MediaDriver;
import io.aeron.driver.ThreadingMode;
import io.aeron.logbuffer.Header;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import org.agrona.DirectBuffer;
import org.agrona.concurrent.AgentInvoker;
import org.agrona.concurrent.IdleStrategy;
import org.agrona.concurrent.NoOpLock;
import org.agrona.concurrent.UnsafeBuffer;
import quorate.Caller;
import quorate.Client;
import quorate.Machine;
import quorate.StateMachine;

public final class KeyValue implements StateMachine {
  private static final int KEYS = 1 << 16, COMMAND_BYTES = 64, RESULT_BYTES = 24;

  private final Map<Long, byte[]> values = new HashMap<>();
  private long lastNumber = -1;

  @Override
  public byte[] apply(byte[] command, Context unused) {
    ByteBuffer words = ByteBuffer.wrap(command);
    byte[] replaced = values.put(words.getLong(0), Arrays.copyOfRange(command, Long.BYTES, COMMAND_BYTES));
    long previous = lastNumber;
    lastNumber = words.getLong(Long.BYTES);
    return ByteBuffer.allocate(RESULT_BYTES).putLong(lastNumber).putLong(replaced == null ? -1 : ByteBuffer.wrap(replaced).getLong()).putLong(previous).array();
  }

  @Override
  public void save(OutputStream out) throws IOException {
    DataOutputStream data = new DataOutputStream(out);
    data.writeLong(lastNumber);
    data.writeInt(values.size());
    for (Map.Entry<Long, byte[]> entry : values.entrySet()) {
      data.writeLong(entry.getKey());
      data.write(entry.getValue());
    }
  }

  @Override
  public void load(InputStream in) throws IOException {
    DataInputStream data = new DataInputStream(in);
    values.clear();
    lastNumber = data.readLong();
    for (int left = data.readInt(); left > 0; left--)
      values.put(data.readLong(), data.readNBytes(COMMAND_BYTES - Long.BYTES));
  }

  @Override
  public void onElected(long epoch) {
    System.out.println("elected " + System.nanoTime());
  }

  private static void fail(Object problem) {
    System.err.println(problem);
    Runtime.getRuntime().halt(1);
  }

  // A closed loop. It counts the commands whose results come in the measured time.
  private abstract static class Load {
    final ByteBuffer command = ByteBuffer.allocate(COMMAND_BYTES);
    private final long[] sentNs = new long[KEYS];
    private final int[] microseconds = new int[1_000_000];
    private long beginNs, endNs, lastNs, longestGapNs;
    long sent, answered;
    long resent = -1; // the only command that may be applied twice
    int inFlightMax;

    // Returns when `isOver`.
    abstract void drive() throws InterruptedException;

    boolean wantsCommand() {
      return sent - answered < inFlightMax && System.nanoTime() < endNs;
    }

    boolean isOver() {
      return sent == answered && System.nanoTime() >= endNs;
    }

    byte[] nextCommand() {
      sentNs[(int) (sent % KEYS)] = System.nanoTime();
      return command.putLong(0, sent % KEYS).putLong(Long.BYTES, sent++).array();
    }

    void onResult(byte[] result) {
      ByteBuffer words = ByteBuffer.wrap(result);
      long nowNs = System.nanoTime(), number = words.getLong(), replaced = words.getLong(), previous = words.getLong();
      boolean isFirst = replaced == Math.max(-1, number - KEYS) && previous == number - 1;
      if (number != answered || !(isFirst || number == resent && replaced == number && previous == number))
        fail("expected the result of command " + answered + ", but " + number + " followed " + previous + " and replaced " + replaced);
      if (nowNs >= beginNs && nowNs < endNs)
        microseconds[(int) Math.min((nowNs - sentNs[(int) (number % KEYS)]) / 1000, microseconds.length - 1)]++;
      if (nowNs >= beginNs)
        longestGapNs = Math.max(longestGapNs, nowNs - lastNs);
      lastNs = nowNs;
      answered++;
    }

    private int percentile(long count, int rank) {
      int found = 0;
      for (long below = microseconds[0]; below * 100 < count * rank; below += microseconds[found])
        found++;
      return found;
    }

    void serve() throws InterruptedException {
      new Random().nextBytes(command.array());
      System.out.println();
      for (Scanner input = new Scanner(System.in); input.hasNext();) {
        int inFlight = input.nextInt();
        double warmupS = Double.parseDouble(input.next()), seconds = Double.parseDouble(input.next());
        synchronized (this) {
          Arrays.fill(microseconds, 0);
          inFlightMax = inFlight;
          longestGapNs = 0;
          lastNs = System.nanoTime();
          beginNs = lastNs + (long) (warmupS * 1e9);
          endNs = beginNs + (long) (seconds * 1e9);
          drive();
          long count = Arrays.stream(microseconds).asLongStream().sum();
          System.out.println("{\"samples\": " + count + ", \"per_s\": " + count / seconds + ", \"p50_us\": " + percentile(count, 50)
                             + ", \"p99_us\": " + percentile(count, 99) + ", \"gap_ms\": " + longestGapNs / 1e6 + "}\n");
        }
      }
    }
  }

  // Usage: java 'KeyValue$OnQuorate' ENDPOINTS CLUSTER LEASE_MS member|client
  public static final class OnQuorate extends Load {
    private Caller caller;

    public static void main(String[] arguments) throws InterruptedException {
      Client client = Client.connect(arguments[0], arguments[1]);
      if (arguments[3].equals("member")) {
        Machine<KeyValue> machine = client.machine("store", Map.of("lease_ms", arguments[2]), new KeyValue());
        machine.read(state -> 0).join();
        System.out.println("ready");
        machine.whenEnded().join();
      } else {
        OnQuorate load = new OnQuorate();
        load.caller = client.caller("store");
        load.serve();
      }
    }

    private void submit() {
      while (wantsCommand())
        caller.submit(nextCommand()).whenComplete(this::onResult);
    }

    private synchronized void onResult(byte[] result, Throwable problem) {
      if (problem != null)
        fail(problem);
      onResult(result);
      submit();
      if (sent == answered)
        notify();
    }

    @Override
    void drive() throws InterruptedException {
      submit();
      while (!isOver())
        wait();
    }
  }

  // Usage: java -DNAME=VALUE... 'KeyValue$AeronService'
  public static final class AeronService extends AeronMember {
    private final KeyValue store = new KeyValue();
    private final byte[] command = new byte[COMMAND_BYTES];
    private final UnsafeBuffer result = new UnsafeBuffer();

    public static void main(String[] arguments) {
      launch(new AeronService());
    }

    // Cold JVMs cannot finish an election within a short timeout, so the first election has its own timeouts. An election reads
    // them from the context whenever it needs them, while the failure detector has already copied the configured one.
    @Override
    public void onStart(Cluster cluster, Image snapshot) {
      super.onStart(cluster, snapshot);
      consensus.leaderHeartbeatTimeoutNs(TimeUnit.SECONDS.toNanos(10)).electionTimeoutNs(TimeUnit.MILLISECONDS.toNanos(500));
    }

    @Override
    public void onSessionMessage(ClientSession session, long time, DirectBuffer buffer, int offset, int length, Header header) {
      buffer.getBytes(offset, command);
      result.wrap(store.apply(command, null));
      long outcome;
      while ((outcome = session.offer(result, 0, RESULT_BYTES)) < 0 && outcome != Publication.CLOSED)
        cluster.idleStrategy().idle();
    }

    // onRoleChange is too early: it also reports a leader whose term no follower joins, and which never serves.
    @Override
    public void onNewLeadershipTermEvent(long term, long position, long time, long termBase, int leader, int session, TimeUnit unit, int version) {
      consensus.leaderHeartbeatTimeoutNs(ConsensusModule.Configuration.leaderHeartbeatTimeoutNs());
      consensus.electionTimeoutNs(ConsensusModule.Configuration.electionTimeoutNs());
      if (cluster.role() == Cluster.Role.LEADER && leader == cluster.memberId())
        store.onElected(0);
    }
  }

  // Usage: java -DNAME=VALUE... 'KeyValue$OnAeron'     Its only thread also runs the media driver.
  public static final class OnAeron extends Load implements EgressListener {
    private final IdleStrategy idle = Configuration.sharedIdleStrategy(null);
    private final UnsafeBuffer message = new UnsafeBuffer(command.array());
    private final byte[] result = new byte[RESULT_BYTES];
    private boolean isUnsent;
    private AgentInvoker driver, conductor;
    private AeronCluster cluster;

    public static void main(String[] arguments) throws InterruptedException {
      Thread.setDefaultUncaughtExceptionHandler((thread, problem) -> fail(problem));
      OnAeron load = new OnAeron();
      load.driver = MediaDriver.launch(new MediaDriver.Context().threadingMode(ThreadingMode.INVOKER).errorHandler(System.err::println)).sharedAgentInvoker();
      Aeron aeron = Aeron.connect(new Aeron.Context().useConductorAgentInvoker(true).driverAgentInvoker(load.driver).clientLock(NoOpLock.INSTANCE));
      load.conductor = aeron.conductorAgentInvoker();
      load.cluster = AeronCluster.connect(
          new AeronCluster.Context().aeron(aeron).agentInvoker(load.driver).egressListener(load).newLeaderTimeoutNs(60_000_000_000L));
      load.serve();
    }

    @Override
    public void onMessage(long session, long time, DirectBuffer buffer, int offset, int length, Header header) {
      buffer.getBytes(offset, result);
      long number = ByteBuffer.wrap(result).getLong();
      if (number != resent || number == answered) // else this is the second result of the resent command
        onResult(result);
    }

    // Aeron leaves it to the client to repeat a command that the old leader may have lost.
    @Override
    public void onNewLeader(long session, long term, int leader, String endpoints) {
      if (sent - answered > 1)
        fail("the leader has changed under a pipelined load");
      isUnsent = sent > answered;
      if (isUnsent)
        resent = answered;
    }

    @Override
    void drive() {
      while (!isOver()) {
        int work = 0;
        for (; isUnsent || wantsCommand(); isUnsent = false, work++) {
          if (!isUnsent)
            nextCommand();
          isUnsent = true;
          if (cluster.offer(message, 0, COMMAND_BYTES) < 0)
            break;
        }
        idle.idle(work + driver.invoke() + conductor.invoke() + cluster.pollEgress());
      }
    }
  }
}
