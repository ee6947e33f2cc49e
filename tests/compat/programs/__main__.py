"""Print, as JSON, the results of every case that the lrtl which Python imports can run.

Call it as `python tests/compat/programs`, in a folder that `fixtures.lay_out_programs` has filled.
"""

import json
import sys
from contextlib import redirect_stdout
from importlib import import_module

import numpy as np

results = {}
for program in ("public_losses", "own_code", "python_api"):
    for name, case in import_module(program).CASES.items():
        try:
            with redirect_stdout(sys.stderr):
                results[name] = {key: np.asarray(value).tolist() for key, value in case().items()}
        except (Exception, SystemExit) as error:
            print(f"Not recorded: {name}: {error!r}", file=sys.stderr)
print(json.dumps(results, sort_keys=True))
