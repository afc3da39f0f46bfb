#!/usr/bin/env python3
"""Spin searches all states of each model, and must find each of its planted faults.

`check.py MODEL NUMBER NUMBER [FAULT]` runs one search instead, and shows what spin prints.
"""

import functools
import os
import re
import resource
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
MEMORY_MIB = 1000
# The limit counts CPU time, because CI runs the searches at a low priority, beside other tests.
CPU_SECONDS = 300
# For each model: the names of its two numbers, and the values with which the properties must hold.
MODELS = {
    "transactions": (("partitions", "transactions"), [(3, 1), (2, 2)]),
    "election": (("scenario", "terms"), [(scenario, 3) for scenario in range(1, 7)]),
}
sys.path.insert(0, os.path.join(HERE, "..", "system"))

import tap  # noqa: E402


def path_of(model):
    return os.path.join(HERE, f"{model}.pml")


def search(model, numbers, fault="0", shows_steps=False):
    """The output of the search, and on request the steps that lead to a violation."""
    switches = [f"-D{name.upper()}={number}" for name, number in zip(MODELS[model][0], numbers)]
    switches.append(f"-DFAULT={fault}")
    # A search for a fault ends early, so compiling it takes longer than running it.
    speed = "-O1" if fault == "0" else "-DNOBOUNDCHECK"
    with tempfile.TemporaryDirectory() as folder:
        run = functools.partial(subprocess.check_output, cwd=folder, text=True)
        os.symlink(path_of(model), os.path.join(folder, "model.pml"))
        run(["spin", *switches, "-a", "model.pml"])
        run(["gcc", speed, "-w", "-DSAFETY", "-DNOREDUCE", f"-DMEMLIM={MEMORY_MIB - 100}", "pan.c"])
        output = run(["./a.out", "-n", "-w20"])
        if shows_steps and "errors: 0" not in output:
            output += run(["spin", *switches, "-t", "-p", "model.pml"])
        return output


def holds(model, numbers):
    def test():
        output = search(model, numbers)
        tap.check("errors: 0" in output, output)
        tap.check(not re.search("not completed|too small|MEMLIM", output), output)
        tap.diag(re.search(r"\d+ states", output)[0])
    sizes = ", ".join(f"{name} {number}" for name, number in zip(MODELS[model][0], numbers))
    test.__doc__ = f"the properties of {model}.pml hold: {sizes}"
    return test


def is_found(model, fault, first, second, text):
    def test():
        output = search(model, (first, second), fault)
        tap.check("pan:1: assertion violated" in output, output)
    test.__doc__ = f"spin finds {fault}: {text}"
    return test


def tests_of(model):
    with open(path_of(model), encoding="utf-8") as file:
        faults = re.findall(r"^#define (\w+) \d+\s+/\* (\d) (\d): (.*) \*/$", file.read(), re.M)
    tap.check(faults, f"{model}.pml lists no planted faults")
    return ([holds(model, numbers) for numbers in MODELS[model][1]] +
            [is_found(model, *fault) for fault in faults])


def main():
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_MIB << 20, MEMORY_MIB << 20))
    resource.setrlimit(resource.RLIMIT_CPU, (CPU_SECONDS, CPU_SECONDS))
    if len(sys.argv) > 1:
        print(search(sys.argv[1], sys.argv[2:4], *sys.argv[4:5], shows_steps=True))
        return
    tap.run([test for model in MODELS for test in tests_of(model)])


if __name__ == "__main__":
    main()
