package quorate;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A candidate or an observer of the election of a log with one partition. The client's thread renews the lease. A
 * paused holder may act before it notices a loss, so protect its work with the epoch.
 */
public final class Election extends Handle {
  private CompletableFuture<Fence> campaign; // the latest one; null after a resignation
  private CompletableFuture<Void> loss; // shared, so that repeated calls do not slow every poll

  /** The holder of the lease. The epoch is 0 if there is none. */
  public record Holder(String name, long epoch, Duration lease) { }

  Election(Poller poller, String log, Map<String, ?> settings) {
    super(poller, client -> Native.electionOpen(client, poller.arena.text(log), poller.arena.settings(settings),
        poller.outAddress), Native::electionClose);
  }

  /** {@return a future that completes when this candidate holds the lease} Cancelling it, or orTimeout, resigns. */
  public CompletableFuture<Fence> campaign() {
    synchronized (poller) {
      if (campaign == null || campaign.isDone()) {
        CompletableFuture<Fence> started = callAsync(election -> Native.electionCampaign(election, outAddress),
            () -> new Fence(out.getLong(0), out.getLong(Long.BYTES)));
        campaign = started;
        started.whenComplete((fence, failure) -> {
          synchronized (poller) {
            if (failure != null && campaign == started && isOpen()) { // or it would win a lease that nobody uses
              Native.electionResign(enter());
              poller.wakeIfDue();
            }
          }
        });
      }
      return campaign;
    }
  }

  /** {@return for how long this candidate still holds the lease; zero if it does not} */
  public Duration left() {
    synchronized (poller) {
      return Duration.ofNanos(isOpen() ? Native.electionLeftNs(enter()) : 0);
    }
  }

  /** {@return a future that completes when this candidate does not hold the lease} Closing completes it too. */
  public CompletableFuture<Void> whenLost() {
    synchronized (poller) {
      if (loss == null || loss.isDone()) {
        loss = callAsync(Native::electionAwaitLoss, () -> null);
      }
      return loss.exceptionally(closed -> null);
    }
  }

  /** Returns the present holder at the first call. Each later call waits for a change. */
  public Holder observe() {
    return call(election -> Native.electionObserve(election, sized(Native.Holder.SIZEOF)),
        () -> new Holder(Native.text(out.getLong(Native.Holder.NAME)), out.getLong(Native.Holder.EPOCH),
            Duration.ofMillis(out.getInt(Native.Holder.LEASE_MS))));
  }

  /** Gives up the lease or cancels the campaign, and waits until another candidate can win. Stop your work first. */
  public void resign() {
    cancelCampaign();
    call(Native::electionResign);
  }

  private void cancelCampaign() {
    CompletableFuture<Fence> latest;
    synchronized (poller) {
      latest = campaign;
      campaign = null;
    }
    if (latest != null) {
      latest.cancel(false); // this runs the application's stages, so the lock must be free
    }
  }

  /** Resigns, and waits at most a second for the cluster. */
  @Override
  public void close() {
    cancelCampaign();
    freeAfter(TimeUnit.SECONDS.toNanos(1), Native::electionResign);
  }
}
