"""What a system test needs to print TAP: run(tests, make) calls each test and reports it.

A test is a function; its docstring's first line is its name. It fails by an exception and skips
with Skip. `make` gives a context manager whose value the tests get: a cluster, as a rule, of which
the output is shown when one fails. A SIGTERM (meson's, at a timeout) unwinds everything, so that
what was started is ended.

If the first failure is a wait that timed out, and no process has crashed, the program stops there
and exits with EX_TEMPFAIL. scripts/test then runs it once more, alone. A crash of one of Quorate's
programs fails the run even if all tests pass. So does an uncaught exception in a thread or in a
children.Worker.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
import traceback

import children

SOURCE = os.environ.get("QUORATE_SOURCE") or os.path.abspath(f"{os.path.dirname(__file__)}/../..")
BUILD = os.environ.get("QUORATE_BUILD") or os.path.join(SOURCE, "build")
OUTPUT_LINES = 12
PRIVATE = "QUORATE_TEST_MOUNTS_PRIVATE"

sys.path.insert(0, os.path.join(SOURCE, "scripts"))

import cluster  # noqa: E402  pylint: disable=wrong-import-position
import toolchains  # noqa: E402  pylint: disable=wrong-import-position

# Small files and windows: segments fill and change often, and a start takes little.
SMALL = {"storage": {"segment": "2M", "stride": "1M", "window": "4M", "entry_max": "256K",
                     "record_max": "256K", "segments_ahead": "2"}}

# The default timers of a test: a leader that waits for a busy CPU is not taken for dead.
PATIENT = {"dataplane": {"election_timeout_ms": "1000", "heartbeat_ms": "100"}}
STEADY = {"dataplane": {"election_timeout_ms": "3000", "heartbeat_ms": "100"}}  # for a leader that could not be replaced
HASTY = {"dataplane": {"election_timeout_ms": "150", "heartbeat_ms": "30"}}  # for a short fault that must outlast the timeout


class Skip(Exception):
    """The test cannot be done here; the reason."""


class Failure(Exception):
    """What was expected did not hold."""


def check(condition, what):
    if not condition:
        raise Failure(what)


def equal(got, wanted, what):
    if got != wanted:
        raise Failure(f"{what}: {got!r}, expected {wanted!r}")


def need(*names):
    """Skip the test if one of these toolchains is missing or too old."""
    if problems := toolchains.problems(*names):
        raise Skip("; ".join(problems))


def check_children():
    """Fail now if a program has crashed, or a thread or a Worker has failed. run() prints the details."""
    check(not any(death.is_fault for death in children.deaths()), "a child process or a thread has failed")


def diag(text):
    for line in str(text).splitlines():
        print(f"# {line}", flush=True)


def small_cluster(settings=None, **options):
    """A cluster with small files and patient timers; `settings` on top of that."""
    has_timers = "election_timeout_ms" in (settings or {}).get("dataplane", {})
    merged = {"storage": dict(SMALL["storage"]), "dataplane": {} if has_timers else dict(PATIENT["dataplane"])}
    if idle := os.environ.get("QUORATE_TEST_IDLE", "thrifty"):  # nodes that poll take the CPU from other tests
        merged["dataplane"]["idle"] = idle
    for section, pairs in (settings or {}).items():
        merged.setdefault(section, {}).update(pairs)
    options.setdefault("engine", os.environ.get("QUORATE_TEST_ENGINE"))
    return cluster.Cluster(BUILD, settings=merged, **options)


@contextlib.contextmanager
def running_cluster(**options):
    """A small cluster that has a leader, and keeps it; for tests that leave it as it was."""
    with small_cluster(**options) as nodes:
        nodes.start()
        nodes.leader()
        yield nodes


def contents_below(directory):
    """Yield the name and the bytes of each regular file. A file that a running node renames or deletes meanwhile is left out."""
    for folder, _, names in os.walk(directory):
        for path in filter(os.path.isfile, (os.path.join(folder, name) for name in names)):
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                yield os.path.basename(path), file.read()


def keep_mounts_private():
    """As root, go on in a mount namespace of our own: whatever happens, no mount is left behind."""
    unshare = shutil.which("unshare")
    if os.geteuid() != 0 or not unshare or os.environ.get(PRIVATE):
        return
    if subprocess.run([unshare, "-m", "true"], check=False, stderr=subprocess.DEVNULL).returncode:
        return
    os.environ[PRIVATE] = "1"
    os.execv(unshare, [unshare, "-m", "--propagation", "private", sys.executable, *sys.argv])


@contextlib.contextmanager
def available_memory(directory, mebibytes):
    """Show this test's processes a machine with little free memory. Needs keep_mounts_private."""
    if not os.environ.get(PRIVATE):
        raise Skip("this needs a mount namespace of its own")
    path = os.path.join(directory, "meminfo")
    with open(path, "w", encoding="ascii") as file:
        file.write(f"MemAvailable: {mebibytes << 10} kB\n")
    subprocess.run(["mount", "--bind", path, "/proc/meminfo"], check=True, timeout=60)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", "/proc/meminfo"], check=True, timeout=60)


def _name(test):
    return (test.__doc__ or test.__name__).strip().splitlines()[0].rstrip(".")


def _show_outputs(context):
    if not isinstance(context, cluster.Cluster):
        return
    for node in context.nodes:
        with contextlib.suppress(OSError):
            lines = context.output(node).splitlines()
            if any("ready" in line for line in lines[-1:]):
                continue  # nothing but its banner
            diag(f"node {node} printed:")
            diag("\n".join(lines[-OUTPUT_LINES:]))


def _call(test, context):
    """Run one test, with the context if it takes one. Returns (its exception or None, remark)."""
    try:
        test(*[context] * test.__code__.co_argcount)
        return None, ""
    except Skip as skip:
        return None, f" # SKIP {skip}"
    except (Failure, cluster.Problem, subprocess.TimeoutExpired) as problem:
        frames = traceback.extract_tb(problem.__traceback__)[1:]
        lines = " > ".join(str(frame.lineno) for frame in frames if frame.filename == frames[0].filename)
        diag(f"{os.path.basename(frames[0].filename)}:{lines}: {problem}")
        return problem, ""
    except Exception as error:  # pylint: disable=broad-except
        diag(traceback.format_exc())
        return error, ""


def _is_timeout(error):
    """False for a timeout during the cleanup after another exception."""
    return isinstance(error, cluster.Timeout) and (error.__context__ is None or _is_timeout(error.__context__))


def _may_repeat(errors):
    return all(map(_is_timeout, errors)) and not children.deaths()


def _run_all(tests, context, errors):
    for number, test in enumerate(tests, 1):
        start = time.monotonic()
        error, remark = _call(test, context)
        diag(f"{time.monotonic() - start:.1f} s")
        if error:
            errors.append(error)
            if test.__code__.co_argcount:
                _show_outputs(context)
        print(f"{'not ok' if error else 'ok'} {number} - {_name(test)}{remark}", flush=True)
        # After a timeout, the next tests would fail on a cluster in an unknown state. The variable is for scripts/mutants.
        if errors and (_may_repeat(errors) or os.environ.get("QUORATE_TEST_FAIL_FAST")):
            break


def run(tests, make=None):
    """Print the plan, run the tests with what `make` makes, and exit."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    children.watch(BUILD)
    errors = []
    print(f"1..{len(tests)}", flush=True)
    try:
        with make() if make else contextlib.nullcontext() as context:
            _run_all(tests, context, errors)
    except Skip as skip:
        for number, test in enumerate(tests, 1):
            print(f"ok {number} - {_name(test)} # SKIP {skip}", flush=True)
    except cluster.Problem as problem:
        diag(f"cannot begin: {problem}")
        errors.append(problem)
    if not errors and not any(death.is_fault for death in children.deaths()):
        sys.exit(0)
    for death in children.deaths():
        diag(death.description)
    sys.exit(os.EX_TEMPFAIL if _may_repeat(errors) else 1)
