// The load of `scripts/bench peers` for Aeron Cluster. One JVM runs all loads, so that its code stays
// compiled. Its only thread also runs the media driver. A batch of records is one message.
//
// Usage: java -Darchives=DIRECTORY:... -DNAME=VALUE... AeronClient
//
// It prints an empty line when it has connected, and after each of these commands on its input:
//   load BATCHES RECORDS BYTES SECONDS   keeps so many batches in flight
//   verify                               compares each member's files with that load, and prints
//                                        when each batch was sent and acknowledged, as load.go does

import io.aeron.Aeron;
import io.aeron.archive.Archive;
import io.aeron.cluster.client.AeronCluster;
import io.aeron.cluster.codecs.MessageHeaderDecoder;
import io.aeron.cluster.codecs.SessionMessageHeaderDecoder;
import io.aeron.driver.Configuration;
import io.aeron.driver.MediaDriver;
import io.aeron.driver.ThreadingMode;
import io.aeron.logbuffer.FrameDescriptor;
import io.aeron.protocol.DataHeaderFlyweight;
import java.io.File;
import java.nio.MappedByteBuffer;
import java.util.Arrays;
import java.util.Random;
import java.util.Scanner;
import org.agrona.BitUtil;
import org.agrona.ExpandableArrayBuffer;
import org.agrona.IoUtil;
import org.agrona.collections.LongArrayList;
import org.agrona.concurrent.AgentInvoker;
import org.agrona.concurrent.IdleStrategy;
import org.agrona.concurrent.NoOpLock;
import org.agrona.concurrent.UnsafeBuffer;

public final class AeronClient {
  private static final long PATIENCE_NS = 60_000_000_000L;

  private final LongArrayList sent = new LongArrayList(1 << 20, -1), acked = new LongArrayList(1 << 20, -1);
  private final UnsafeBuffer batch = new UnsafeBuffer();
  private final IdleStrategy idle = Configuration.sharedIdleStrategy(null);
  private final AgentInvoker driver, conductor;
  private final AeronCluster cluster;
  private int recordBytes;
  private long beganNs;
  private long startPosition, endPosition; // of the latest load, in the log

  private AeronClient() {
    driver = MediaDriver.launch(new MediaDriver.Context().threadingMode(ThreadingMode.INVOKER).errorHandler(System.err::println)).sharedAgentInvoker();
    Aeron aeron = Aeron.connect(new Aeron.Context().useConductorAgentInvoker(true).driverAgentInvoker(driver).clientLock(NoOpLock.INSTANCE));
    conductor = aeron.conductorAgentInvoker();
    cluster = AeronCluster.connect(new AeronCluster.Context().aeron(aeron).agentInvoker(driver).egressListener(
        (session, time, buffer, offset, length, header) -> {
          acked.addLong(elapsedNs()); // A session's messages commit in order.
          endPosition = buffer.getLong(offset);
        }));
  }

  private long elapsedNs() {
    return System.nanoTime() - beganNs;
  }

  // A record is the number of its batch, and bytes that do not compress.
  private void stamp(long number) {
    for (int at = 0; at < batch.capacity(); at += recordBytes)
      batch.putLong(at, number);
  }

  private int poll() {
    return driver.invoke() + conductor.invoke() + cluster.pollEgress();
  }

  private void await(long deadlineNs) {
    if (elapsedNs() > deadlineNs)
      throw new IllegalStateException("only " + acked.size() + " of " + sent.size() + " batches were acknowledged");
    idle.idle(poll());
  }

  private void send(long deadlineNs) {
    stamp(sent.size());
    sent.addLong(elapsedNs());
    while (cluster.offer(batch, 0, batch.capacity()) < 0)
      await(deadlineNs);
  }

  private void load(int batches, int records, int bytes, long lengthNs) {
    batch.wrap(new byte[records * bytes]);
    new Random().nextBytes(batch.byteArray());
    recordBytes = bytes;
    startPosition = endPosition;
    sent.clear();
    acked.clear();
    beganNs = System.nanoTime();
    while (elapsedNs() < lengthNs || acked.size() < sent.size()) {
      if (sent.size() - acked.size() < batches && elapsedNs() < lengthNs)
        send(lengthNs + PATIENCE_NS);
      else
        await(lengthNs + PATIENCE_NS);
    }
  }

  // Reads the latest load from the segment files of a member's log, which is its archive's recording 0.
  private final class Recording {
    private final int segmentBytes = Archive.Configuration.segmentFileLength();
    private final ExpandableArrayBuffer message = new ExpandableArrayBuffer();
    private final String directory;
    private int messageBytes, found;
    private long position;

    Recording(String directory) {
      this.directory = directory;
    }

    private File segmentAt(long at) {
      return new File(directory, "0-" + (at - at % segmentBytes) + ".rec");
    }

    private boolean isExpected(int length) {
      if (new MessageHeaderDecoder().wrap(message, 0).templateId() != SessionMessageHeaderDecoder.TEMPLATE_ID)
        return true; // an event of the cluster itself
      stamp(found++);
      return Arrays.equals(message.byteArray(), AeronCluster.SESSION_HEADER_LENGTH, length, batch.byteArray(), 0, batch.capacity());
    }

    // Returns false if the frame is missing, or completes a wrong message.
    private boolean readFrame(UnsafeBuffer segment) {
      int at = (int) (position % segmentBytes), length = FrameDescriptor.frameLength(segment, at), head = DataHeaderFlyweight.HEADER_LENGTH;
      if (length < head || length > segmentBytes - at)
        return false;
      position += BitUtil.align(length, FrameDescriptor.FRAME_ALIGNMENT);
      if (FrameDescriptor.isPaddingFrame(segment, at))
        return true;
      byte flags = FrameDescriptor.frameFlags(segment, at);
      if ((flags & FrameDescriptor.BEGIN_FRAG_FLAG) != 0)
        messageBytes = 0;
      message.putBytes(messageBytes, segment, at + head, length - head);
      messageBytes += length - head;
      return (flags & FrameDescriptor.END_FRAG_FLAG) == 0 || isExpected(messageBytes);
    }

    boolean hasLoad() {
      boolean isIntact = true;
      found = 0;
      for (position = startPosition; isIntact && position < endPosition;) {
        if (segmentAt(position).length() != segmentBytes)
          return false;
        MappedByteBuffer mapping = IoUtil.mapExistingFile(segmentAt(position), "a segment");
        UnsafeBuffer segment = new UnsafeBuffer(mapping);
        do
          isIntact = readFrame(segment);
        while (isIntact && position < endPosition && position % segmentBytes != 0);
        IoUtil.unmap(mapping);
      }
      return isIntact && found == acked.size();
    }

    void deleteFullSegments() {
      for (long at = startPosition; at / segmentBytes < endPosition / segmentBytes; at += segmentBytes)
        IoUtil.delete(segmentAt(at), false);
    }
  }

  private void verify() throws InterruptedException {
    var recordings = Arrays.stream(System.getProperty("archives").split(":")).map(Recording::new).toList();
    long deadlineNs = elapsedNs() + PATIENCE_NS;
    for (Recording recording : recordings) {
      while (!recording.hasLoad()) { // One follower may still be writing.
        if (elapsedNs() > deadlineNs)
          throw new IllegalStateException(recording.directory + ": a batch is missing, changed or repeated near position " + recording.position);
        Thread.sleep(100);
      }
    }
    recordings.forEach(Recording::deleteFullSegments);
    StringBuilder lines = new StringBuilder();
    for (int b = 0; b < sent.size(); b++)
      lines.append(sent.getLong(b)).append(' ').append(acked.getLong(b)).append('\n');
    System.out.print(lines);
  }

  public static void main(String[] arguments) {
    try {
      AeronClient client = new AeronClient();
      System.out.println();
      for (Scanner input = new Scanner(System.in); input.hasNext(); System.out.println()) {
        if (input.next().equals("load"))
          client.load(input.nextInt(), input.nextInt(), input.nextInt(), (long) (Double.parseDouble(input.next()) * 1e9));
        else
          client.verify();
      }
    } catch (Exception problem) {
      System.err.println(problem);
      System.exit(1);
    }
  }
}
