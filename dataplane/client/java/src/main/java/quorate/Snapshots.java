package quorate;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.function.LongToIntFunction;

/** Streams one snapshot from or to the application. */
final class Snapshots {
  private static final int PIECE_BYTES = 64 << 10; // bounds the time for which a copy holds the lock

  private final Handle machine;
  private boolean aborted;
  private boolean over; // the application may have kept a stream, whose memory the library has freed

  Snapshots(Handle machine) {
    this.machine = machine;
  }

  void save(StateMachine state) throws IOException {
    StateMachine.FrozenCopy frozen;
    try {
      frozen = state.frozenCopy();
    } catch (RuntimeException | VirtualMachineError e) {
      fail(e);
      return;
    }
    if (frozen == null) {
      write(state::save);
      return;
    }
    Thread.ofPlatform().daemon().name("quorate-saver").start(() -> {
      try {
        write(frozen);
      } catch (IOException | IllegalStateException | QuorateException e) {
        Poller.LOG.log(System.Logger.Level.DEBUG, "the instance has ended during a snapshot", e);
      }
    });
  }

  private void write(StateMachine.FrozenCopy state) throws IOException {
    boolean complete = run(() -> {
      OutputStream stream = new BufferedOutputStream(new Sink(), PIECE_BYTES);
      state.save(stream);
      stream.flush();
    });
    synchronized (machine.poller) {
      Native.machineEndSave(machine.enter(), complete);
    }
  }

  /** Returns false if the snapshot could not be read to its end. */
  boolean load(StateMachine state) throws IOException {
    return run(() -> state.load(new BufferedInputStream(new Source(), PIECE_BYTES)));
  }

  private interface Transfer {
    void run() throws IOException;
  }

  private boolean run(Transfer transfer) throws IOException {
    try {
      transfer.run();
    } catch (IOException | RuntimeException | VirtualMachineError e) {
      if (!aborted && !fail(e)) { // after an abort, the application may have wrapped the stream's exception
        throw e;
      }
    } finally {
      synchronized (machine.poller) {
        over = true;
      }
    }
    return !aborted;
  }

  /** Gives the snapshot up. Returns false if the instance ends. */
  private boolean fail(Throwable cause) {
    synchronized (machine.poller) {
      long handle = machine.enter();
      long text = machine.arena.text(cause.toString().replace('\0', ' '));
      aborted = Native.machineFailSnapshot(handle, text) == Native.OK;
    }
    return aborted;
  }

  private void call(LongToIntFunction attempt) throws IOException {
    try {
      machine.call(handle -> {
        checkNotOver();
        return attempt.applyAsInt(handle);
      });
    } catch (QuorateException e) {
      aborted |= e.code() == ErrorCode.ABORTED;
      throw new IOException(e.getMessage(), e);
    }
  }

  private void checkNotOver() {
    if (over) {
      throw new IllegalStateException("a snapshot's stream is valid only during save or load");
    }
  }

  private final class Sink extends OutputStream {
    private int next;

    @Override
    public void write(int value) throws IOException {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      for (next = offset; next < offset + length;) {
        call(handle -> {
          int size = Math.min(offset + length - next, PIECE_BYTES);
          machine.out.putLong(0, 0);
          int code = Native.machineSave(handle, machine.arena.bytes(bytes, next, size), size, machine.outAddress);
          next += (int) machine.out.getLong(0);
          return code;
        });
      }
    }
  }

  private final class Source extends InputStream {
    private long address;
    private long left;

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
      synchronized (machine.poller) {
        call(handle -> left != 0 ? Native.OK : Native.machineLoad(handle, machine.outAddress));
        if (left == 0) {
          address = machine.out.getLong(0);
          left = machine.out.getLong(Long.BYTES);
        }
        if (left == 0) {
          return -1;
        }
        int size = (int) Math.min(left, Math.min(length, PIECE_BYTES));
        Native.copy(address, bytes, offset, size);
        address += size;
        left -= size;
        return size;
      }
    }
  }
}
