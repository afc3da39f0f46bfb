package quorate;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** A record to send, or one that a consumer has read. It shares its arrays with the caller; sending copies them. */
public final class LogRecord {
  private final byte[] key;
  private final byte[] value;
  private final List<Header> headers;
  private final long timestampNanos;
  private final Origin origin;

  /** A header. Names may repeat. */
  public record Header(String name, byte[] value) {
    /** Refuses null. */
    public Header {
      Objects.requireNonNull(name, "name");
      Objects.requireNonNull(value, "value");
    }
  }

  record Origin(int partition, long offset, long appendTimeNanos, long opaqueCount) {
    static final Origin NONE = new Origin(-1, -1, 0, 0);
  }

  LogRecord(byte[] key, byte[] value, List<Header> headers, long timestampNanos, Origin origin) {
    this.key = key;
    this.value = Objects.requireNonNull(value, "value");
    this.headers = List.copyOf(headers);
    this.timestampNanos = timestampNanos;
    this.origin = origin;
  }

  /** {@return a record} A null key is none, which differs from an empty key. */
  public static LogRecord of(byte[] key, byte[] value) {
    return new LogRecord(key, value, List.of(), 0, Origin.NONE);
  }

  /** {@return a record of UTF-8 text} The key may be null. */
  public static LogRecord of(String key, String value) {
    return of(key == null ? null : key.getBytes(StandardCharsets.UTF_8), value.getBytes(StandardCharsets.UTF_8));
  }

  /** {@return a copy with one more header} */
  public LogRecord withHeader(String name, byte[] headerValue) {
    List<Header> more = new ArrayList<>(headers);
    more.add(new Header(name, headerValue));
    return new LogRecord(key, value, more, timestampNanos, origin);
  }

  /** {@return a copy with a timestamp, in nanoseconds since 1970} */
  public LogRecord withTimestampNanos(long nanos) {
    return new LogRecord(key, value, headers, Handle.notNegative(nanos, "timestamp"), origin);
  }

  /** {@return the key, or null} */
  public byte[] key() {
    return key;
  }

  /** {@return the value} */
  public byte[] value() {
    return value;
  }

  /** {@return the value, decoded as UTF-8} */
  public String text() {
    return new String(value, StandardCharsets.UTF_8);
  }

  /** {@return the headers, in order} */
  public List<Header> headers() {
    return headers;
  }

  /** {@return the producer's timestamp in nanoseconds since 1970, or 0} */
  public long timestampNanos() {
    return timestampNanos;
  }

  /** {@return the partition that a consumer read it from, or -1} Producers ignore it. */
  public int partition() {
    return origin.partition;
  }

  /** {@return the offset that a consumer read it from, or -1} Producers ignore it. */
  public long offset() {
    return origin.offset;
  }

  /** {@return when the cluster appended it, in nanoseconds since 1970, or 0} */
  public long appendTimeNanos() {
    return origin.appendTimeNanos;
  }

  /** {@return 0, unless the value is a producer's whole batch, which takes so many offsets} */
  public long opaqueCount() {
    return origin.opaqueCount;
  }

  @Override
  public String toString() {
    return "LogRecord[partition=" + partition() + ", offset=" + offset() + ", " + value.length + " bytes]";
  }
}
