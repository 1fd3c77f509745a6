"""Checks the chart and the Compose files, and runs their pods from the images that image.py has built."""

import argparse
import contextlib
import os
import shutil
import sys

from chart_checks import check_chart
from disasters import run_recovery, run_shards
from harness.seaweedfs import SeaweedFS
from helm import Helm
from image import DEFAULT, Image
from network import Network
from pod import Host
from redis_image import run_redis_image
from scenarios import run_chart, run_compose, run_single_pod
from steps import BUILD, Failure

PARTS = ("lint", "redis", "compose", "single", "recovery", "chart", "shards")
FOLDER = BUILD / "pods"


def run_parts(parts: list[str]) -> None:
    network = Network(FOLDER)
    helm = Helm(FOLDER)
    if "lint" in parts:
        check_chart(helm)
    if parts == ["lint"]:
        return  # This part needs no image.
    host = Host(Image.load(DEFAULT), network, FOLDER)
    if "redis" in parts:
        run_redis_image(host)
    if "compose" in parts:
        run_compose(host)
    if "single" in parts:
        run_single_pod(host, helm)
    if "recovery" in parts:
        run_recovery(host, helm)
    if "chart" in parts or "shards" in parts:
        store = SeaweedFS(FOLDER / "store", "tidepool")
        with contextlib.ExitStack() as running:
            store.start()
            running.callback(store.stop)
            endpoint = f"http://{network.publish(store.port)}"
            if "chart" in parts:
                run_chart(host, helm, store, endpoint)
            if "shards" in parts:
                run_shards(host, helm, store, endpoint)
    stages = "all stages" if host.image.has_run_build_stage else "only the runtime stages, not the build stage"
    print(f"passed: {', '.join(parts)}; Buildah ran {stages} of the Containerfile")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS))
    parts = parser.parse_args().parts
    os.umask(0o022)
    shutil.rmtree(FOLDER, ignore_errors=True)
    FOLDER.mkdir(parents=True)
    try:
        run_parts(parts)
    except Failure as failure:
        print(f"FAILED: {failure}\nThe pods' logs and volumes are in {FOLDER}.")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
