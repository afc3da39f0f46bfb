#!/usr/bin/env python3
"""`quorate append` and `quorate read` with keys, headers, times and several partitions.

Each test has a log of its own, or reads only what it appended itself.
"""

import base64
import contextlib
import csv
import io
import json
import os
import pty
import random
import re
import signal
import subprocess
from concurrent import futures

import tap
from cluster import Daemons, wait_for_data
from tap import check, equal

OK, FAILED, USAGE = 0, 1, 2
LOGS = ("demo", "wide:partitions=3", "copy:partitions=3", "times:partitions=3", "some:partitions=3", "chosen:partitions=3")


def objects(nodes, log, *options):
  return [json.loads(line) for line in nodes.quorate("read", log, "-o", "json", *options).stdout.splitlines()]


def ends(nodes, log):
  """The options that read what is appended from now on."""
  partitions = json.loads(nodes.quorate("log", "describe", log, "-o", "json").stdout)["partitions"]
  return "--from", ",".join(f"{one['partition']}:{one['end']}" for one in partitions)


def numbered(first, end):
  return b"".join(b"%d\n" % number for number in range(first, end))


def refused(nodes, status, words, *arguments, data=b"x\n"):
  done = nodes.quorate(*arguments, input=data, check=False)
  check(done.returncode == status and words.encode() in done.stderr, f"{arguments}: exit {done.returncode}: {done.stderr}")


@contextlib.contextmanager
def running(nodes, *arguments, **options):
  with nodes.popen(*arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options) as process:
    try:
      yield process
    finally:
      process.kill()


def attributes(nodes):
  """a key, headers and a timestamp appear on request, and a plain record's JSON has none"""
  begin = ends(nodes, "demo")
  nodes.quorate("append", "demo", "-k", "ada", "-H", "a=1=2", "-H", "a=", "--timestamp", "2026-01-31T12:00:00.5+01:00", input=b"paid\n")
  nodes.quorate("append", "demo", "--key", "", input=b"empty\n")
  nodes.quorate("append", "demo", input=b"plain\n")
  equal(nodes.quorate("read", "demo", *begin).stdout, b"paid\nempty\nplain\n", "values")
  first = int(begin[1][2:])
  equal(objects(nodes, "demo", *begin), [
    {"offset": first, "timestamp": "2026-01-31T11:00:00.500000000Z", "key": "ada", "data": "paid",
     "headers": [{"name": "a", "value": "1=2"}, {"name": "a", "value": ""}]},
    {"offset": first + 1, "key": "", "data": "empty"}, {"offset": first + 2, "data": "plain"}], "objects")
  shown = nodes.quorate("read", "demo", *begin, "--show", "key,partition,headers,timestamp", env={**os.environ, "TZ": "EST5"}).stdout
  equal(shown, b"ada\t0\ta=1=2,a=\t2026-01-31T06:00:00.500-05:00\tpaid\n\t0\t\t\tempty\n\t0\t\t\tplain\n", "columns")


def partition_by_key(nodes):
  """a key chooses Kafka's partition and keeps its order; records without a key take turns"""
  hashes = {"21": -973932308, "foobar": -790332482, "a-little-bit-long-string": -985981536, "abc": 479470107}  # Kafka's murmur2
  begin = ends(nodes, "wide")
  lines = "".join(f"{key}\t{number}\n" for number in range(500) for key in hashes)
  nodes.quorate("append", "wide", "--key-separator", "\\t", input=lines.encode())
  found = objects(nodes, "wide", *begin)
  for key, value in hashes.items():
    equal([(one["partition"], one["data"]) for one in found if one["key"] == key],
          [((value & 0x7fffffff) % 3, str(number)) for number in range(500)], f"the records of {key}")
  begin = ends(nodes, "wide")
  summary = json.loads(nodes.quorate("append", "wide", "-o", "json", input=numbered(0, 300)).stdout)
  equal([(one["partition"], one["records"]) for one in summary["partitions"]], [(0, 100), (1, 100), (2, 100)], "records of each partition")
  equal(sorted(map(int, nodes.quorate("read", "wide", *begin).stdout.split())), list(range(300)), "records")
  begin = ends(nodes, "wide")
  nodes.quorate("append", "wide/1", "-K", ":", input=b"21:a\nfoobar:b\nabc:c\n")
  equal([one["partition"] for one in objects(nodes, "wide", *begin)], [1, 1, 1], "a named partition wins over the key")


def json_round_trip(nodes):
  """read -o json | append --input json copies any bytes, up to the largest record"""
  chance = random.Random(21)

  def coded(size):
    return base64.b64encode(b"\xff" + chance.randbytes(size)).decode()

  records = [{"key_base64": coded(n), "base64": coded(3 * n), "headers": [{"name_base64": coded(2), "value_base64": coded(n)}]} for n in range(40)]
  records += [{"key": "größer\n", "data": "\0\x1b\u202e", "timestamp": "2026-01-31T11:00:00.000000001Z"}, {"data": ""}, {"data": "\1" * 262144}]
  begin = ends(nodes, "wide")
  nodes.quorate("append", "wide", "--input", "json", input=b"\xef\xbb\xbf" + "\r\n\r\n".join(map(json.dumps, records)).encode())
  nodes.quorate("append", "copy", "--input", "json", input=nodes.quorate("read", "wide", *begin, "-o", "json").stdout)
  copied = [{name: value for name, value in one.items() if name not in ("partition", "offset", "append_time")} for one in objects(nodes, "copy")]
  check(sorted(json.dumps(one, sort_keys=True) for one in copied) == sorted(json.dumps(one, sort_keys=True) for one in records), "the copy differs")


def last_and_since(nodes):
  """--last and --since choose by append time across partitions, and print in that order"""
  equal(nodes.quorate("read", "times", "--last", "5").stdout, b"", "an empty log")
  for number, partition in enumerate((0, 0, 1, 2, 2, 2, 0, 1)):
    nodes.quorate("append", f"times/{partition}", input=b"%d\n" % number)
  for count in (0, 1, 4, 8, 100):
    equal(nodes.quorate("read", "times", "--last", str(count)).stdout, numbered(max(8 - count, 0), 8), f"--last {count}")
  equal(nodes.quorate("read", "times/2", "--last", "2").stdout, b"4\n5\n", "--last of one partition")
  equal(nodes.quorate("read", "times", "--last", "5", "--count", "2").stdout, b"3\n4\n", "--last with --count")
  times = [one["append_time"] for one in objects(nodes, "times", "--since", "1d")]
  for number in (0, 4, 7):
    equal(nodes.quorate("read", "times", "--since", times[number]).stdout, numbered(number, 8), f"--since the time of {number}")
  equal(nodes.quorate("read", "times", "--since", "2200-01-01").stdout, b"", "--since a time to come")
  for start, wanted in ((("--last", "3"), numbered(5, 9)), (("--since", times[6]), numbered(6, 10))):
    *old, new = wanted.splitlines(keepends=True)
    with running(nodes, "read", "times", *start, "--follow", "--count", str(len(old) + 1), "--timeout", "60") as reader:
      equal([reader.stdout.readline() for _ in old], old, f"{start} with --follow")
      nodes.quorate("append", "times", input=new)
      equal((reader.stdout.read(), reader.wait(60)), (new, OK), "the new record")


def resume_reading(nodes):
  """after Ctrl-C, read names the positions from which no record is missing or repeated"""
  begin = ends(nodes, "wide")
  nodes.quorate("append", "wide", input=b"".join(b"%099d\n" % number for number in range(40000)))
  with running(nodes, "read", "wide", *begin, "--offsets", bufsize=0) as reader:
    first = reader.stdout.read(1)  # the full pipe keeps the command from reaching the end
    reader.send_signal(signal.SIGINT)
    rest, said = reader.communicate(timeout=60)
    equal(reader.returncode, FAILED, "exit status")
  before = (first + rest).splitlines()
  after = nodes.quorate("read", "wide", "--from", re.search(rb"--from (\S+)", said)[1], "--offsets").stdout.splitlines()
  check(before and after and re.fullmatch(rb"[0-2]:\d+\t\d+", before[0]), f"{len(before)} lines and {len(after)} lines")
  check(sorted(int(line.split()[1]) for line in before + after) == list(range(40000)), "records are missing or repeated")


def interrupted_append(nodes):
  """after Ctrl-C, exactly the lines that append names are in the partitions, at the offsets of --acks"""
  begin = ends(nodes, "wide")
  path = os.path.join(nodes.directory, "lines")
  with open(path, "wb") as out:
    out.write(numbered(1, 100001))
  with running(nodes, "append", "wide", path, "--acks", "--window", "100", "-o", "json", bufsize=0) as process:
    first = process.stdout.read(1)
    process.send_signal(signal.SIGINT)
    *acks, summary = map(json.loads, (first + process.communicate(timeout=60)[0]).splitlines())
    equal((process.returncode, summary["unacknowledged"], summary["last_line"]), (FAILED, 0, summary["records"]), "the summary")
  stored = sorted((int(one["data"]), one["partition"], one["offset"]) for one in objects(nodes, "wide", *begin))
  check([(ack["line"], ack["partition"], ack["offset"]) for ack in acks] == stored, "--acks and the log differ")
  equal(len(stored), summary["last_line"], "records")


def text_stays_text(nodes):
  """no key, header or value controls a terminal, or becomes a formula in a spreadsheet"""
  begin = ends(nodes, "demo")
  nodes.quorate("append", "demo", "-k", "=1+1\x1b[2J", "-H", "\x1b]0;=\x07", input=b'@SUM(A1),"\x1b[31m"\n\0\xff\n')
  rows = list(csv.DictReader(io.StringIO(nodes.quorate("read", "demo", *begin, "-o", "csv").stdout.decode())))
  equal([(row["key"], row["data"], row["base64"]) for row in rows], [("'=1+1\x1b[2J", "'@SUM(A1),\"\x1b[31m\"", ""), ("'=1+1\x1b[2J", "", "AP8=")], "rows")
  equal(json.loads(rows[0]["headers"]), [{"name": "\x1b]0;", "value": "\x07"}], "headers")
  for options in (("--show", "key,headers"), ("-o", "csv"), ("-o", "json")):
    ours, theirs = pty.openpty()
    nodes.quorate("read", "demo", *begin, *options, stdout=theirs)
    os.close(theirs)
    shown = b""
    with open(ours, "rb", buffering=0) as terminal, contextlib.suppress(OSError):
      while part := terminal.read(4096):
        shown += part
    check(b"=1+1" in shown and not re.search(rb"[\0\x07\x1b\xff]", shown), f"{options}: {shown}")


def refusals(nodes):
  """a wrong option exits with 2; a wrong line exits with 1, and the lines before it are in the log"""
  refused(nodes, USAGE, "--raw needs one order", "append", "wide", "--raw")
  refused(nodes, USAGE, "NAME=VALUE", "append", "wide", "-H", "a:b")
  refused(nodes, USAGE, "both set the key", "append", "wide", "-k", "a", "-K", ":")
  refused(nodes, USAGE, "would end the record", "append", "wide", "-K", "\\n")
  refused(nodes, USAGE, "no unit", "append", "wide", "--timestamp", "1769857200")
  refused(nodes, USAGE, "its own offsets", "read", "wide", "--from", "5")
  refused(nodes, USAGE, "0:x", "read", "wide", "--from", "0:x")
  refused(nodes, USAGE, "both say where to start", "read", "wide", "--last", "1", "--since", "1m")
  refused(nodes, USAGE, "not a column", "read", "wide", "--show", "keys")
  said = nodes.quorate("read", "demo", "--from", "end", "--follow", "--timeout", "1.5", check=False).stderr
  check(b"no record came within 1.50s" in said or b"no answer within" in said, said)  # a busy node may miss the same timeout
  refused(nodes, FAILED, "partition 7", "read", "wide", "--from", "7:0")
  refused(nodes, FAILED, "partition 2: it holds", "read", "wide", "--from", "2:999999999")
  begin = ends(nodes, "wide")
  refused(nodes, FAILED, "line 3 has no key separator", "append", "wide", "-K", ":", data=b"a:1\n\nb\nc:x\n")
  refused(nodes, FAILED, "line 2 is not JSON", "append", "wide", "-i", "json", data=b'{"data": "2"}\n{"data":\n"x"}\n')
  for data, advice in ((b"[\n{}\n]\n", "jq -c '.[]'"), (b"// today\n", "remove comments"), (b'{"data": "x"}\r{"data": "y"}\r', "instead of CR")):
    refused(nodes, FAILED, advice, "append", "wide", "-i", "json", data=data)
  refused(nodes, FAILED, "line 2 is larger", "append", "wide", "-K", ":", data=b"a:3\n" + b"k" * 262144 + b":x\na:x\n")
  refused(nodes, FAILED, "line 2 is larger", "append", "wide", "-k", "a", data=b"4\n" + b"x" * 262144 + b"\nx\n")
  equal(sorted(nodes.quorate("read", "wide", *begin).stdout.split()), [b"1", b"2", b"3", b"4"], "records")


def one_partition_fails(nodes):
  """when one partition fails, append names exactly the lines that the others did not store"""
  with Daemons(nodes) as daemons:
    daemons.start()
    nodes.quorate("log", "create", "apart", "--partitions", "3", "--replicas", "1")
  homes = [nodes.leader("apart", partition=partition) for partition in range(3)]
  equal(sorted(homes), [1, 2, 3], "the partitions' nodes")
  with running(nodes, "append", "apart", "-o", "json", "--timeout", "3", stdin=subprocess.PIPE) as process:
    process.stdin.write(numbered(1, 7))
    process.stdin.flush()
    wait_for_data(lambda: len(objects(nodes, "apart")) == 6, 60, "the first lines")
    nodes.kill(homes[1])
    printed, said = process.communicate(numbered(7, 16), timeout=60)
    equal(process.returncode, FAILED, "exit status")
  summary = json.loads(printed)
  stored = [int(one["data"]) for partition in (0, 2) for one in objects(nodes, f"apart/{partition}")]
  doubtful, absent = ([line for first, last in summary[name] for line in range(first, last + 1)] for name in ("lines_in_doubt", "lines_not_stored"))
  equal(sorted(line for line in doubtful + absent if line > 6), sorted(set(range(7, 16)) - set(stored)), "the lines that it names")
  equal((summary["last_line"], summary["records"], summary["unacknowledged"]), (15, 15 - len(doubtful + absent), len(doubtful + absent)), "the summary")
  check(len(stored) == 10 and b"log 'apart', partition 1" in said, f"{stored}: {said}")
  equal(b"quorate read apart/1" in said, bool(doubtful), "whether it says where to check lines in doubt")
  refused(nodes, FAILED, "partition 1", "read", "apart", "--timeout", "1")
  refused(nodes, FAILED, "log 'apart', partition 1", "append", "apart", "--timeout", "2", data=b"")  # an empty input is a probe
  nodes.quorate("append", "apart/0", input=b"")
  with running(nodes, "append", "apart/1", "--timeout", "1", stdin=subprocess.PIPE) as process:
    equal(process.wait(60), FAILED, "exit status before the first line")


def lines_in_doubt(nodes):
  """append names the lines that it sent to a silent node, and the command that shows whether they are stored"""
  log_id, leader = nodes.group("apart")["group"], nodes.leader("apart", partition=2)
  with running(nodes, "append", "apart/2", "--acks", "--timeout", "3", stdin=subprocess.PIPE, bufsize=0) as process:
    process.stdin.write(b"stored\n")
    offset = int(process.stdout.readline().split()[0])
    # The lines must follow at once: after a pause, the client would ask for its session first, and never send them.
    nodes.signal(leader, signal.SIGKILL)
    said = process.communicate(numbered(2, 5), timeout=60)[1].decode()
    nodes.kill(leader)
    equal(process.returncode, FAILED, "exit status")
  equal(said[said.index("3 records were sent"):].splitlines()[:3], [
    "3 records were sent and not acknowledged; nothing after line 4 was sent, and the lines up to it are in the log, except:",
    "  lines that may or may not be in the log: 2-4",
    f"  to check them: quorate read apart/2 --from {offset + 1}@{log_id}"], "the report")


def some_partitions(nodes):
  """`read` takes several partitions as a list, as a range or by repeating -p"""
  for partition in "012":
    nodes.quorate("append", "some", "-p", partition, input=partition.encode() + b"\n")
  for options, wanted in (("-p 0 -p 1", b"01"), ("-p 2,0", b"02"), ("-p 1-2 --last 5", b"12"), ("-p 1 -p 1 --from 0", b"1")):
    done = nodes.quorate("read", "some", *options.split())
    equal((b"".join(sorted(done.stdout.split())), done.stderr), (wanted, b""), options)
  refused(nodes, FAILED, "has no partition 3", "read", "some", "-p", "3,0")
  refused(nodes, FAILED, "quorate read some -p 0,2 --from 0:1,2:1", "read", "some", "-p", "0,2", "--follow", "--timeout", "1")


def positions_name_their_log(nodes):
  """`read` prints positions with their log's id, and refuses them for another log"""
  for log, other in (("some", "wide"), ("some/1", "wide/1")):
    position = nodes.quorate("read", log, "--show", "position", "-n", "1").stdout.split()[0].decode()
    check(re.fullmatch(rf"(\d:)?1@{nodes.group('some')['group']}", position), position)
    equal(len(objects(nodes, log, "--from", position)), len(objects(nodes, log)) - 1, "records after the position")
    refused(nodes, FAILED, "belongs to the log with id", "read", other, "--from", position)
  equal(objects(nodes, "some", "--from", ",".join(one["position"] for one in objects(nodes, "some", "--show", "position"))), [], "the rest")
  for wrong in ("1@", "1@x", "0:1@5,1:1@6"):
    refused(nodes, USAGE, "the id of one log", "read", "some", "--from", wrong)


def encodings(nodes):
  """plain `append` refuses UTF-16, and names what else it keeps of a Windows file"""
  begin = ends(nodes, "demo")
  for encoding in ("utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"):
    for word in ("paid", "Оплачен", "大阪上町"):
      refused(nodes, FAILED, f"is {encoding[:6].upper()}", "append", "demo", data=f"\ufeff{word}\r\n".encode(encoding))
  equal(ends(nodes, "demo"), begin, "the end of the log")
  nodes.quorate("append", "demo", "--raw", input="paid\n".encode("utf-16"))
  equal(nodes.quorate("read", "demo", "--raw", *begin).stdout, "paid\n".encode("utf-16"), "the raw bytes")
  binary, begin = b"p\0a\0i\0d\0\n\xff\xfe\0\n", ends(nodes, "demo")
  nodes.quorate("append", "demo", input=binary)
  equal(nodes.quorate("read", "demo", *begin).stdout, binary, "lines that only resemble UTF-16")
  for data, note in (("paid\n".encode("utf-8-sig"), "byte order mark"), (b"paid\r\n", "CR LF")):
    refused(nodes, OK, note, "append", "demo", data=data)


def key_field(nodes):
  """--key-field keys lines of JSON by a member, and stores them unchanged"""
  lines = {'{"a": {"b": "gr\\u00f6\\u00dfer"} , "z": 1.10}': "größer", '{"a.b": -9007199254740993, "a": {"b": 1}}\r': "-9007199254740993", '{"a": 5}': None,
           '{"a": {"b": null}}': None, '{"a": {"b": 7}, "id": 18446744073709551615}': "7", '{"a.b": ""}': ""}
  begin = ends(nodes, "demo")
  nodes.quorate("append", "demo", "--key-field", "a.b", "--key-optional", input="\n\n".join(lines).encode("utf-8-sig"))
  equal({one["data"]: one.get("key") for one in objects(nodes, "demo", *begin)}, lines, "the records")
  for data, words in ((b'{"k": 1.5}', "neither a string"), (b'{"k": [1]}', "neither a string"), (b'{"k": 18446744073709551615}', "neither a string"),
                      (b'{"K": 1}', 'line 1 has no member "k"'), (rb'{"k": "\ud83d"}', "lone surrogate"),
                      (b"[1]", "is an array"), (b"text", "is not JSON"), ('{"k": 1}'.encode("utf-16"), "is UTF-16"),
                      *((b'{"k": 1, "v": %s}' % word, "no NaN or Infinity") for word in (b"NaN", b"Infinity", b"-Infinity"))):
    refused(nodes, FAILED, words, "append", "demo", "--key-field", "k", data=data)
  refused(nodes, FAILED, "lone surrogate", "append", "demo", "-i", "json", data=rb'{"data": "\udce9"}')
  refused(nodes, USAGE, "applies to --key-field", "append", "demo", "--key-optional")
  refused(nodes, USAGE, "--key-field sets the key", "append", "demo", "--key-field", "k", "--key", "x")


def key_and_until(nodes):
  """read --key prints one key's records, --until stops before an offset or a time, and --idle ends a quiet --follow"""
  for number in range(6):
    nodes.quorate("append", f"chosen/{number % 2}", "--key", "ab"[number % 3 == 0], input=b"%d\n" % number)
  third = objects(nodes, "chosen", "--last", "3")[0]["append_time"]
  for options, wanted in ((["--key", "b", "--last", "6"], b"0 3"), (["--key", "a", "--last", "6", "-n", "3"], b"1 2 4"), (["--key", ""], b""),
                          (["--key", "b", "--last", "1"], b"3"), (["--key", "a", "--last", "3"], b"2 4 5"), (["--key", "c", "--last", "1"], b""),
                          (["--until", third, "--last", "2"], b"1 2"), (["-p", "1", "--key", "b", "--last", "1", "-f", "--idle", "0.3"], b"3"),
                          (["--until", third], b"0 1 2"), (["--until", third, "--key", "a"], b"1 2"), (["-p", "1", "--until", "2"], b"1 3"),
                          (["-p", "1", "--until", "0"], b""), (["-p", "1", "--until", "99"], b"1 3 5"), (["-p", "1", "--until", "3", "-f"], b"1 3 5"),
                          (["-p", "2", "-f", "--idle", "0.3"], b"")):
    equal(nodes.quorate("read", "chosen", *options).stdout.split(), wanted.split(), options)
  for options, words in ((["--until", "2"], "a time for --until"), (["--until", "now", "-f"], "cannot end at a time"), (["--idle", "1"], "add --follow")):
    refused(nodes, USAGE, words, "read", "chosen", *options)


def outage(_):
  """with --retry forever, append and read --follow outlast an outage beyond their timeout, and every line arrives once"""
  with tap.running_cluster() as nodes, running(nodes, "read", "demo", "-f", "-n", "200001", "--retry", "forever", "--timeout", "1") as reader, \
       running(nodes, "append", "demo", "--retry", "forever", "--timeout", "1", stdin=subprocess.PIPE, bufsize=0) as writer:
    writer.stdin.write(b"0\n")
    equal(reader.stdout.readline(), b"0\n", "the first line")
    nodes.kill_all()
    pool = futures.ThreadPoolExecutor()
    writing, reading = pool.submit(writer.communicate, numbered(1, 200001), 120), pool.submit(reader.communicate, timeout=120)
    equal(futures.wait([writing, reading], 6, futures.FIRST_COMPLETED).done, set(), "commands that gave up")
    nodes.start()
    check(b"trying again" in writing.result()[1], "append did not say what it waited for")
    check(b"trying again" in reading.result()[1], "read did not say what it waited for")
    check(reading.result()[0] == numbered(1, 200001) and (writer.returncode, reader.returncode) == (OK, OK), "the reader printed other lines")


@contextlib.contextmanager
def cluster():
  with tap.small_cluster({"control": {"nodes": "1,2,3"}}, logs=LOGS) as nodes:
    nodes.start()
    nodes.wait_healthy()
    yield nodes


if __name__ == "__main__":
  tap.run([attributes, partition_by_key, json_round_trip, last_and_since, resume_reading, interrupted_append, text_stays_text, refusals,
           some_partitions, positions_name_their_log, encodings, key_field, key_and_until, outage, one_partition_fails, lines_in_doubt], cluster)
