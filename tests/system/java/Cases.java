// Runs Kafka's tools and the cases below for jvm.py, all in one JVM, because each start costs seconds of CPU time.
//
// A line of input is a JSON list: the name of a case or of a tool's class, and its arguments. A line of output is a JSON
// list of the exit status, the output and the error output. A case is a static method that takes strings. It fails by throwing.

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicCollection;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.connect.cli.ConnectDistributed;
import org.apache.kafka.connect.runtime.Connect;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.processor.StateRestoreListener;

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

  /** Reads so many records of partition 0 with the settings of a file, and prints the replica that the consumer was sent to. */
  static void readInRack(String topic, String count, String rack, String file) throws Exception {
    var settings = org.apache.kafka.common.utils.Utils.loadProps(file);
    settings.putAll(settings("client.rack", rack, "auto.offset.reset", "earliest"));
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(new TopicPartition(topic, 0)));
      poll(consumer, Integer.parseInt(count));
      consumer.metrics().forEach((name, metric) -> {
        if (name.name().equals("preferred-read-replica"))
          System.out.println(metric.metricValue());
      });
    }
  }

  /** Changes a running group to the consumer protocol and back. Prints the group's type and its members' protocols at each stage. */
  static void migrate(String topic, String group) throws Exception {
    try (var admin = Admin.create(settings()); var classic = consumer("group.id", group, "heartbeat.interval.ms", 300)) {
      classic.subscribe(List.of(topic));
      settle(admin, group, "Classic", List.of(classic));
      try (var upgraded = consumer("group.id", group, "group.protocol", "consumer"); var producer = producer("transactional.id", group)) {
        upgraded.subscribe(new SubscriptionPattern(java.util.regex.Pattern.quote(topic)));
        settle(admin, group, "Consumer", List.of(classic, upgraded));
        var offsets = Map.of(upgraded.assignment().iterator().next(), new OffsetAndMetadata(0, "in a transaction"));
        producer.initTransactions();
        producer.beginTransaction();
        producer.sendOffsetsToTransaction(offsets, upgraded.groupMetadata());
        producer.commitTransaction();
        upgraded.committed(offsets.keySet()).values().forEach(offset -> System.out.println(offset.metadata()));
      }
      settle(admin, group, "Classic", List.of(classic));
    }
  }

  static void settle(Admin admin, String group, String type, List<Consumer<String, String>> members) throws Exception {
    for (long deadline = System.nanoTime() + 90_000_000_000L; System.nanoTime() < deadline;) {
      var described = admin.describeConsumerGroups(List.of(group)).all().get().get(group);
      members.forEach(member -> member.poll(Duration.ofMillis(200)));
      if ((described.type() + " " + described.groupState()).equals(type + " Stable") && members.stream().noneMatch(one -> one.assignment().isEmpty())) {
        members.forEach(Consumer::commitSync);
        System.out.println(type + " " + described.members().stream().map(member -> member.upgraded().orElse(false)).sorted().toList());
        return;
      }
    }
    throw new TimeoutException("the group has not become stable with the type " + type);
  }

  /** Creates a topic, prints what the response says of it, and deletes it twice by its id. */
  static void createAndDelete(String topic) throws Exception {
    try (var admin = Admin.create(settings())) {
      var created = admin.createTopics(List.of(new NewTopic(topic, Optional.empty(), Optional.empty()).configs(Map.of("retention.ms", "60000"))));
      var id = created.topicId(topic).get();
      System.out.println(created.numPartitions(topic).get() + " " + created.replicationFactor(topic).get());
      System.out.println(created.config(topic).get().get("retention.ms").value());
      System.out.println(admin.describeTopics(TopicCollection.ofTopicIds(List.of(id))).allTopicIds().get().get(id).name());
      admin.deleteTopics(TopicCollection.ofTopicIds(List.of(id))).all().get();
      System.out.println(admin.listTopics().names().get().contains(topic));
      try {
        admin.deleteTopics(TopicCollection.ofTopicIds(List.of(id))).all().get();
      } catch (ExecutionException failure) {
        System.out.println(failure.getCause().getClass().getSimpleName());
      }
    }
  }

  /** Copies a topic with Streams, exactly once and through a topic of its own, and prints so many of the copies. */
  static void repartition(String application, String from, String to, String count) throws Exception {
    var builder = new StreamsBuilder();
    builder.stream(from).repartition(Repartitioned.as("shuffled")).to(to);
    var settings = settings("application.id", application, "processing.guarantee", "exactly_once_v2",
                            "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class);
    try (var streams = new KafkaStreams(builder.build(), new StreamsConfig(settings)); var consumer = consumer("isolation.level", "read_committed")) {
      streams.start();
      consumer.assign(List.of(new TopicPartition(to, 0)));
      poll(consumer, Integer.parseInt(count)).forEach(record -> System.out.println(record.value()));
    }
  }

  /** Copies so many records in transactions of ten, and aborts each third one first. Prints each commit's epoch. */
  static void copy(String from, String to, String count) throws Exception {
    try (var consumer = consumer("group.id", "copier", "max.poll.records", 10); var producer = producer("transactional.id", "copier");
         var admin = Admin.create(settings())) {
      producer.initTransactions();
      consumer.subscribe(List.of(from));
      for (int copied = 0, round = 0; copied < Integer.parseInt(count); round++) {
        var records = poll(consumer, 1);
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        records.forEach(record -> offsets.put(new TopicPartition(from, record.partition()), new OffsetAndMetadata(record.offset() + 1, "copied")));
        for (boolean commits : round % 3 == 0 ? List.of(false, true) : List.of(true)) {
          producer.beginTransaction();
          records.forEach(record -> producer.send(new ProducerRecord<>(to, record.key(), record.value())));
          producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
          producer.flush();
          if (commits)
            producer.commitTransaction();
          else
            producer.abortTransaction();
        }
        copied += records.size();
        System.out.println(admin.describeTransactions(List.of("copier")).description("copier").get().producerEpoch());
      }
    }
  }

  static Producer<String, String> unfinished;

  /** Leaves a transaction open. */
  static void begin(String name, String topic) throws Exception {
    unfinished = producer("transactional.id", name);
    unfinished.initTransactions();
    unfinished.beginTransaction();
    unfinished.send(new ProducerRecord<>(topic, 1, "key", "unfinished")).get();
  }

  /** Commits that transaction. */
  static void commit() {
    try (var producer = unfinished) {
      producer.commitTransaction();
    }
  }

  // ---- for kafka_applications.py ----

  static KafkaStreams counter;
  static final AtomicLong restored = new AtomicLong(), untilPause = new AtomicLong();
  static final Semaphore paused = new Semaphore(0), resumed = new Semaphore(0);

  /** Starts to count words, without any local state. Each occurrence of a word yields a record with the word and its count. */
  static void startCounting(String application, String from, String to) {
    var builder = new StreamsBuilder();
    builder.<String, String>stream(from).flatMapValues(line -> List.of(line.split(" "))).groupBy((key, word) -> word).count().toStream()
        .peek((word, count) -> pauseIfDue()).mapValues((word, count) -> word + " " + count).to(to);
    counter = new KafkaStreams(builder.build(), new StreamsConfig(settings(
        "application.id", application, "processing.guarantee", "exactly_once_v2", "statestore.cache.max.bytes", 0,
        "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
        "topic.max.compaction.lag.ms", "1000", "repartition.purge.interval.ms", 1000, "linger.ms", 0,
        "transaction.timeout.ms", 60000, "heartbeat.interval.ms", 500,
        // A rebalance waits this long if the admin client has cached a dead gateway as a partition's leader: KAFKA-20673.
        "admin.default.api.timeout.ms", 10000, "admin.request.timeout.ms", 10000)));
    restored.set(0);
    counter.setGlobalStateRestoreListener(new StateRestoreListener() {
      public void onRestoreStart(TopicPartition partition, String store, long start, long end) {}
      public void onBatchRestored(TopicPartition partition, String store, long end, long count) { restored.addAndGet(count); }
      public void onRestoreEnd(TopicPartition partition, String store, long total) {}
    });
    counter.cleanUp();
    counter.start();
  }

  static void pauseIfDue() {
    if (untilPause.decrementAndGet() == 0) {
      paused.release();
      resumed.acquireUninterruptibly();
    }
  }

  /** Makes the application pause after so many more words, which is inside a transaction. */
  static void pauseAfter(String count) {
    untilPause.set(Long.parseLong(count));
  }

  static void awaitPause() throws Exception {
    if (!paused.tryAcquire(170, TimeUnit.SECONDS))
      throw new TimeoutException("the application is " + counter.state());
  }

  static void resume() {
    resumed.release();
  }

  /** Prints how many records the application has restored from its changelog. */
  static void stopCounting() {
    counter.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
    System.out.println(restored);
  }

  static void compile(String source, String directory) {
    if (javax.tools.ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none", "-d", directory, source) != 0)
      throw new IllegalArgumentException(source);
  }

  static Connect<?> worker;

  /** Starts a worker of Connect in distributed mode, with these settings in JSON, and prints its URL. */
  static void startWorker(String json) throws Exception {
    var settings = new HashMap<>(Map.of("bootstrap.servers", BOOTSTRAP));
    new ObjectMapper().readTree(json).properties().forEach(pair -> settings.put(pair.getKey(), pair.getValue().asText()));
    worker = new ConnectDistributed().startConnect(settings);
    System.out.println(worker.rest().serverUrl());
  }

  static void stopWorker() {
    worker.stop();
  }

  /** Prints what has been logged since the previous case. */
  static void warnings() {
    System.out.print(logged);
  }

  // ---- for `scripts/bench kafka` ----

  /** Appends a record to each partition, so that all leaders and followers of a new topic are at work. */
  static void prime(String servers, String topic) throws Exception {
    try (var producer = producer("bootstrap.servers", servers)) {
      for (var result : producer.partitionsFor(topic).stream().map(one -> producer.send(new ProducerRecord<>(topic, one.partition(), null, ""))).toList())
        result.get();
    }
  }

  /** The loop and the settings of EndToEndLatency, which rounds its percentiles down to milliseconds. Prints each latency in nanoseconds. */
  static void latencies(String servers, String topic, String count, String size) throws Exception {
    var partition = new TopicPartition(topic, 0);
    var value = "x".repeat(Integer.parseInt(size));
    var times = new long[Integer.parseInt(count)];
    try (var producer = producer("bootstrap.servers", servers, "linger.ms", 0); var consumer = consumer("bootstrap.servers", servers, "fetch.max.wait.ms", 0)) {
      consumer.assign(List.of(partition));
      consumer.seekToEnd(List.of(partition));
      consumer.position(partition);
      for (int i = 0; i < times.length; i++) {
        long began = System.nanoTime();
        producer.send(new ProducerRecord<>(topic, value)).get();
        if (consumer.poll(Duration.ofSeconds(60)).count() != 1)
          throw new IllegalStateException("expected one record");
        times[i] = System.nanoTime() - began;
      }
    }
    System.out.println(Arrays.toString(times));
  }

  /** Each transaction has one record for each partition. Prints the nanoseconds of each one, and of its commit alone. */
  static void commitTimes(String servers, String topic, String count) {
    var times = new long[Integer.parseInt(count)][];
    try (var producer = producer("bootstrap.servers", servers, "transactional.id", topic, "retry.backoff.ms", 1)) {
      producer.initTransactions();
      for (int i = 0; i < times.length; i++) {
        long began = System.nanoTime();
        producer.beginTransaction();
        producer.partitionsFor(topic).forEach(one -> producer.send(new ProducerRecord<>(topic, one.partition(), null, "x")));
        producer.flush();
        long flushed = System.nanoTime();
        producer.commitTransaction();
        times[i] = new long[] {System.nanoTime() - began, System.nanoTime() - flushed};
      }
    }
    System.out.println(Arrays.deepToString(times));
  }

  /** Runs the task in so many threads, and returns the seconds until all have ended. */
  static double together(int threads, Callable<?> task) throws Exception {
    var pool = Executors.newFixedThreadPool(threads);
    long began = System.nanoTime();
    try {
      for (var result : Collections.nCopies(threads, task).stream().map(pool::submit).toList())
        result.get();
    } finally {
      pool.shutdownNow();
    }
    return (System.nanoTime() - began) / 1e9;
  }

  /** The producers share `warm` and then `count` records, and send as fast as they can. Prints the seconds of the last `count` acknowledgements. */
  static void flood(String topic, String producers, String warm, String count, String size, String hasKeys) throws Exception {
    var left = new AtomicLong(Long.parseLong(warm) + Long.parseLong(count));
    var cold = new AtomicLong(Long.parseLong(warm));
    var began = new AtomicLong(System.nanoTime());
    var failure = new CompletableFuture<Exception>();
    var value = new byte[Integer.parseInt(size)];
    new Random(1).nextBytes(value);
    together(Integer.parseInt(producers), () -> {
      try (var producer = new KafkaProducer<>(settings(), new LongSerializer(), new ByteArraySerializer())) {
        for (long key; (key = left.decrementAndGet()) >= 0;) {
          producer.send(new ProducerRecord<>(topic, Boolean.parseBoolean(hasKeys) ? key : null, value), (unused, error) -> {
            if (error != null)
              failure.complete(error);
            if (cold.decrementAndGet() == 0)
              began.set(System.nanoTime());
          });
        }
      }
      return null;
    });
    System.out.println((System.nanoTime() - began.get()) / 1e9);
    if (failure.isDone())
      throw failure.get();
  }

  static Void readAll(String topic) {
    try (var consumer = new KafkaConsumer<>(settings(), new ByteBufferDeserializer(), new ByteBufferDeserializer())) {
      var partitions = consumer.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList();
      long left = consumer.endOffsets(partitions).values().stream().mapToLong(end -> end).sum();
      consumer.assign(partitions);
      partitions.forEach(partition -> consumer.seek(partition, 0));
      for (int count; left > 0; left -= count) {
        if ((count = consumer.poll(Duration.ofSeconds(60)).count()) == 0)
          throw new IllegalStateException(left + " records are missing");
      }
      consumer.close(org.apache.kafka.clients.consumer.CloseOptions.timeout(Duration.ZERO)); // or it would wait for its last fetch
    }
    return null;
  }

  /** Each consumer reads the whole topic. Prints the seconds. */
  static void drain(String topic, String consumers) throws Exception {
    System.out.println(together(Integer.parseInt(consumers), () -> readAll(topic)));
  }

  static List<Long> appendFor(String topic, String seconds) throws Exception {
    List<Long> times = new ArrayList<>();
    try (var producer = producer("linger.ms", 0)) {
      for (long end = System.nanoTime() + (long) (1e9 * Double.parseDouble(seconds)), began; (began = System.nanoTime()) < end; Thread.sleep(2)) {
        producer.send(new ProducerRecord<>(topic, "" + times.size(), "x".repeat(200))).get();
        times.add(System.nanoTime() - began);
      }
    }
    return times;
  }

  /** Prints two lists of nanoseconds: of lone appends, and of those while a consumer reads the backlog again and again. */
  static void appendBeside(String topic, String backlog, String seconds) throws Exception {
    var alone = appendFor(topic, seconds);
    var beside = new FutureTask<>(() -> appendFor(topic, seconds));
    new Thread(beside).start();
    while (!beside.isDone())
      readAll(backlog);
    System.out.println(List.of(alone, beside.get()));
  }

  // ---- the driver ----

  static final ByteArrayOutputStream logged = new ByteArrayOutputStream();
  static Integer exitStatus; // of the first exit, because some tools catch the exception that stands for it

  /** Loads a class that has moved between Kafka's releases, by the first of its names that exists. Spaces separate them. */
  static Class<?> find(String names) throws ClassNotFoundException {
    var parts = names.split(" ", 2);
    try {
      return Class.forName(parts[0]);
    } catch (ClassNotFoundException absent) {
      if (parts.length == 1)
        throw absent;
      return find(parts[1]);
    }
  }

  static void catchExits() throws ReflectiveOperationException {
    var exit = find("org.apache.kafka.common.utils.internals.Exit org.apache.kafka.common.utils.Exit");
    var procedure = Class.forName(exit.getName() + "$Procedure");
    exit.getMethod("setExitProcedure", procedure).invoke(null, Proxy.newProxyInstance(exit.getClassLoader(), new Class<?>[] {procedure}, (_, _, arguments) -> {
      exitStatus = exitStatus != null ? exitStatus : (Integer) arguments[0];
      throw new Error("exit");
    }));
  }

  static int run(String name, String[] arguments) {
    exitStatus = null;
    try {
      if (name.contains(".")) {
        find(name).getMethod("main", String[].class).invoke(null, (Object) arguments);
      } else {
        Class<?>[] types = Collections.nCopies(arguments.length, String.class).toArray(new Class<?>[0]);
        Cases.class.getDeclaredMethod(name, types).invoke(null, (Object[]) arguments);
      }
    } catch (ReflectiveOperationException failure) {
      if (exitStatus == null) {
        (failure.getCause() != null ? failure.getCause() : failure).printStackTrace();
        return 1;
      }
    }
    return exitStatus != null ? exitStatus : 0;
  }

  public static void main(String[] unused) throws IOException, ReflectiveOperationException {
    var json = new ObjectMapper();
    var input = new BufferedReader(new InputStreamReader(System.in));
    var output = System.out;
    var printed = new ByteArrayOutputStream();
    System.setOut(new PrintStream(printed, true));
    System.setErr(new PrintStream(logged, true));
    catchExits();
    for (String line; (line = input.readLine()) != null; printed.reset(), logged.reset()) {
      String[] words = json.readValue(line, String[].class);
      int status = run(words[0], Arrays.copyOfRange(words, 1, words.length));
      output.println(json.writeValueAsString(List.of(status, printed.toString(), logged.toString())));
    }
    Runtime.getRuntime().halt(0);
  }
}
