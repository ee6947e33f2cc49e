"""The entry point of `lrtl`. It imports little, because a workflow's server may run the job."""

import os
import signal
import sys
from importlib import import_module

COMMAND_LINE = "lrtl.commands.command_line"


def main() -> int:
    """Run one subcommand. An error that it names gives status 1, and a wrong flag status 2."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # ends as by Ctrl-C
    address = os.environ.get("LRTL_JOB_SERVER")
    # Another program that calls this function may have changed lrtl in its own process.
    if address and os.path.basename(sys.argv[0]) == "lrtl":
        from lrtl.machine.forks import call

        if (status := call(address, sys.argv)) is not None:
            return status
    return import_module(COMMAND_LINE).run()


if __name__ == "__main__":
    sys.exit(main())
