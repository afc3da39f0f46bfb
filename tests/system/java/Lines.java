// A plugin of Kafka Connect for kafka_applications.py. Its source reads the lines of a file, and its sink appends lines to one.

import java.io.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.sink.*;
import org.apache.kafka.connect.source.*;

public class Lines {
  public static class Source extends SourceConnector {
    Map<String, String> settings;

    public String version() { return "1"; }
    public ConfigDef config() { return new ConfigDef(); }
    public Class<Reader> taskClass() { return Reader.class; }
    public List<Map<String, String>> taskConfigs(int count) { return List.of(settings); }
    public void start(Map<String, String> settings) { this.settings = settings; }
    public void stop() {}
  }

  /** Its offset is the number of lines that it has read. */
  public static class Reader extends SourceTask {
    static final Map<String, String> PARTITION = Map.of("file", "only");
    Map<String, String> settings;
    int position;

    public String version() { return "1"; }
    public void stop() {}

    public void start(Map<String, String> settings) {
      this.settings = settings;
      var offset = context.offsetStorageReader().offset(PARTITION);
      position = offset == null ? 0 : ((Number) offset.get("lines")).intValue();
    }

    public List<SourceRecord> poll() throws InterruptedException {
      Thread.sleep(100); // Connect calls this in a loop
      var records = new ArrayList<SourceRecord>();
      try {
        for (var lines = Files.readAllLines(Path.of(settings.get("file"))); position < lines.size(); position++)
          records.add(new SourceRecord(PARTITION, Map.of("lines", position + 1), settings.get("topic"), Schema.STRING_SCHEMA, lines.get(position)));
      } catch (IOException failure) {
        throw new UncheckedIOException(failure);
      }
      return records;
    }
  }

  public static class Sink extends SinkConnector {
    Map<String, String> settings;

    public String version() { return "1"; }
    public ConfigDef config() { return new ConfigDef(); }
    public Class<Writer> taskClass() { return Writer.class; }
    public List<Map<String, String>> taskConfigs(int count) { return List.of(settings); }
    public void start(Map<String, String> settings) { this.settings = settings; }
    public void stop() {}
  }

  public static class Writer extends SinkTask {
    Path file;

    public String version() { return "1"; }
    public void start(Map<String, String> settings) { file = Path.of(settings.get("file")); }
    public void stop() {}

    public void put(Collection<SinkRecord> records) {
      try {
        Files.write(file, records.stream().map(record -> (String) record.value()).toList(), StandardOpenOption.CREATE, StandardOpenOption.APPEND);
      } catch (IOException failure) {
        throw new UncheckedIOException(failure);
      }
    }
  }
}
