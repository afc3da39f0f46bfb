"""Three machines that run either Apache Kafka or Quorate, with default settings, and the faults that both can suffer.

Each machine is a network namespace on its site's bridge. Clients run in the caller's namespace, so call lab.enter_network() first.
"""

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time

from kafka.protocol.metadata import MetadataRequest

import tap
import cluster
import jvm
import lab
from gateways import Connection

NODES, PORT = (1, 2, 3), 9092
BROKER = """
process.roles=broker,controller
node.id={node}
controller.quorum.voters={voters}
listeners=PLAINTEXT://{host}:9092,CONTROLLER://{host}:9093
controller.listener.names=CONTROLLER
log.dirs={directory}/data-{node}
"""


class Site(contextlib.ExitStack):
  """A subclass has NETWORK, PROGRAMS in the order of their start, configure() and command(). Methods act on all programs unless some are named."""

  def __init__(self, settings=None):
    super().__init__()
    self.settings, self.machines, self.processes, self.directory = settings or {}, {}, {}, None

  def __enter__(self):
    if not os.environ.get(lab.INSIDE) or not shutil.which("nft"):
      raise tap.Skip("needs root, network namespaces and nftables")
    with contextlib.ExitStack() as on_failure:
      on_failure.callback(self.close)
      self.directory = self.enter_context(tempfile.TemporaryDirectory(prefix="quorate-site-", dir=cluster.scratch()))
      self.wire()
      self.configure()
      self.heal()
      on_failure.pop_all()
    return self

  def wire(self):
    bridge = type(self).__name__.lower()
    lab.ip("link", "set", "lo", "up")
    lab.ip("link", "add", bridge, "up", "type", "bridge")
    self.callback(lab.ip, "link", "del", bridge)
    lab.ip("addr", "add", f"{self.host(254)}/24", "dev", bridge)
    for node in NODES:
      machine = self.machines[node] = self.enter_context(contextlib.closing(lab.Namespace()))
      machine.cable(f"{bridge}{node}", bridge, "eth0")
      machine.inside("addr", "add", f"{self.host(node)}/24", "dev", "eth0")
      self.callback(self.kill, node)

  def host(self, node):
    return f"{self.NETWORK}.{node}"

  def bootstrap(self):
    return ",".join(f"{self.host(node)}:{PORT}" for node in NODES)

  def connect(self, node):
    return Connection(PORT, self.host(node))

  def output(self, node, program):
    return jvm.read(f"{self.directory}/{program}-{node}.out")

  def start(self, node, *programs):
    """Start those that do not run, without waiting for them."""
    for program in programs or self.PROGRAMS:
      if (node, program) not in self.processes:
        command = [*self.machines[node].enter, *cluster.mortal(self.command(node, program))]
        with open(f"{self.directory}/{program}-{node}.out", "ab") as output:
          self.processes[node, program] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

  def kill(self, node, *programs):
    processes = [self.processes.pop((node, program)) for program in programs or self.PROGRAMS if (node, program) in self.processes]
    for process in processes:
      process.kill()
    for process in processes:
      process.wait(60)

  def stop(self, node, *programs):
    """SIGTERM to one program after another, the gateway first."""
    for program in programs or reversed(self.PROGRAMS):
      self.processes[node, program].send_signal(signal.SIGTERM)
      self.processes[node, program].wait(120)
      del self.processes[node, program]

  def drop(self, node, *rules):
    """Replace the machine's filter for incoming packets. Their sender gets no error."""
    lines = ["add table site", "add chain site input { type filter hook input priority 0; }", "flush table site",
             *(f"add rule site input iifname eth0 {rule} drop" for rule in rules), ""]
    subprocess.run([*self.machines[node].enter, "nft", "-f", "-"], input="\n".join(lines), text=True, check=True, timeout=60)

  def cut(self, node, inbound=True, outbound=True):
    """Cut a machine off from its peers. Clients still reach it."""
    peers = [peer for peer in NODES if peer != node]
    if inbound:
      self.drop(node, *(f"ip saddr {self.host(peer)}" for peer in peers))
    for peer in peers if outbound else ():
      self.drop(peer, f"ip saddr {self.host(node)}")

  def silence(self, node):
    """Cut a machine off from its peers and its clients."""
    lab.ip("link", "set", self.machines[node].outer[0], "nomaster")

  def heal(self):
    """End all faults, and wait until the site is healthy."""
    for node in NODES:
      lab.ip("link", "set", self.machines[node].outer[0], "master", type(self).__name__.lower())
      self.drop(node)
      self.start(node)
    cluster.wait_for(lambda: all(map(self.is_healthy, NODES)) or time.sleep(0.5), 300, f"{type(self).__name__} is healthy")

  def is_healthy(self, node):
    """Whether this broker names all brokers, and all replicas as in sync."""
    for key, process in self.processes.items():
      if process.poll() is not None:
        raise cluster.Problem(f"{key} has ended: {self.output(*key)[-2000:]}")
    with contextlib.suppress(ConnectionError, socket.timeout, tap.Failure), self.connect(node) as connection:
      answer = connection.ask(MetadataRequest[5](None, False))
      return len(answer.brokers) == len(NODES) and all(row[2] > 0 and len(row[3]) == len(row[4]) for topic in answer.topics for row in topic[3])
    return False


class Kafka(Site):
  """`settings` are further properties of the brokers."""

  NETWORK, PROGRAMS = "10.97.1", ("broker",)

  def java(self, *arguments):
    """On a few cores, the JVM's optimizing compiler would starve the brokers for minutes."""
    return ["java", *jvm.QUICK_START, "-Xmx1g", "-cp", jvm.class_path(), f"-Djava.io.tmpdir={self.directory}",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", *arguments]

  def configure(self):
    voters = ",".join(f"{node}@{self.host(node)}:9093" for node in NODES)
    for node in NODES:
      with open(path := f"{self.directory}/{node}.properties", "w", encoding="utf-8") as text:
        text.write(BROKER.format(node=node, voters=voters, host=self.host(node), directory=self.directory))
        text.writelines(f"{name}={value}\n" for name, value in self.settings.items())
      command = self.java("kafka.tools.StorageTool", "format", "-t", "A" * 21 + "w", "-c", path)
      subprocess.run(cluster.mortal(command), check=True, stdout=subprocess.DEVNULL, timeout=300)

  def command(self, node, _):
    return self.java("kafka.Kafka", f"{self.directory}/{node}.properties")


class Quorate(Site):
  """`settings` are further sections of the configuration, as for cluster.Cluster."""

  NETWORK, PROGRAMS = "10.97.2", ("node", "daemon", "gateway")
  PATHS = {"node": "dataplane/quorated", "daemon": "control/quorate-controld", "gateway": "control/quorate-kafka"}

  def configure(self):
    settings = {"control": {"nodes": "1,2,3"}, "dataplane": {"link": "host"}, **{f"node {node}": {"kafka": f"{self.host(node)}:{PORT}"} for node in NODES}}
    for section, pairs in self.settings.items():
      settings.setdefault(section, {}).update(pairs)
    addresses = {node: self.host(node) for node in NODES}
    self.nodes = self.enter_context(cluster.Cluster(tap.BUILD, self.directory, logs=(), keep=True, settings=settings, addresses=addresses))

  def command(self, node, program):
    return [os.path.join(tap.BUILD, self.PATHS[program]), "--config", self.nodes.config, "--node", str(node)]

  def is_healthy(self, node):
    return super().is_healthy(node) and self.nodes.quorate("status", check=False).returncode == 0
