// Runs Kafka's tools and the cases below for jvm.py, all in one JVM, because each start costs seconds of CPU time.
//
// A line of input is a JSON list: the name of a case or of a tool's class, and its arguments. A line of output is a JSON
// list of the exit status, the output and the error output. A case is a static method that takes strings. It fails by throwing.

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Exit;

public class Cases {
  static final String BOOTSTRAP = System.getProperty("bootstrap");

  // ---- helpers ----

  static Map<String, Object> settings(Object... pairs) {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", BOOTSTRAP, "enable.metrics.push", false, "metric.reporters", ""));
    for (int i = 0; i < pairs.length; i += 2)
      settings.put((String) pairs[i], pairs[i + 1]);
    return settings;
  }

  static Producer<String, String> producer(Object... pairs) {
    return new KafkaProducer<>(settings(pairs), new StringSerializer(), new StringSerializer());
  }

  static Consumer<String, String> consumer(Object... pairs) {
    Map<String, Object> settings = settings(pairs);
    settings.putIfAbsent("auto.offset.reset", "earliest");
    settings.putIfAbsent("enable.auto.commit", false);
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  static List<ConsumerRecord<String, String>> poll(Consumer<String, String> consumer, int count) throws TimeoutException {
    List<ConsumerRecord<String, String>> records = new ArrayList<>();
    for (long deadline = System.nanoTime() + 90_000_000_000L; records.size() < count;) {
      if (System.nanoTime() > deadline)
        throw new TimeoutException(records.size() + " of " + count + " records");
      consumer.poll(Duration.ofMillis(200)).forEach(records::add);
    }
    return records;
  }

  // ---- cases ----

  /** Sends the values 0 to count - 1 with ten keys, and prints each partition, offset and value. */
  static void produce(String topic, String count, String compression) throws Exception {
    try (var producer = producer("compression.type", compression)) {
      List<Future<RecordMetadata>> results = new ArrayList<>();
      for (int i = 0; i < Integer.parseInt(count); i++)
        results.add(producer.send(new ProducerRecord<>(topic, "key" + i % 10, "" + i)));
      for (int i = 0; i < results.size(); i++)
        System.out.println(results.get(i).get().partition() + " " + results.get(i).get().offset() + " " + i);
    }
  }

  /** Reads so many records in a group, prints them likewise, and commits. */
  static void consume(String topic, String group, String count) throws Exception {
    try (var consumer = consumer("group.id", group)) {
      consumer.subscribe(List.of(topic));
      for (var record : poll(consumer, Integer.parseInt(count)))
        System.out.println(record.partition() + " " + record.offset() + " " + record.value());
      consumer.commitSync();
    }
  }

  // ---- the driver ----

  static class Exited extends Error {
    final int status;

    Exited(int status) {
      this.status = status;
    }
  }

  static int run(String name, String[] arguments) {
    try {
      if (name.contains(".")) {
        Class.forName(name).getMethod("main", String[].class).invoke(null, (Object) arguments);
      } else {
        Class<?>[] types = Collections.nCopies(arguments.length, String.class).toArray(new Class<?>[0]);
        Cases.class.getDeclaredMethod(name, types).invoke(null, (Object[]) arguments);
      }
      return 0;
    } catch (ReflectiveOperationException failure) {
      Throwable cause = failure instanceof InvocationTargetException ? failure.getCause() : failure;
      if (cause instanceof Exited exited)
        return exited.status;
      cause.printStackTrace();
      return 1;
    }
  }

  public static void main(String[] unused) throws IOException {
    var json = new ObjectMapper();
    var input = new BufferedReader(new InputStreamReader(System.in));
    var output = System.out;
    var printed = new ByteArrayOutputStream();
    var logged = new ByteArrayOutputStream();
    System.setOut(new PrintStream(printed, true));
    System.setErr(new PrintStream(logged, true));
    Exit.setExitProcedure((status, message) -> {
      throw new Exited(status);
    });
    for (String line; (line = input.readLine()) != null; printed.reset(), logged.reset()) {
      String[] words = json.readValue(line, String[].class);
      int status = run(words[0], Arrays.copyOfRange(words, 1, words.length));
      output.println(json.writeValueAsString(List.of(status, printed.toString(), logged.toString())));
    }
    Runtime.getRuntime().halt(0);
  }
}
