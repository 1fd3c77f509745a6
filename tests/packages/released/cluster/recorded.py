"""Records the command lines and the JSON output of the programs, and compares them with the released lists."""
import subprocess
import sys

import nodes  # also makes the modules of server/ importable

# isort: split
from beachd import PATIENCE
from contents import same
from nodes import HERE


def run(programs, code, program, *words, keep=None):
    """Runs a program, and notes its command line for flags.py. With `keep`, its output goes to json/KEEP."""
    with open("typed", "a", encoding="utf-8") as typed:
        print(program, *words, file=typed)
    ran = subprocess.run([f"{programs}/{program}", *words], capture_output=True, text=True, timeout=2 * PATIENCE,
                         check=False)
    same(f"the exit code of {program} {' '.join(words)} ({(ran.stderr or ran.stdout)[-200:]})", ran.returncode, code)
    if keep:
        with open("json/" + keep, "a", encoding="utf-8") as file:
            file.write(ran.stdout)
    return ran.stdout


def compare(programs, part, flags, fields):
    """Checks that every listed flag was used, and that every listed field was printed."""
    for words in (["flags.py", programs, flags, "typed"], ["fields.py", fields, "json"]):
        ran = subprocess.run([sys.executable, HERE.parent / "cli" / words[0], *words[1:]], capture_output=True,
                             text=True, check=False)
        print(ran.stdout.replace(" cli: ", f" {part}: ") + ran.stderr, end="")
        nodes.failures += [words[0]] * (ran.returncode != 0)
