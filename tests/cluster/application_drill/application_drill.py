"""Takes three applications that were written for Redis through failures, on BeachDB's defaults. See README.md."""

import argparse
import os
import shutil
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from application_steps import ApplicationDrill
from harness.command_line import CommandLine, built_program, data_folder, prepare_run
from harness.processes import BenchError
from harness.report import Table, progress
from namespaces import enter_namespaces
from redis_machines import Machines
from running_application import Application, RunningApplication


def _path(variable: str, default: str) -> str:
    return os.path.abspath(os.environ.get(variable) or default)


BEACHD = os.path.abspath(built_program("beachd"))
REDIS = _path("REDIS", "build/conda/redis-server/bin/redis-server")
QUEUES_PYTHON = _path("QUEUES_PYTHON", "build/python-queues/bin/python")
AGENT_PYTHON = _path("AGENT_PYTHON", "build/agent/bin/python")
MODULES = _path("CHAT_MODULES", "build/chat/node_modules")
SOURCES = Path(__file__).resolve().parent / "applications"
APPLICATIONS = {
    "shop": Application(
        [QUEUES_PYTHON, "-B", str(SOURCES / "shop.py")],
        ["serve", "work"],
        "maxmemory 256mb\nmaxmemory-policy allkeys-lru\n",
    ),
    "chat": Application(
        ["node", str(SOURCES / "chat.cjs")],
        ["serve", "relay", "work"],
        "appendonly yes\nappendfsync everysec\nmaxmemory-policy noeviction\n",
    ),
    "agent": Application([AGENT_PYTHON, "-B", str(SOURCES / "agent.py")], ["serve"], "save 60 1\n", needs_modules=True),
}
MACHINES = {"server": 1, "cluster": 3}
ENVIRONMENT = """environment (the defaults are the programs that `make drill WHAT=applications` installs into build):
  BEACHDB_BIN_DIR  the folder of beachd (bin)
  REDIS            redis-server, with redis-check-rdb beside it
  QUEUES_PYTHON    a Python with the packages of tests/cluster/job_queues/requirements.txt
  AGENT_PYTHON     a Python with the packages of examples/agent/requirements.txt
  CHAT_MODULES     a node_modules folder with the packages of tests/cluster/application_drill/package.json
  DIR              the folder for the logs, which are kept if a pass fails (build)"""


def parse_arguments() -> argparse.Namespace:
    parser = CommandLine(
        "scripts/check/application-drill",
        "Fails if an application lacks the result of an acknowledged request. Prints a Markdown table.",
        ENVIRONMENT,
    )
    parser.add_argument("--applications", nargs="+", choices=APPLICATIONS, default=APPLICATIONS, help="(all)")
    parser.add_argument("--systems", nargs="+", choices=MACHINES, default=MACHINES, help="(all)")
    return parser.parse()


def run_pass(name: str, system: str, directory: Path, table: Table) -> None:
    application = APPLICATIONS[name]
    with ExitStack() as cleanup:
        machines = Machines(MACHINES[system], directory, application.directives, cleanup)
        running = RunningApplication(application, directory, {**machines.client_settings(), "NODE_PATH": MODULES})
        cleanup.callback(running.kill)
        drill = ApplicationDrill(BEACHD, REDIS, directory, machines, application, running)
        for step, take_step in drill.steps().items():
            progress(f"{name} on a {system}: {step}")
            started = time.monotonic()
            take_step()
            running.await_results()
            table.rows.append([name, system, step, str(len(running.acknowledged)), f"{time.monotonic() - started:.0f}"])


def main() -> int:
    arguments = parse_arguments()
    programs = [BEACHD, REDIS, *(APPLICATIONS[name].program[0] for name in arguments.applications)]
    prepare_run("application-drill", "drill WHAT=applications", programs, [data_folder(), MODULES])
    if arguments.beachd_options:
        progress("application-drill: this drill tests the default settings, so remove --beachd-options")
        return 2
    enter_namespaces()

    table = Table(["application", "system", "step", "correct results", "seconds"])
    failures = 0
    for name in arguments.applications:
        for system in arguments.systems:
            directory = Path(tempfile.mkdtemp(prefix=f"application-drill.{name}.", dir=data_folder())).resolve()
            try:
                run_pass(name, system, directory, table)
                shutil.rmtree(directory)
            except (BenchError, OSError) as error:
                progress(f"application-drill: the step failed: {error}\nThe logs are in {directory}.")
                failures += 1
    print(table.markdown())
    if failures == 0:
        print(f"\nPROOF application-drill steps={len(table.rows)}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
