#!/usr/bin/python3
"""The Python binding under Debian's own Python, for which python3-quorate is built. bindings.py runs the same tests under the current Python."""

import bindings
import tap

if __name__ == "__main__":
  tap.run(bindings.PYTHON_TESTS, bindings.make)
