package quorate;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * A reusable record, for one thread. A consumer copies each record into the view's heap buffers, which grow as needed,
 * so the view stays valid until the next read into it, even after the consumer has closed.
 */
public final class RecordView {
  private static final int VALUE = 0, KEY = 1, HEADER_STRUCTS = 2, FIRST_HEADER = 3;

  private final List<ByteBuffer> buffers = new ArrayList<>();
  private final ByteBuffer struct = ByteBuffer.allocate(Native.Record.SIZEOF).order(ByteOrder.nativeOrder());

  /** Creates an empty view. */
  public RecordView() {
    buffers.add(ByteBuffer.allocate(0));
  }

  /** Copies a struct quorate_record, and all that it points to. */
  void fill(ByteBuffer record) {
    record.get(0, struct.array());
    fill(VALUE, struct.getLong(Native.Record.VALUE), struct.getLong(Native.Record.VALUE_BYTES));
    fill(KEY, struct.getLong(Native.Record.KEY), struct.getLong(Native.Record.KEY_BYTES));
    long size = (long) headerCount() * Native.Header.SIZEOF;
    ByteBuffer headers = fill(HEADER_STRUCTS, struct.getLong(Native.Record.HEADERS), size);
    headers.order(ByteOrder.nativeOrder());
    for (int at = 0, index = FIRST_HEADER; at < size; at += Native.Header.SIZEOF) {
      fill(index++, headers.getLong(at + Native.Header.NAME), headers.getLong(at + Native.Header.NAME_BYTES));
      fill(index++, headers.getLong(at + Native.Header.VALUE), headers.getLong(at + Native.Header.VALUE_BYTES));
    }
  }

  private ByteBuffer fill(int index, long address, long bytes) {
    int size = Math.toIntExact(bytes);
    if (index == buffers.size()) {
      buffers.add(ByteBuffer.allocate(size));
    } else if (buffers.get(index).capacity() < size) {
      buffers.set(index, ByteBuffer.allocate(Math.max(size, 2 * buffers.get(index).capacity())));
    }
    ByteBuffer buffer = buffers.get(index).clear().limit(size).order(ByteOrder.BIG_ENDIAN);
    if (size != 0) {
      Native.copy(address, buffer.array(), 0, size);
    }
    return buffer;
  }

  /** {@return the value} */
  public ByteBuffer value() {
    return buffers.get(VALUE);
  }

  /** {@return the key, or null} */
  public ByteBuffer key() {
    return struct.getLong(Native.Record.KEY) == 0 ? null : buffers.get(KEY);
  }

  /** {@return the number of headers} */
  public int headerCount() {
    return (int) struct.getLong(Native.Record.HEADER_COUNT);
  }

  /** {@return the name of a header} */
  public ByteBuffer headerName(int index) {
    return buffers.get(FIRST_HEADER + 2 * Objects.checkIndex(index, headerCount()));
  }

  /** {@return the value of a header} */
  public ByteBuffer headerValue(int index) {
    return buffers.get(FIRST_HEADER + 2 * Objects.checkIndex(index, headerCount()) + 1);
  }

  /** {@return the partition} */
  public int partition() {
    return struct.getInt(Native.Record.PARTITION);
  }

  /** {@return the offset} */
  public long offset() {
    return struct.getLong(Native.Record.OFFSET);
  }

  /** {@return the producer's timestamp in nanoseconds since 1970, or 0} */
  public long timestampNanos() {
    return struct.getLong(Native.Record.TIMESTAMP_NS);
  }

  /** {@return when the cluster appended the record, in nanoseconds since 1970} */
  public long appendTimeNanos() {
    return struct.getLong(Native.Record.APPEND_TIME_NS);
  }

  /** {@return 0, unless the value is a producer's whole batch, which takes so many offsets} */
  public long opaqueCount() {
    return (struct.getInt(Native.Record.FLAGS) & Native.RECORD_OPAQUE) == 0 ? 0 : struct.getLong(Native.Record.COUNT);
  }

  /** {@return a copy of the record, with each buffer from its start to its limit} */
  public LogRecord toRecord() {
    List<LogRecord.Header> headers = new ArrayList<>();
    for (int i = 0; i < headerCount(); i++) {
      headers.add(new LogRecord.Header(new String(copy(headerName(i)), StandardCharsets.UTF_8), copy(headerValue(i))));
    }
    return new LogRecord(key() == null ? null : copy(key()), copy(value()), headers, timestampNanos(),
        new LogRecord.Origin(partition(), offset(), appendTimeNanos(), opaqueCount()));
  }

  private static byte[] copy(ByteBuffer buffer) {
    byte[] bytes = new byte[buffer.limit()];
    buffer.get(0, bytes);
    return bytes;
  }
}
