"""A replica's log as it lies on its disk (docs/formats/log.md, frames.md): its entries and frames, wrong bits in them.

Everything goes past the page cache, as the nodes' own reads and writes do: what is written here is
there for a running node at once, and no stale page is ever written back over what it wrote.
"""

import collections
import io
import mmap
import os
import struct

import wire
from cluster import wait_for
from tap import check, equal

BLOCK = 4096
HEADER_BYTES = 128
MAGIC = b"QRE1"
SLOT_MAGIC, SLOT_CRC_AT = b"QRS1", 8
SPAN_BLOCKS = 128
FRAME_MAGIC, FRAME_HEADER_BYTES = b"QRK1", 80
CHUNK_HEADER_BYTES = 48

# `size` is in bytes, without padding. An entry's last record is `end` - 1. Its `frame` is None if the segment holds it.
Entry = collections.namedtuple("Entry", "index block blocks size first end frame", defaults=[None])
Frame = collections.namedtuple("Frame", "block blocks size")
Slot = collections.namedtuple("Slot", "serial segment_blocks stride_blocks settled settled_block settled_digest packed_end")


def pread(path, offset, size):
    """Bytes of a file, as the disk has them; whole blocks."""
    with mmap.mmap(-1, size) as memory:
        file = os.open(path, os.O_RDONLY | os.O_DIRECT)
        try:
            got = os.preadv(file, [memory], offset)
        finally:
            os.close(file)
        return memory[:got]


def pwrite(path, offset, data):
    with mmap.mmap(-1, len(data)) as memory:
        memory[:] = data
        file = os.open(path, os.O_WRONLY | os.O_DIRECT)
        try:
            check(os.pwritev(file, [memory], offset) == len(data), f"a short write to {path}")
        finally:
            os.close(file)


def _read_fields(body, fields):
    """Add the next seven differences of a frame's body to `fields`."""
    changed = body.read(1)[0]
    for number in range(len(fields)):
        value, shift, more = 0, 0, changed >> number & 1
        while more:
            more, bits = divmod(body.read(1)[0], 128)
            value, shift = value | bits << shift, shift + 7
        fields[number] += value >> 1 ^ -(value & 1)


def _unpack(data, span):
    """Yield the entries of the frame at the start of `data`, if there is one. `span` is the first block of its span."""
    if data[:4] != FRAME_MAGIC:
        return
    total_blocks, block, index, first, size = struct.unpack_from("<IQQQ16xI", data, 20)
    frame, end = Frame(span, -(-size // BLOCK), size), block + total_blocks
    body, fields, chunk = io.BytesIO(data[FRAME_HEADER_BYTES:size]), [0] * 7, [0] * 7
    while block < end:
        _read_fields(body, fields)
        _, kind, _, payload, count, *_ = fields
        left = 0 if kind else payload  # kind 0 has chunks, and the others have a plain payload
        body.seek(payload - left, io.SEEK_CUR)
        while left > 0:
            _read_fields(body, chunk)
            body.seek(4 + chunk[3], io.SEEK_CUR)
            left -= CHUNK_HEADER_BYTES + (chunk[3] + 7) // 8 * 8
        entry = Entry(index, block, -(-(HEADER_BYTES + payload) // BLOCK), HEADER_BYTES + payload, first, first + count, frame)
        yield entry
        index, block, first = index + 1, block + entry.blocks, entry.end
    equal(FRAME_HEADER_BYTES + body.tell(), size, f"the size of the frame at block {span}")


class Segments:
    """The files of one group of one node; it may run."""

    def __init__(self, data, group=1):
        self.folder = os.path.join(data, f"group-{group:08x}")

    def slot(self):
        """What the newer of the sound slots says."""
        both = pread(os.path.join(self.folder, "state"), 0, 2 * BLOCK)
        sound = [self._slot(both[at:at + BLOCK]) for at in (0, BLOCK)]
        return max(slot for slot in sound if slot)

    def digest(self, index):
        """The digest of the last entry, as a round's order has it, once the slots have settled that index."""
        wait_for(lambda: self.slot().settled >= index, 60, "the slots")
        slot = self.slot()
        return f"{slot.settled_digest * (slot.settled == index):x}"

    @staticmethod
    def _slot(block):
        zeroed = block[:SLOT_CRC_AT] + bytes(4) + block[SLOT_CRC_AT + 4:]
        if block[:4] != SLOT_MAGIC or struct.pack("<I", wire.crc32c(zeroed)) != block[8:12]:
            return None
        serial, = struct.unpack_from("<Q", block, 24)
        segment_blocks, stride_blocks = struct.unpack_from("<II", block, 48)
        settled, settled_block, settled_digest = struct.unpack_from("<Q8xQ8xQ", block, 80)
        packed_end, = struct.unpack_from("<Q", block, 224)
        return Slot(serial, segment_blocks, stride_blocks, settled, settled_block, settled_digest, packed_end)

    def entries(self, until):
        """The entries up to this index, one after the other, from the segments or from frames."""
        slot = self.slot()
        block, number, data, packed = 0, None, b"", {}
        for index in range(1, until + 1):
            while True:
                if block // slot.segment_blocks != number:
                    number = block // slot.segment_blocks
                    data = pread(self._path(number), 0, slot.segment_blocks * BLOCK)
                at = block % slot.segment_blocks * BLOCK
                entry = self._entry(data[at:at + HEADER_BYTES])
                if not entry and index not in packed:
                    span = block - block % slot.stride_blocks % SPAN_BLOCKS
                    packed = {each.index: each for each in _unpack(self.read(Frame(span, SPAN_BLOCKS, 0)), span)}
                entry = entry or packed.get(index)
                if entry and (entry.index, entry.block) == (index, block):
                    break
                # It did not fit the rest of that stride.
                check(block % slot.stride_blocks, f"there is no entry {index} in {self.folder}")
                block += slot.stride_blocks - block % slot.stride_blocks
            yield entry
            block += entry.blocks

    @staticmethod
    def _entry(header):
        if header[:4] != MAGIC:
            return None
        payload, index, block, blocks, count, first = struct.unpack_from("<IQ8xQIIQ", header, 28)
        return Entry(index, block, blocks, HEADER_BYTES + payload, first, first + count)

    def _path(self, number, piece=None):
        return os.path.join(self.folder, f"{number:016x}.{'pack' if isinstance(piece, Frame) else 'seg'}")

    def headers(self):
        """(block, header) for every block that begins like a header. The node must be stopped."""
        segment_blocks = self.slot().segment_blocks
        for name in sorted(name for name in os.listdir(self.folder) if name.endswith(".seg")):
            number = int(name[:16], 16)
            data = pread(self._path(number), 0, segment_blocks * BLOCK)
            for at in range(0, len(data), BLOCK):
                entry = self._entry(data[at:at + HEADER_BYTES])
                if entry:
                    yield number * segment_blocks + at // BLOCK, entry

    def unused_headers(self):
        """The headers that lie after the last entry."""
        found = list(self.headers())
        end = max(at + entry.blocks for at, entry in found if entry.block == at)
        return [entry for at, entry in found if at >= end]

    def place(self, piece):
        """(segment, byte) where an entry or a frame begins."""
        segment_blocks = self.slot().segment_blocks
        return piece.block // segment_blocks, piece.block % segment_blocks * BLOCK

    def read(self, piece):
        """The blocks of a frame, or those of an entry in its segment, which are zeros if it is packed. Empty without the file."""
        number, at = self.place(piece)
        path = self._path(number, piece)
        return pread(path, at, piece.blocks * BLOCK) if os.path.exists(path) else b""

    def flip(self, piece, bits):
        """Turn over these bits of a frame, or of an entry that is not packed. A second time makes them good again."""
        number, at = self.place(piece)
        data = bytearray(self.read(piece))
        check(any(data), f"{self.folder} has a hole in place of {piece}")
        for bit in bits:
            data[bit // 8] ^= 1 << bit % 8
        pwrite(self._path(number, piece), at, data)


def wait_settled(nodes, node, log="demo"):
    """What is committed by now is in a backup that begins later: the slots say so in a second."""
    last = max(replica["commit"] for replica in nodes.replicas(log).values())
    files = Segments(nodes.data(node), nodes.group(log)["group"])
    wait_for(lambda: files.slot().settled >= last, 60, "what is committed is called so")
