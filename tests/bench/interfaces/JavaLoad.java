import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import quorate.Client;
import quorate.Consumer;
import quorate.LogRecord;
import quorate.Machine;
import quorate.Producer;
import quorate.StateMachine;
import quorate.Transaction;
import quorate.Transactor;

/** The loads through the Java binding. README.md describes the arguments and the output. */
final class JavaLoad {
  private static final class Tally implements StateMachine {
    private long count;
    private long bytes;

    void add(byte[] value) {
      count++;
      bytes += value.length;
    }

    String take() {
      String taken = count + " " + bytes;
      count = 0;
      bytes = 0;
      return taken;
    }

    @Override
    public byte[] apply(byte[] command, Context context) {
      add(command);
      return new byte[0];
    }

    @Override
    public void save(OutputStream out) {
      throw new UnsupportedOperationException();
    }

    @Override
    public void load(InputStream in) {
      throw new UnsupportedOperationException();
    }
  }

  private final Client client = Client.connect();
  private final Tally handled = new Tally();
  private String log;
  private List<LogRecord> records;

  private Machine<Tally> openMachine() {
    return client.machine(log, Map.of("candidate", "no"), new Tally());
  }

  private String append(Producer producer) {
    for (LogRecord record : records) {
      producer.send(record);
      handled.add(record.value());
    }
    producer.flush();
    return handled.take();
  }

  private String consume(Map<String, String> settings) {
    try (Consumer consumer = client.consumer(log, settings)) {
      for (LogRecord record : consumer) {
        handled.add(record.value());
      }
      if (settings.containsKey("group")) {
        consumer.commit();
      }
    }
    return handled.take();
  }

  private String transact(Transactor transactor) {
    for (int first = 0; first < records.size(); first += 10) {
      try (Transaction transaction = transactor.begin()) {
        for (LogRecord record : records.subList(first, Math.min(first + 10, records.size()))) {
          transaction.send(log, record);
          handled.add(record.value());
        }
        transaction.commit();
      }
    }
    return handled.take();
  }

  private String search(String sinceNanos) {
    for (LogRecord _ : records) {
      try (Consumer consumer = client.consumer(log, Map.of("since_ns", sinceNanos))) {
        handled.add(consumer.next().value());
      }
    }
    return handled.take();
  }

  private String submit(Machine<Tally> machine) {
    CompletableFuture<byte[]> last = null;
    for (LogRecord record : records) {
      last = machine.submit(record.value());
    }
    last.join();
    return machine.read(Tally::take).join();
  }

  private String catchUp() {
    try (Machine<Tally> machine = openMachine()) {
      return machine.read(Tally::take).join();
    }
  }

  void main(String[] arguments) throws IOException {
    String row = arguments[0];
    log = arguments[1];
    records = Files.readAllLines(Path.of(arguments[2])).stream()
        .map(line -> LogRecord.of(arguments[3].equals("keyed") ? line.substring(6, 14) : null, line)).toList();
    try (client) {
      Producer producer = row.equals("append") ? client.producer(log) : null;
      Machine<Tally> machine = row.equals("command") ? openMachine() : null;
      Transactor transactor = client.transactor(Map.of());
      for (String line = IO.readln(); line != null; line = IO.readln()) {
        IO.println(switch (row) {
          case "append" -> append(producer);
          case "read" -> consume(Map.of());
          case "group" -> consume(Map.of("group", line));
          case "transaction" -> transact(transactor);
          case "search" -> search(line);
          case "command" -> submit(machine);
          case "catch-up" -> catchUp();
          default -> throw new IllegalArgumentException(row);
        });
      }
    }
  }
}
