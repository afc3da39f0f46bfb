// One member of Aeron Cluster for `scripts/bench peers`: a media driver, an archive, a consensus
// module, and a service that acknowledges each committed message with the log position of its end.
//
// Usage: java -DNAME=VALUE... AeronMember

import io.aeron.ExclusivePublication;
import io.aeron.Image;
import io.aeron.Publication;
import io.aeron.archive.Archive;
import io.aeron.cluster.ClusteredMediaDriver;
import io.aeron.cluster.ConsensusModule;
import io.aeron.cluster.codecs.CloseReason;
import io.aeron.cluster.service.ClientSession;
import io.aeron.cluster.service.Cluster;
import io.aeron.cluster.service.ClusteredService;
import io.aeron.cluster.service.ClusteredServiceContainer;
import io.aeron.driver.MediaDriver;
import io.aeron.logbuffer.Header;
import org.agrona.DirectBuffer;
import org.agrona.ErrorHandler;
import org.agrona.concurrent.UnsafeBuffer;

public class AeronMember implements ClusteredService {
  private final UnsafeBuffer reply = new UnsafeBuffer(new byte[Long.BYTES]);
  protected final ConsensusModule.Context consensus = new ConsensusModule.Context();
  protected Cluster cluster;

  public static void main(String[] arguments) {
    launch(new AeronMember());
  }

  static void launch(AeronMember service) {
    ErrorHandler print = System.err::println;
    Thread.setDefaultUncaughtExceptionHandler((thread, problem) -> {
      print.onError(problem);
      Runtime.getRuntime().halt(1);
    });
    ClusteredMediaDriver.launch(new MediaDriver.Context().errorHandler(print), new Archive.Context(), service.consensus.errorHandler(print));
    ClusteredServiceContainer.launch(new ClusteredServiceContainer.Context().errorHandler(print).clusteredService(service));
  }

  public void onStart(Cluster cluster, Image snapshot) {
    this.cluster = cluster;
  }

  public void onSessionMessage(ClientSession session, long time, DirectBuffer buffer, int offset, int length, Header header) {
    reply.putLong(0, header.position());
    long result;
    while ((result = session.offer(reply, 0, Long.BYTES)) < 0 && result != Publication.CLOSED)
      cluster.idleStrategy().idle();
  }

  public void onSessionOpen(ClientSession session, long time) {}
  public void onSessionClose(ClientSession session, long time, CloseReason reason) {}
  public void onTimerEvent(long id, long time) {}
  public void onTakeSnapshot(ExclusivePublication snapshot) {}
  public void onRoleChange(Cluster.Role role) {}
  public void onTerminate(Cluster cluster) {}
}
