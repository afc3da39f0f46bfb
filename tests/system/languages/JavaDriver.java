// The driver of the Java binding. README.md describes the protocol.

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import quorate.BufferProducer;
import quorate.Client;
import quorate.Consumer;
import quorate.Election;
import quorate.ErrorCode;
import quorate.Fence;
import quorate.LogRecord;
import quorate.Machine;
import quorate.Producer;
import quorate.QuorateException;
import quorate.StateMachine;
import quorate.Transaction;
import quorate.Transactor;

public final class JavaDriver {
  private static final int AGAIN = 5;

  private final Client client;
  private final Map<String, AutoCloseable> objects = new HashMap<>();
  private final Queue<CompletableFuture<Producer.Stored>> deliveries = new ArrayDeque<>();
  private final List<Object> answer = new ArrayList<>();
  private String[] words;
  private String producerLog;
  private LogRecord latest;
  private Transaction transaction;
  private boolean explicit;
  private int turn;

  private static final class Store implements StateMachine {
    private final Map<String, String> values = new HashMap<>();
    private final String name;

    Store(String name) {
      this.name = name;
    }

    String get(String key) {
      return values.getOrDefault(key, "");
    }

    @Override
    public byte[] apply(byte[] command, Context context) {
      String[] words = new String(command, UTF_8).split(" ");
      String key = words[1];
      String result = "";
      switch (words[0]) {
        case "put" -> {
          result = get(key);
          values.put(key, words[2]);
        }
        case "get" -> result = get(key);
        case "add" -> result = values.merge(key, words[2], (a, b) -> "" + (Long.parseLong(a) + Long.parseLong(b)));
        case "stamp" -> result = values.compute(key, (k, old) -> context.offset() + ":" + context.timeNanos());
        case "emit" -> context.emit(key, LogRecord.of(null, words[2]));
        case "timer" -> context.setTimer(context.timeNanos() + Long.parseLong(key) * 1_000_000);
        case "differ" -> values.putAll(key.equals(name) ? Map.of("differs", "yes") : Map.of());
        default -> {
          if (key.equals(name)) {
            throw new ArithmeticException("the command asks for a failure");
          }
        }
      }
      return result.getBytes(UTF_8);
    }

    @Override
    public void onTimer(Context context) {
      apply("add timers 1".getBytes(UTF_8), context);
    }

    @Override
    public OptionalLong digest() {
      return OptionalLong.of(values.size());
    }

    @Override
    public void save(OutputStream out) throws IOException {
      for (Map.Entry<String, String> entry : values.entrySet()) {
        out.write((entry.getKey() + " " + entry.getValue() + "\n").getBytes(UTF_8));
      }
    }

    @Override
    public void load(InputStream in) {
      values.clear();
      new BufferedReader(new InputStreamReader(in, UTF_8)).lines().map(line -> line.split(" "))
          .forEach(pair -> values.put(pair[0], pair[1]));
    }
  }

  private JavaDriver(Client client) {
    this.client = client;
  }

  private long number(int index) {
    return Long.parseLong(words[index]);
  }

  private int partition(int index) {
    return Integer.parseInt(words[index]);
  }

  private String optional(int index) {
    return words[index].equals("-") ? "" : words[index];
  }

  private static byte[] bytes(String word) {
    return word.equals("-") ? null : HexFormat.of().parseHex(word.substring(1));
  }

  private static String word(Object item) {
    if (item instanceof Boolean yes) {
      return yes ? "yes" : "no";
    }
    return item == null ? "-" : item instanceof byte[] bytes ? "x" + HexFormat.of().formatHex(bytes) : item.toString();
  }

  private void say(Object... items) {
    answer.addAll(Arrays.asList(items));
  }

  private void say(Fence fence) {
    say(fence.epoch(), fence.end());
  }

  /** The record whose partition is the word at this index. */
  private LogRecord record(int index) {
    LogRecord record = LogRecord.of(bytes(words[index + 1]), bytes(words[index + 2]));
    for (int i = index + 4; i < words.length; i += 2) {
      record = record.withHeader(new String(bytes(words[i]), UTF_8), bytes(words[i + 1]));
    }
    return record.withTimestampNanos(number(index + 3));
  }

  /** Cancels the future after the command's WAIT. */
  private <T> T await(CompletableFuture<T> future) throws Exception {
    try {
      return future.get(number(1), TimeUnit.MICROSECONDS);
    } catch (TimeoutException e) {
      future.cancel(true);
      return future.get();
    }
  }

  /** Interrupts the call after the command's WAIT. */
  private <T> T interrupting(Callable<T> call) throws Exception {
    FutureTask<T> task = new FutureTask<>(call);
    Thread thread = new Thread(task);
    thread.start();
    try {
      return task.get(number(1), TimeUnit.MICROSECONDS);
    } catch (TimeoutException e) {
      thread.interrupt();
      return task.get();
    }
  }

  /** Takes turns among the three ways to end a wait for a record. */
  private void next(Consumer consumer) throws Exception {
    LogRecord record;
    if (++turn % 3 == 0) {
      record = interrupting(consumer::next);
    } else if (turn % 3 == 1 || explicit) {
      record = consumer.poll(Duration.ofNanos(number(1) * 1000));
    } else {
      await(consumer.whenReadable());
      record = consumer.poll(Duration.ZERO);
    }
    if (record != null) {
      latest = record;
      say(record.offset(), record.appendTimeNanos(), record.partition(), record.key(), record.value(),
          record.timestampNanos());
      record.headers().forEach(header -> say(header.name().getBytes(UTF_8), header.value()));
    } else if (!consumer.atEnd()) {
      throw new TimeoutException();
    }
  }

  private void result() throws Exception {
    CompletableFuture<Producer.Stored> delivery = deliveries.element();
    try {
      Producer.Stored stored = await(delivery.copy());
      say(stored.partition(), stored.offset());
      deliveries.remove();
    } catch (ExecutionException e) {
      deliveries.remove();
      throw e;
    }
  }

  private void flood() {
    ByteBuffer value = ByteBuffer.allocateDirect((int) number(2));
    try (BufferProducer producer = client.bufferProducer(producerLog, Map.of(), (sequence, p, offset, error) -> { })) {
      for (long left = number(1); left > 0; left--) {
        producer.send(null, value);
      }
    }
  }

  private void run() throws Exception {
    Producer producer = (Producer) objects.get("producer");
    Consumer consumer = (Consumer) objects.get("consumer");
    Election election = (Election) objects.get("election");
    Machine<?> machine = (Machine<?>) objects.get("machine");
    switch (words[0]) {
      case "close" -> {
        AutoCloseable object = objects.remove(words[1]);
        if (object != null) {
          object.close();
        }
      }
      case "producer" -> {
        deliveries.clear();
        producerLog = words[1];
        objects.put("producer", client.producer(producerLog));
      }
      case "send" -> deliveries.add(
          optional(1).isEmpty() ? producer.send(record(1)) : producer.sendTo(partition(1), record(1)));
      case "send-at" -> deliveries.add(producer.sendAt(partition(1), number(2),
          Arrays.stream(words).skip(3).map(value -> LogRecord.of(null, bytes(value))).toList()));
      case "result" -> result();
      case "flush" -> producer.flush();
      case "resume" -> producer.resume();
      case "fence" -> say(producer.fence(partition(1)));
      case "lift" -> producer.liftFence(partition(1));
      case "trim" -> client.trim(words[1], partition(2), number(3));
      case "exit" -> System.exit(7);
      case "flood" -> flood();
      case "consumer", "member" -> {
        explicit = words[3].equals("explicit");
        objects.put("consumer", client.consumer(words[1], words[0].equals("member")
            ? Map.of("group", words[2], "commit", words[3], "follow", words[4].equals("follow"))
            : Map.of("from", words[2], "follow", words[3].equals("follow"))));
      }
      case "next" -> next(consumer);
      case "mark" -> consumer.mark(latest);
      case "commit-marks" -> consumer.commit();
      case "transactor" -> objects.put("transactor",
          client.transactor(Map.of("name", optional(1), "name_log", optional(2))));
      case "begin" -> transaction = ((Transactor) objects.get("transactor")).begin();
      case "commit" -> transaction.commitAsync().get();
      case "abort" -> transaction.close();
      case "add" -> {
        if (optional(2).isEmpty()) {
          transaction.send(words[1], record(2));
        } else {
          transaction.sendTo(words[1], partition(2), record(2));
        }
      }
      case "expect" -> transaction.expect(words[1], partition(2), number(3));
      case "hold-fence" -> transaction.holdFence(words[1], partition(2), number(3));
      case "consume" -> transaction.consume(consumer);
      case "election" -> objects.put("election",
          client.election(words[1], Map.of("name", words[2], "lease_ms", words[3])));
      case "campaign" -> say(await(election.campaign()));
      case "holds" -> say(!election.left().isZero());
      case "await-loss" -> await(election.whenLost());
      case "resign" -> election.resign();
      case "observe" -> {
        Election.Holder holder = interrupting(election::observe);
        answer.addAll(holder.epoch() == 0 ? List.of() : List.of(holder.name(), holder.epoch()));
      }
      case "machine" -> objects.put("machine", client.machine(words[1], Map.of("name", words[2], "lease_ms", words[3],
          "snapshot_bytes", words[4], "candidate", words[5]), new Store(words[2])));
      case "submit" -> {
        byte[] command = String.join(" ", Arrays.copyOfRange(words, 4, words.length)).getBytes(UTF_8);
        boolean plain = optional(2).isEmpty();
        answer.add(await(plain ? machine.submit(command) : machine.submit(command, words[2], number(3))));
      }
      case "read" -> {
        String key = words[2];
        answer.add(await(machine.read(store -> ((Store) store).get(key))).getBytes(UTF_8));
      }
      case "snapshot" -> machine.requestSnapshot();
      case "status" -> {
        Machine.Status status = machine.status();
        say(status.applied(), status.end(), status.snapshot(), status.epoch(), machine.isElected());
      }
      case "await-end" -> await(machine.whenEnded());
      default -> throw new IllegalArgumentException("unknown command");
    }
  }

  private static void refuse(Throwable thrown) {
    Throwable error = thrown instanceof ExecutionException ? thrown.getCause() : thrown;
    int code = error instanceof TimeoutException || error instanceof CancellationException ? AGAIN : -1;
    boolean inDoubt = false;
    if (error instanceof QuorateException e) {
      code = e.code() == ErrorCode.INTERRUPTED ? AGAIN : e.code().number();
      inDoubt = e.inDoubt();
    }
    System.out.println("error " + code + (inDoubt ? " doubt " : " sure ") + error.toString().replace('\n', ' '));
  }

  public static void main(String[] arguments) throws IOException {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    try (Client client = arguments.length == 0 ? Client.connect()
        : Client.connect(Map.of("endpoints", arguments[0], "cluster", arguments[1], "timeout_ms", arguments[2]))) {
      JavaDriver driver = new JavaDriver(client);
      System.out.println("ok");
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        try {
          driver.words = line.split(" ");
          driver.answer.clear();
          driver.say("ok");
          driver.run();
          System.out.println(String.join(" ", driver.answer.stream().map(JavaDriver::word).toList()));
        } catch (Exception e) {
          refuse(e);
        }
      }
    } catch (QuorateException e) {
      refuse(e);
    }
  }
}
