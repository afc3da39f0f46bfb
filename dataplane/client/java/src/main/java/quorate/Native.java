package quorate;

import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.SymbolLookup;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The functions of libquorate, each with a timeout of 0, and its constants and struct layouts. Call the functions only
 * with the client's lock. A test compares the numbers with the C headers.
 */
final class Native {
  static final int OK = 0, AGAIN = 5, BUSY = 1, NOT_FOUND = 19, ABORTED = 31, IN_DOUBT = 32;
  static final int RECORD_PARTITION = 1, RECORD_OPAQUE = 2, RECORD_OFFSET = 4;
  static final int NOTICE_GAINED = 0x100, NOTICE_REVOKED = 0x200, NOTICES = 0x700;
  static final int TRANSACTION_COMMITTED = 2, TRANSACTION_ABORTED = 3;
  static final int EVENT_APPLY = 1, EVENT_TIMER = 2, EVENT_DUPLICATE = 3, EVENT_FAILED = 4, EVENT_SYNCED = 5;
  static final int EVENT_SAVE = 6, EVENT_LOAD = 7, EVENT_ELECTED = 8, EVENT_DEPOSED = 9, EVENT_WARNING = 10;
  static final int EVENT_RESULT = 11, EVENT_ANSWER = 12, EVENT_QUERY = 13, EVENT_SWITCH = 14;
  private static final int OLDEST_VERSION = 6000;

  private static boolean loaded;

  // The offsets of the members of each struct quorate_NAME. Members that the binding does not use are left out.
  interface Header {
    int NAME = 0, NAME_BYTES = 8, VALUE = 16, VALUE_BYTES = 24, SIZEOF = 32;
  }

  interface Record {
    int VALUE = 8, VALUE_BYTES = 16, KEY = 24, KEY_BYTES = 32, HEADERS = 40, HEADER_COUNT = 48, TIMESTAMP_NS = 56;
    int FLAGS = 64, PARTITION = 68, OFFSET = 72, APPEND_TIME_NS = 80, COUNT = 88, SIZEOF = 96;
  }

  interface Result {
    int SEQUENCE = 8, OFFSET = 16, PARTITION = 24, ERROR = 28, IN_DOUBT = 32, SIZEOF = 48;
  }

  interface Position {
    int PARTITION = 8, ERROR = 12, NEXT = 16, START = 24, END = 32, SKIPPED = 40, SIZEOF = 48;
  }

  interface Part {
    int LOG = 8, PARTITION = 16, OFFSET = 24, COUNT = 32, SIZEOF = 40;
  }

  interface Holder {
    int EPOCH = 8, NAME = 16, LEASE_MS = 24, SIZEOF = 32;
  }

  interface Command {
    int DATA = 8, SIZE_BYTES = 16, SENDER = 24, SEQUENCE = 32, SIZEOF = 40;
  }

  interface Event {
    int KIND = 8, ERROR = 12, DATA = 16, SIZE_BYTES = 24, TICKET = 32, OFFSET = 40, TIME_NS = 48, EPOCH = 56;
    int WANTS_REPLY = 64, VERSION = 68, SIZEOF = 72;
  }

  interface MachineStatus {
    int APPLIED = 8, END = 16, SNAPSHOT = 24, EPOCH = 32, LEFT_NS = 40, UNPUBLISHED_BYTES = 48, SIZEOF = 56;
  }

  private Native() { }

  /** Loads libquorate and the shim. This is no static initializer, so that every attempt gets the explanation. */
  @SuppressWarnings("restricted")
  static synchronized void load() {
    if (loaded) {
      return;
    }
    try {
      String library = System.getenv("QUORATE_LIBRARY");
      if (library != null && !library.isEmpty()) {
        // System.load would reserve the file for this class loader.
        SymbolLookup.libraryLookup(Path.of(library).toAbsolutePath(), java.lang.foreign.Arena.global());
      }
      loadShim();
    } catch (IOException | IllegalArgumentException | UnsatisfiedLinkError e) {
      throw new QuorateException(ErrorCode.UNSUPPORTED, "cannot load libquorate (" + e.getMessage()
          + "): install libquorate0 0.6.0 or later, or set QUORATE_LIBRARY to its file; java.io.tmpdir must allow"
          + " executable files", false, e);
    } catch (IllegalCallerException e) {
      Module module = Native.class.getModule();
      throw new QuorateException(ErrorCode.UNSUPPORTED, "the JVM refuses to load libquorate: pass"
          + " --enable-native-access=" + (module.isNamed() ? module.getName() : "ALL-UNNAMED") + " to java", false, e);
    }
    int found = version();
    if (found < OLDEST_VERSION) {
      throw new QuorateException(ErrorCode.UNSUPPORTED, "libquorate " + found / 1000000 + "." + found / 1000 % 1000
          + "." + found % 1000 + " is too old: install libquorate0 0.6.0 or later", false, null);
    }
    loaded = true;
  }

  @SuppressWarnings("restricted")
  private static void loadShim() throws IOException {
    String platform = System.getProperty("os.name").equals("Linux") ? "linux-" + System.getProperty("os.arch") : "";
    try (InputStream shim = Native.class.getResourceAsStream(platform + "/libquorate-jni.so")) {
      if (shim == null) {
        throw new QuorateException(ErrorCode.UNSUPPORTED,
            "this jar was built for another platform: run 'mvn package' on Linux, on this kind of CPU", false, null);
      }
      Path file = Files.createTempFile("quorate-jni", ".so");
      try {
        Files.write(file, shim.readAllBytes());
        System.load(file.toAbsolutePath().toString());
      } finally {
        Files.delete(file);
      }
    }
  }

  static byte[] bytes(long address, long size) {
    byte[] bytes = new byte[Math.toIntExact(size)];
    copy(address, bytes, 0, bytes.length);
    return bytes;
  }

  static String text(long address) {
    return new String(bytes(address, length(address)), StandardCharsets.UTF_8);
  }

  /** Throws unless the code is OK. The library keeps the reason for each thread, until that thread's next call. */
  static void check(int code) {
    if (code != OK) {
      throw new QuorateException(ErrorCode.of(code), text(reason()), code == IN_DOUBT, null);
    }
  }

  static native long address(ByteBuffer buffer);
  static native void copy(long from, byte[] to, int at, int size);
  static native int length(long text);

  static native int version();
  static native long reason();
  static native int configCreate(long out);
  static native int configSet(long handle, long name, long value);
  static native void configDestroy(long handle);
  static native int connectAsync(long config, long out);
  static native int connectWait(long handle);
  static native long clusterName(long handle);
  static native void close(long handle);
  static native int poll(long handle);
  static native int backgroundPlan(long handle);
  static native void backgroundSleep(long handle, int timeoutMs);
  static native void backgroundWake(long handle);
  static native void backgroundNotify(long handle, long unanswered);
  static native int trimAsync(long handle, long log, int partition, long before, long out);
  static native int trimWait(long handle);
  static native void queryClose(long handle);

  static native int writerOpen(long handle, long log, long settings, long out);
  static native void writerClose(long handle);
  static native int writerPartitions(long handle, long out);
  static native int writerSend(long handle, long records, int count, long out);
  static native int writerResults(long handle, long results, int max, long out);
  static native void writerResume(long handle);
  static native int writerFence(long handle, int partition, long out);
  static native int writerLiftFence(long handle, int partition);

  static native int consumerOpen(long handle, long log, long settings, long out);
  static native void consumerClose(long handle);
  static native int consumerReady(long handle);
  static native int consumerFetch(long handle, long record, long out);
  static native long consumerLogId(long handle);
  static native int consumerPartitions(long handle);
  static native int consumerPosition(long handle, int index, long out);
  static native int consumerMark(long handle, int partition, long next);
  static native int consumerCommit(long handle);
  static native int consumerLeave(long handle);

  static native int transactorOpen(long handle, long settings, long out);
  static native void transactorClose(long handle);
  static native int transactorSettle(long handle);
  static native int transactionBegin(long handle);
  static native int transactionSend(long handle, long log, long record);
  static native int transactionExpect(long handle, long log, int partition, long offset);
  static native int transactionHoldFence(long handle, long log, int partition, long epoch);
  static native int transactionConsume(long handle, long consumer);
  static native int transactionFlush(long handle);
  static native int transactionId(long handle, long out);
  static native int transactionCommit(long handle);
  static native int transactionAbort(long handle);
  static native int transactionPart(long handle, int index, long out);
  static native int transactionOutcome(long handle, long id, long out);

  static native int electionOpen(long handle, long log, long settings, long out);
  static native void electionClose(long handle);
  static native int electionCampaign(long handle, long out);
  static native long electionLeftNs(long handle);
  static native int electionAwaitLoss(long handle);
  static native int electionResign(long handle);
  static native int electionObserve(long handle, long out);

  static native int machineOpen(long handle, long log, long settings, long out);
  static native int machineLeave(long handle);
  static native void machineClose(long handle);
  static native int machineSubmit(long handle, long command);
  static native void machineSync(long handle);
  static native int machineNext(long handle, long out);
  static native int machineEmit(long handle, long log, long record);
  static native int machineSetTimer(long handle, long timeNs);
  static native int machineReply(long handle, long data, int size);
  static native int machineRefuse(long handle, long reason, int size);
  static native int machineFail(long handle, long cause);
  static native int machineQuery(long handle, long data, int size);
  static native int machineDigest(long handle, long digest);
  static native int machineSave(long handle, long data, int size, long out);
  static native void machineEndSave(long handle, boolean isComplete);
  static native int machineFailSnapshot(long handle, long cause);
  static native int machineLoad(long handle, long out);
  static native void machineRequestSnapshot(long handle);
  static native int machineStatus(long handle, long out);
}
