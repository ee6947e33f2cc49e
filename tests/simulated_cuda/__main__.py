"""Run a command on the simulated devices."""

import os
import sys

import tests.simulated_cuda
from tests.simulated_cuda.launch import environment, missing_requirement

if __name__ == "__main__":
    if not (command := sys.argv[1:]):
        sys.exit(tests.simulated_cuda.__doc__)
    if missing := missing_requirement():
        sys.exit(missing)
    os.execvpe(command[0], command, environment())
