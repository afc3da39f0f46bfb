"""The benchmarks behind scripts/bench.

Each file SUBJECT_bench.py is a subject. Its docstring is its help, `options(parser)` declares its own options, and `run(arguments)` measures
and prints. It passes every measured round to rounds.py, and raises cluster.Problem when it fails.
"""
import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "tests", "system"))  # some subjects use the helpers of the system tests
