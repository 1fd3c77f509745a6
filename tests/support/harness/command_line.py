"""Holds what the benchmarks and checks that start servers do before their first step."""

import argparse
import os
import shlex
import shutil
import signal
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

from harness.report import progress


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


class CommandLine(argparse.ArgumentParser):
    """A parser with --beachd-options. If `sections` describes some sections, the arguments choose among them."""

    def __init__(
        self, script: str, description: str, environment: str, sections: Mapping[str, str] | None = None
    ) -> None:
        self._sections = sections or {}
        width = max(map(len, self._sections), default=0) + 1
        listed = "".join(f"  {name:<{width}} {text}\n" for name, text in self._sections.items())
        super().__init__(
            prog=script,
            description=description,
            epilog=f"sections:\n{listed}\n{environment}" if sections else environment,
            formatter_class=argparse.RawDescriptionHelpFormatter,
        )
        if sections:
            self.add_argument("sections", nargs="*", metavar="SECTION", help="the sections to run (all)")
        self.add_argument(
            "--beachd-options", type=shlex.split, default="", metavar="TEXT", help="further options for every beachd"
        )

    def add_numbers(self, *options: tuple[str, int | str | None, str]) -> None:
        """Adds options for positive numbers, each with its name, default and help. None means no limit."""
        for name, default, text in options:
            self.add_argument(
                f"--{name}", type=positive, default=default, metavar="N", help=f"{text} ({default or 'no limit'})"
            )

    def check_names(self, kind: str, chosen: list[str], known: list[str]) -> None:
        for name in chosen:
            if name not in known:
                self.error(f"there is no {kind} {name}: choose from {', '.join(known)}")

    def parse(self) -> argparse.Namespace:
        """Returns the arguments of this process. Without a section, all sections are chosen."""
        arguments = self.parse_args()
        if self._sections:
            self.check_names("section", arguments.sections, list(self._sections))
            arguments.sections = arguments.sections or list(self._sections)
        return arguments


def built_program(name: str) -> str:
    return f"{os.environ.get('BEACHDB_BIN_DIR') or 'bin'}/{name}"


def data_folder() -> str:
    return os.environ.get("DIR") or "build"


def prepare_run(name: str, target: str, programs: Iterable[str], folders: Iterable[str]) -> None:
    """Exits with code 2 if a program or folder is missing, and names the make target that installs them."""
    missing = [program for program in programs if shutil.which(program) is None]
    missing += [folder for folder in folders if not Path(folder).is_dir()]
    if missing:
        progress(f"{name}: cannot find {', '.join(missing)}: run make {target}, or see --help for other paths")
        sys.exit(2)
    # Exiting by an exception stops the processes that the run has started, and removes its temporary folders.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _: sys.exit(128 + received))
