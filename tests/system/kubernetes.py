#!/usr/bin/python3
"""Checks the Kubernetes manifest, and plays it with the engine of compose.py. No Kubernetes runs.
A container that ends unasked fails the test, so nothing here relies on a restart."""

import concurrent.futures
import http.client
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import yaml

import compose
import dev
import tap
from cluster import new_key, wait_for, wait_for_data
from compose import NODES, PATIENCE_S
from ledger import cache_folder
from tap import check, equal

MANIFEST = Path(tap.SOURCE, "scripts/container/kubernetes.yaml")
OBJECTS = {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(MANIFEST.read_text())}
SET = OBJECTS["StatefulSet", "quorate"]["spec"]
POD = SET["template"]["spec"]
CONTAINERS = POD["initContainers"] + POD["containers"]
NAMESPACE = "test"
PINNED = "kubernetes-validate==1.37.0"
VALIDATOR = cache_folder(PINNED)


def install():
  if not VALIDATOR.joinpath("kubernetes_validate").exists() and "QUORATE_TEST_ISOLATED" not in os.environ:
    tap.diag(subprocess.run([sys.executable, "-m", "pip", "install", "--only-binary=:all:", "--no-compile", "--retries=1", "--timeout=30", "--target",
                             VALIDATOR, PINNED], capture_output=True, text=True, check=False, timeout=300).stderr)


def project(folder, files, mode):
  """Writes or replaces a ConfigMap's or a Secret's files as the kubelet does."""
  version = Path(tempfile.mkdtemp(prefix="..", dir=folder))
  version.chmod(0o2755)
  for name, text in files.items():
    (version / name).write_text(text)
    (version / name).chmod(mode | 0o440)
    if not (folder / name).is_symlink():
      (folder / name).symlink_to(f"..data/{name}")
  (folder / "..new").symlink_to(version.name)
  (folder / "..new").rename(folder / "..data")


def expand(text, variables):
  return re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], text)


class Pod:
  def __init__(self, engine, node, place):
    self.address, self.containers = engine.addresses(place)[0], []
    rights, sources = POD["securityContext"], {}
    equal(rights["fsGroup"], rights["runAsGroup"], "the only group that the engine gives to a process")
    own = Path(tempfile.mkdtemp(dir=engine.top))
    for volume in POD["volumes"] + [claim["metadata"] for claim in SET["volumeClaimTemplates"]]:
      folder = engine.top / f"{volume['name']}-{node}" if len(volume) == 1 else own / volume["name"]
      folder.mkdir(exist_ok=True)
      os.chown(folder, 0, rights["fsGroup"])
      folder.chmod(0o2777 if "emptyDir" in volume else 0o2775)
      if "configMap" in volume:
        self.config = folder
        project(folder, OBJECTS["ConfigMap", volume["configMap"]["name"]]["data"], 0o644)
      if "secret" in volume:
        self.secret = folder, volume["secret"].get("defaultMode", 0o644)
        project(folder, engine.secret, self.secret[1])
      sources[volume["name"]] = "--ro-bind" if {"configMap", "secret"} & set(volume) else "--bind", str(folder)
    fields = {"metadata.namespace": NAMESPACE, "metadata.labels['apps.kubernetes.io/pod-index']": str(node), "status.podIP": self.address}
    for spec in CONTAINERS:
      variables = {}
      for one in spec["env"]:
        variables[one["name"]] = expand(one["value"], variables) if "value" in one else fields[one["valueFrom"]["fieldRef"]["fieldPath"]]
      mounts = [word for mount in spec["volumeMounts"] for word in (*sources[mount["name"]], mount["mountPath"])]
      container = compose.Container(engine, f"{node}-{spec['name']}", place, (rights["runAsUser"], rights["runAsGroup"]), mounts,
                                    [expand(word, variables) for word in spec["command"]], [f"{name}={value}" for name, value in variables.items()])
      self.containers.append(container)
    self.main = self.containers[-1]

  def passes(self, kind):
    for container in self.containers:
      container.check_running()
    try:
      for container, probe in ((container, spec[kind]) for container, spec in zip(self.containers, CONTAINERS) if kind in spec):
        if "exec" in probe:
          if container.execute(*probe["exec"]["command"]).returncode != 0:
            return False
          continue
        if "tcpSocket" in probe:
          socket.create_connection((self.address, probe["tcpSocket"]["port"]), 10).close()
          continue
        connection = http.client.HTTPConnection(self.address, probe["httpGet"]["port"], 10)
        connection.request("GET", probe["httpGet"]["path"], headers={"Connection": "close"})
        if connection.getresponse().status != 200:
          return False
    except OSError:
      return False
    return True

  def is_healthy(self):
    return self.passes("readinessProbe")

  def run_hook(self):
    self.main.execute(*CONTAINERS[-1]["lifecycle"]["preStop"]["exec"]["command"])

  def end(self, number):
    """Sidecars stop after the main container, in reverse order."""
    return [container.end(number) for container in reversed(self.containers)]


class Kubernetes(compose.Engine):
  kind, host = Pod, f"quorate-{{}}.{SET['serviceName']}.{NAMESPACE}.svc.cluster.local"
  secret = {"cluster.key": f"{new_key()}\n"}
  last = {}  # each pod's last place

  def servers_said(self, node):
    return "".join(path.read_text() for path in sorted(self.top.glob(f"output{node}-*"), reverse=True))

  def delete(self, node):
    self.containers[node].run_hook()
    equal(self.containers.pop(node).end(signal.SIGTERM), [0] * len(CONTAINERS), f"the statuses of pod {node}")
    self.name({node: None})

  def recreate(self, node):
    """The pod gets a new address, which another pod may have had before."""
    self.last[node] = min({2, 4, 5, 6, 7} - set(self.last.values()))
    self.start({node: self.last[node]})


def schema(_):
  """The manifest fits the schemas of the oldest and the newest Kubernetes, and a misspelt field does not"""
  if not VALIDATOR.joinpath("kubernetes_validate").exists():
    raise tap.Skip(f"cannot download {PINNED}")
  script = "import sys, yaml, kubernetes_validate as k\nfor one in yaml.safe_load_all(sys.stdin): k.validate(one, sys.argv[1], strict=True)"
  text = MANIFEST.read_text()
  for version, manifest, status in (("1.31", text, 0), ("1.37", text, 0), ("1.37", text.replace("preStop:", "prestop:"), 1)):
    done = subprocess.run([sys.executable, "-S", "-c", script, version], input=manifest, env={"PYTHONPATH": str(VALIDATOR)}, capture_output=True, text=True,
                          check=False, timeout=PATIENCE_S)
    equal(done.returncode, status, f"the status for {version}, which said {done.stderr[-1000:]}")


def rules(_):
  """The pods meet the standard "restricted", and the manifest has the settings that the play assumes"""
  rights, labels = POD["securityContext"], SET["template"]["metadata"]["labels"]
  equal((rights["runAsNonRoot"], rights["seccompProfile"]), (True, {"type": "RuntimeDefault"}), "the pod's rights")
  check(not re.search(r"host(Network|PID|IPC|Path|Port)|sysctls|seLinux|[aA]pp[aA]rmor", yaml.dump(SET["template"])), "the pod reaches into its host")
  check(all({"configMap", "secret", "emptyDir"} & set(volume) for volume in POD["volumes"]), "a volume of another type")
  for spec in CONTAINERS:
    equal(spec["securityContext"], {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}}, spec["name"])
    equal(spec.get("restartPolicy"), "Always" if spec in POD["initContainers"] else None, f"the restart policy of {spec['name']}")
  peers, budget = OBJECTS["Service", SET["serviceName"]]["spec"], OBJECTS["PodDisruptionBudget", "quorate"]["spec"]
  equal((peers["clusterIP"], peers["publishNotReadyAddresses"], SET["podManagementPolicy"]), ("None", True, "Parallel"), "how pods find each other")
  equal(tuple(SET["ordinals"]["start"] + index for index in range(SET["replicas"])), NODES, "the pods' indexes")
  equal((budget["maxUnavailable"], POD["enableServiceLinks"]), (1, False), "the budget and the services' variables")
  for (kind, name), one in OBJECTS.items():
    if kind != "ConfigMap":
      equal(one["spec"]["selector"].get("matchLabels", one["spec"]["selector"]), labels, f"the selector of {kind} {name}")


def first_start(engine):
  """A pod that is alone stays alive but not ready, and the cluster forms when the others come"""
  engine.recreate(1)
  wait_for(lambda: engine.containers[1].passes("livenessProbe") and "system calls filtered" in engine.containers[1].main.output.read_text(), PATIENCE_S,
           "pod 1 is alive")
  check(not engine.containers[1].is_healthy(), "it is ready without a quorum")
  engine.recreate(2)
  engine.recreate(3)
  engine.wait_healthy()


def clients(engine):
  """The library and Kafka's clients work from another pod, but only with credentials"""
  main = engine.containers[1].main
  ports = {port["name"]: port["port"] for port in OBJECTS["Service", "quorate-client"]["spec"]["ports"]}
  (engine.top / "secrets").mkdir()
  (engine.top / "secrets/password").write_text("long-enough-password")
  main.shell("quorate log create events; quorate log create steady --partitions 3; echo long-enough-password | quorate user create dev --role admin")
  engine.save_authority(main)
  engine.save_credentials(main)
  engine.quorate = "quorate --cluster quorate --endpoints " + ",".join(f"{engine.host.format(node)}:7100" for node in NODES)
  engine.start_clients(engine.quorate, f"{engine.host.format(2)}:{ports['kafka']}")
  engine.pass_record("first")
  engine.user.shell(f"{engine.quorate} read events", outer=dev.NEIGHBOUR, status=1)
  equal(engine.user.shell(f"curl -s -o /dev/null -w '%{{http_code}}' {main.address}:{ports['http']}/v1/logs"), "401", "the status without a token")
  curl = "curl -s -o /dev/null -w '%{http_code} ' --cacert ca.pem -H " + f"'Authorization: Bearer {main.shell('quorate token create user:dev').strip()}'"
  service = f"quorate-client.{NAMESPACE}.svc:{ports['http']}"
  statuses = [engine.user.shell(f"{curl} --resolve {service}:{main.address} {scheme}://{service}/v1/logs") for scheme in ("http", "https")]
  equal(statuses, ["403 ", "200 "], "the statuses of a token at the Service, without and with TLS")


def rolling_update(engine):
  """A rolling update gives every pod a new address, and a steady writer's records arrive once"""
  script = ("for n in $(seq 20000); do test ! -e stop || break; echo $n; sleep 0.02; done | tee written | "
            f"QUORATE_CREDENTIALS=app.credentials {engine.quorate} append steady --timeout {PATIENCE_S}s")
  with engine.user.start("sh", "-c", script, outer=dev.NEIGHBOUR) as writer:
    try:
      for node in reversed(NODES):
        engine.delete(node)
        engine.pass_record(f"without-{node}")
        engine.recreate(node)
        wait_for(engine.containers[node].is_healthy, PATIENCE_S, f"pod {node} is ready")
    finally:
      (engine.user.home / "stop").touch()
    said = writer.communicate(timeout=2 * PATIENCE_S)[1]
    equal(writer.returncode, 0, f"the status of the writer, which said {said!r}")
  equal(sorted(engine.containers[1].main.shell("quorate read steady").split(), key=int), (engine.user.home / "written").read_text().split(), "the records")


def update_during_a_drain(engine):
  """A pod that is deleted while another one is down serves until that one is back"""
  engine.delete(1)
  with concurrent.futures.ThreadPoolExecutor() as pool:
    deletion = pool.submit(engine.delete, 3)
    time.sleep(5)
    check(not deletion.done(), "the pod has stopped")
    engine.pass_record("held")
    engine.recreate(1)
    deletion.result()
  engine.pass_record("released")
  engine.recreate(3)
  engine.wait_healthy()


def without_a_quorum(engine):
  """The last pod is not ready but stays alive, and serves again when the others return with new addresses"""
  engine.kill(2, 3)
  wait_for(lambda: not engine.containers[1].is_healthy(), PATIENCE_S, "pod 1 is not ready")
  for _ in range(10):
    check(engine.containers[1].passes("livenessProbe"), "pod 1 would be restarted")
    time.sleep(1)
  engine.recreate(2)
  engine.recreate(3)
  engine.wait_healthy()
  engine.pass_record("back")


def a_hung_node(engine):
  """A node that hangs fails its liveness probe, and a new start is not judged by the old file"""
  pod = engine.containers[1]
  wait_for(lambda: pod.main.execute("test", "-e", "/tmp/alive").returncode == 0, PATIENCE_S, "a sign of life")
  pid = compose.children(pod.main.process.pid)[0]
  os.kill(pid, signal.SIGSTOP)
  try:
    check(pod.passes("livenessProbe"), "a short pause would restart the node")
    wait_for(lambda: pod.main.shell("touch -d -40sec /tmp/alive") == "" and not pod.passes("livenessProbe"), PATIENCE_S, "the probe fails")
    pod.main.shell("cp -p /tmp/alive /tmp/old")
  finally:
    os.kill(pid, signal.SIGCONT)
  wait_for(lambda: pod.passes("livenessProbe"), PATIENCE_S, "the probe passes again")
  refused = pod.main.execute("quorated", "--node=1", "--alive-file=/tmp/old")
  equal((refused.returncode, pod.main.execute("test", "-e", "/tmp/old").returncode), (1, 1), f"a start removes the old file: {refused.stderr}")
  refused = pod.main.execute("quorated", "--node=1", "--alive-file=/no/alive")
  equal(refused.returncode, 2, f"a file that no probe could ever see: {refused.stderr}")
  engine.wait_healthy()


def an_edited_config_map(engine):
  """A pod stops although its ConfigMap has a key that this release does not know"""
  text = OBJECTS["ConfigMap", "quorate"]["data"]["quorate.ini"]
  project(engine.containers[3].config, {"quorate.ini": text.replace("[dataplane]", "[dataplane]\nlater = 1")}, 0o644)
  engine.delete(3)
  engine.recreate(3)
  engine.wait_healthy()


def ipv6(engine):
  """Pods meet, pass their probes and serve clients where IPv6 is the primary family, or the only one"""
  compose.shell("""ip address add fd00::1/64 dev engine nodad
                   for n in 2 3 4 5 6 7; do ip -n box$n address add fd00::$n/64 dev eth0 nodad; done""")
  for engine.patterns in (("fd00::{}", "172.17.0.{}"), ("fd00::{}",)):
    engine.kill(*NODES)
    for node in NODES:
      engine.recreate(node)
    engine.wait_healthy()
    check(engine.containers[1].main.shell("quorate node list").count("[fd00::") >= len(NODES), "the nodes use IPv4")
    engine.pass_record(f"with-{len(engine.patterns)}-families")


def a_changed_secret(engine):
  """Running nodes read a key that is added to the Secret"""
  secret = {"cluster.key": f"{engine.secret['cluster.key']}{new_key()}\n"}
  for pod in engine.containers.values():
    project(pod.secret[0], secret, pod.secret[1])
  for pod in engine.containers.values():
    wait_for_data(lambda: "is in use, of 2" in pod.main.output.read_text(), PATIENCE_S, "the node has both keys")


if __name__ == "__main__":
  install()
  dev.isolate()
  tap.run([schema, rules, first_start, clients, rolling_update, update_during_a_drain, without_a_quorum, a_hung_node, an_edited_config_map, ipv6,
           a_changed_secret],
          lambda: compose.make(Kubernetes))
