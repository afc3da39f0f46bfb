// The Java client of `scripts/bench waits`. waits_clients.py describes its arguments and output.

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Waits implements ConsumerRebalanceListener {
  static String now() { return System.currentTimeMillis() + "000"; }
  static void report(String event, String value) { System.out.println(event + " " + value + " " + now()); }
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) { report("assigned", "0"); }
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

  static void consume(String bootstrap, String group, List<String> topics) {
    var consumer = new KafkaConsumer<>(Map.of("bootstrap.servers", bootstrap, "group.id", group), new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(topics, new Waits());
    while (true)
      consumer.poll(Duration.ofSeconds(1)).forEach(record -> report("read", record.value()));
  }

  public static void main(String[] arguments) throws InterruptedException {
    var topics = List.of(arguments).subList(2, arguments.length);
    var producer = new KafkaProducer<>(Map.of("bootstrap.servers", arguments[0]), new StringSerializer(), new StringSerializer());
    new Thread(() -> consume(arguments[0], arguments[1], topics)).start();
    for (;; Thread.sleep(50)) {
      var value = now();
      report("sent", value);
      producer.send(new ProducerRecord<>(topics.get(0), value, value), (metadata, error) -> report(error == null ? "acked" : "failed", value));
      topics.stream().skip(1).forEach(topic -> producer.send(new ProducerRecord<>(topic, "0")));
    }
  }
}
