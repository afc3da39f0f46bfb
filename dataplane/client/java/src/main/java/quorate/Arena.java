package quorate;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Native memory for the arguments of one call. Each method returns an address that is valid until {@link #reset}. */
final class Arena {
  private final List<ByteBuffer> outgrown = new ArrayList<>(); // earlier arguments of the call still point into these
  private ByteBuffer memory = allocate(4096);
  private long base = Native.address(memory);
  private int used;

  static ByteBuffer allocate(int size) {
    return ByteBuffer.allocateDirect(size).order(ByteOrder.nativeOrder());
  }

  void reset() {
    outgrown.clear();
    used = 0;
  }

  /** Returns an index. It may replace the buffer, so place what a struct points to before the struct. */
  private int reserve(int size) {
    int aligned = Math.addExact(size, Long.BYTES) & -Long.BYTES;
    if (aligned > memory.capacity() - used) {
      outgrown.add(memory);
      memory = allocate(Math.toIntExact(aligned + 2L * used + 4096));
      base = Native.address(memory);
      used = 0;
    }
    used += aligned;
    return used - aligned;
  }

  long bytes(byte[] bytes, int offset, int size) {
    int at = reserve(size);
    memory.put(at, bytes, offset, size);
    return base + at;
  }

  long bytes(byte[] bytes) {
    return bytes == null ? 0 : bytes(bytes, 0, bytes.length);
  }

  private long bytes(ByteBuffer bytes, int size) {
    int at = reserve(size);
    memory.put(at, bytes, bytes.position(), size);
    return base + at;
  }

  long text(String text) {
    if (text.indexOf(0) >= 0) {
      throw new IllegalArgumentException("a name or a setting contains the character NUL");
    }
    return bytes((text + '\0').getBytes(StandardCharsets.UTF_8));
  }

  long setting(Object value) {
    if (value instanceof Boolean on) {
      return text(on ? "yes" : "no");
    }
    return text(value instanceof Duration time ? Long.toString(time.toMillis()) : value.toString());
  }

  long settings(Map<String, ?> settings) {
    long[] list = new long[2 * settings.size() + 1];
    int next = 0;
    for (Map.Entry<String, ?> setting : settings.entrySet()) {
      list[next++] = text(setting.getKey());
      list[next++] = setting(setting.getValue());
    }
    return words(list);
  }

  private long words(long[] words) {
    int at = reserve(words.length * Long.BYTES);
    for (int i = 0; i < words.length; i++) {
      memory.putLong(at + i * Long.BYTES, words[i]);
    }
    return base + at;
  }

  long command(byte[] command, String sender, long sequence) {
    long data = bytes(command);
    long name = sender == null ? 0 : text(sender);
    int at = struct(reserve(Native.Command.SIZEOF), Native.Command.SIZEOF);
    memory.putLong(at + Native.Command.DATA, data).putLong(at + Native.Command.SIZE_BYTES, command.length)
        .putLong(at + Native.Command.SENDER, name).putLong(at + Native.Command.SEQUENCE, sequence);
    return base + at;
  }

  /** One record, without allocation. A negative partition is none. */
  long record(int partition, ByteBuffer key, ByteBuffer value) {
    int keySize = key == null ? 0 : key.remaining();
    int valueSize = value.remaining();
    long keyAddress = key == null ? 0 : bytes(key, keySize);
    long valueAddress = bytes(value, valueSize);
    int at = reserve(Native.Record.SIZEOF);
    putRecord(at, partition, keyAddress, keySize, valueAddress, valueSize);
    return base + at;
  }

  /** An array of records. A negative partition or expected offset is none. */
  long records(int partition, long expected, List<LogRecord> records) {
    long[] addresses = new long[3 * records.size()];
    int next = 0;
    for (LogRecord record : records) {
      addresses[next++] = bytes(record.key());
      addresses[next++] = bytes(record.value());
      addresses[next++] = headers(record.headers());
    }
    int first = reserve(Math.multiplyExact(records.size(), Native.Record.SIZEOF));
    int at = first;
    next = 0;
    for (LogRecord record : records) {
      int keySize = record.key() == null ? 0 : record.key().length;
      putRecord(at, partition, addresses[next++], keySize, addresses[next++], record.value().length);
      memory.putLong(at + Native.Record.HEADERS, addresses[next++])
          .putLong(at + Native.Record.HEADER_COUNT, record.headers().size())
          .putLong(at + Native.Record.TIMESTAMP_NS, record.timestampNanos());
      at += Native.Record.SIZEOF;
    }
    if (expected >= 0) {
      memory.putInt(first + Native.Record.FLAGS, Native.RECORD_PARTITION | Native.RECORD_OFFSET)
          .putLong(first + Native.Record.OFFSET, expected);
    }
    return base + first;
  }

  private long headers(List<LogRecord.Header> headers) {
    if (headers.isEmpty()) {
      return 0;
    }
    long[] words = new long[headers.size() * Native.Header.SIZEOF / Long.BYTES];
    int at = 0;
    for (LogRecord.Header header : headers) {
      byte[] name = header.name().getBytes(StandardCharsets.UTF_8);
      words[(at + Native.Header.NAME) / Long.BYTES] = bytes(name);
      words[(at + Native.Header.NAME_BYTES) / Long.BYTES] = name.length;
      words[(at + Native.Header.VALUE) / Long.BYTES] = bytes(header.value());
      words[(at + Native.Header.VALUE_BYTES) / Long.BYTES] = header.value().length;
      at += Native.Header.SIZEOF;
    }
    return words(words);
  }

  private void putRecord(int at, int partition, long key, int keySize, long value, int valueSize) {
    struct(at, Native.Record.SIZEOF);
    memory.putLong(at + Native.Record.KEY, key).putLong(at + Native.Record.KEY_BYTES, keySize)
        .putLong(at + Native.Record.VALUE, value).putLong(at + Native.Record.VALUE_BYTES, valueSize);
    if (partition >= 0) {
      memory.putInt(at + Native.Record.FLAGS, Native.RECORD_PARTITION).putInt(at + Native.Record.PARTITION, partition);
    }
  }

  /** Zeroes a struct, and sets its member {@code size}. */
  private int struct(int at, int size) {
    memory.putLong(at, size);
    for (int i = Long.BYTES; i < size; i += Long.BYTES) {
      memory.putLong(at + i, 0);
    }
    return at;
  }
}
