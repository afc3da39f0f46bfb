"""Wrong bits in the files of a cluster's nodes: in entries that all of them have settled, and so that
of each entry one replica stays whole.

The unit of damage is a *piece*: an entry in its segment, or a frame. A wrong bit in a frame loses all its entries.
"""

import collections
import glob
import json
import os
import subprocess

from cluster import wait_for
from segments import BLOCK, FRAME_HEADER_BYTES, HEADER_BYTES, SPAN_BLOCKS, Frame, Segments
from tap import check, diag

LOGS = {"demo": 1, "cold": 2}  # and their groups
FLIPS = (1, 1, 2, 5)  # bits of a piece, and how often how many
WINDOW_BLOCKS = (4 << 20) // BLOCK  # of tap.SMALL
LONE_RECORDS = 2 * SPAN_BLOCKS + 32  # enough to fill a log's last whole span


def record_of(number):
    """Of 2 to 3,000 bytes, now and then of several datagrams; all of it follows from its number."""
    size = number * 7919 % 3000 if number % 307 else 40000
    return b"%d " % number + (b"%d." % (number * 2654435761 % 2**32) * (size // 2))[:size]


def append_records(nodes, log, numbers):
    """With few in flight the entries are small and get packed, with more of them larger. The last ones are lone records."""
    lone = max(len(numbers) - LONE_RECORDS, 0)
    for window, part in ((4, numbers[:lone // 2]), (64, numbers[lone // 2:lone]), (1, numbers[lone:])):
        data = b"".join(record_of(number) + b"\n" for number in part)
        nodes.quorate("append", log, "--window", str(window), input=data)


def settled_pieces(nodes, log):
    """
    {piece: its entries} of a whole log, once every node has settled and packed it. The log must end with LONE_RECORDS,
    because the slots show the packer's progress only after a span that it has packed.
    """
    def is_done(slot):
        return slot.settled >= last and slot.packed_end + SPAN_BLOCKS >= slot.settled_block

    nodes.wait_converged(log)
    last = nodes.group(log)["replicas"][0]["last"]
    files = [Segments(nodes.data(node), LOGS[log]) for node in nodes.nodes]
    wait_for(lambda: all(is_done(each.slot()) for each in files), 90, f"{log} is settled and packed")
    entries, *others = (list(each.entries(last)) for each in files)
    check(all(other == entries for other in others), f"the replicas of {log} have different entries or frames")
    pieces = collections.defaultdict(list)
    for entry in entries:
        pieces[entry.frame or entry].append(entry)
    return dict(pieces)


def before(pieces, block):
    """The pieces that end at or before this block."""
    return {piece: entries for piece, entries in pieces.items() if entries[-1].block + entries[-1].blocks <= block}


def on_disk_only(pieces):
    """The pieces before the log window. Nodes serve newer entries from memory, to clients and to peers."""
    return before(pieces, max(piece.block for piece in pieces) - WINDOW_BLOCKS)


def count_frames(pieces):
    """The number of frames. Fails unless there are several, and several entries that are not packed."""
    frames = sum(isinstance(piece, Frame) for piece in pieces)
    check(min(frames, len(pieces) - frames) >= 2, f"{frames} of {len(pieces)} pieces are frames")
    return frames


def wait_repacked(nodes, log, pieces, which=()):
    """A repair writes a frame's entries into the segment. Wait until these nodes, or all, have packed them again."""
    for node in which or nodes.nodes:
        files = Segments(nodes.data(node), LOGS[log])
        for entry in (entries[-1] for entries in pieces.values() if entries[-1].frame):
            wait_for(lambda files=files, entry=entry: not any(files.read(entry)), 90, f"node {node} packs entry {entry.index} of {log} again")


def wrong_bits(chance, piece, counts=FLIPS):
    """Some bits of its header, of its payload, of its padding, or of all of it."""
    header, end = FRAME_HEADER_BYTES if isinstance(piece, Frame) else HEADER_BYTES, piece.blocks * BLOCK
    parts = ((0, header), (header, piece.size), (piece.size, end), (0, end))
    begin, end = chance.choice([part for part in parts if part[0] < part[1]])
    return chance.sample(range(8 * begin, 8 * end), min(chance.choice(counts), 8 * (end - begin)))


def damage(nodes, log, pieces, chance):
    """Wrong bits in each piece on all replicas but one. Returns {node: the entries that it has lost}."""
    damaged, flips, frames = {node: [] for node in nodes.nodes}, 0, count_frames(pieces)
    for piece, entries in pieces.items():
        for node in chance.sample(nodes.nodes, len(nodes.nodes) - 1):
            bits = wrong_bits(chance, piece)
            Segments(nodes.data(node), LOGS[log]).flip(piece, bits)
            damaged[node] += entries
            flips += len(bits)
    diag(f"{log}: {flips} wrong bits in {frames} frames and {len(pieces) - frames} entries; the nodes lose {list(map(len, damaged.values()))} entries")
    return damaged


def remove_snapshots(files):
    """Make a stopped node read the whole log at its next start. Otherwise a snapshot may cover all damage."""
    for path in glob.glob(f"{files.folder}/snapshot-*"):
        os.remove(path)


def counted(nodes, counter):
    """{node: the sum of this counter over its cores}"""
    return {member["node"]: sum(core[counter] for core in member["cores"]) for member in nodes.status()["nodes"]}


def verify(nodes, node):
    """`quorate verify` of a stopped node: (exit status, what is wrong with each group)."""
    done = subprocess.run([nodes.binary("quorate"), "verify", "--json", nodes.data(node)],
                          stdout=subprocess.PIPE, check=False, timeout=60)
    return done.returncode, [group["problem"] for group in json.loads(done.stdout)]
