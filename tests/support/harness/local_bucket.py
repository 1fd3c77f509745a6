"""Provides a bucket for end-to-end tests: SeaweedFS behind a proxy that injects faults."""

import contextlib
import dataclasses
import os
from collections.abc import Iterator
from pathlib import Path

from harness.faulty_proxy import FaultyProxy
from harness.processes import HOST, free_port
from harness.seaweedfs import REGION, SeaweedFS


@dataclasses.dataclass(frozen=True)
class LocalBucket:
    store: SeaweedFS
    proxy: FaultyProxy

    def url(self, prefix: str) -> str:
        return f"s3://{self.store.bucket}/{prefix}"

    def variables(self, *, direct: bool = False) -> dict[str, str]:
        """Returns the variables that lead a program to the proxy, or with `direct` to the store itself."""
        return {
            "AWS_ENDPOINT_URL": f"http://{HOST}:{self.store.port if direct else self.proxy.port}",
            "AWS_REGION": REGION,
            "AWS_ACCESS_KEY_ID": self.store.access_key,
            "AWS_SECRET_ACCESS_KEY": self.store.secret_key,
            "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        }

    def environment(self, *, direct: bool = False) -> dict[str, str]:
        """Returns the environment of this process, with `variables` in place of the user's own AWS settings."""
        others = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        return others | self.variables(direct=direct)


@contextlib.contextmanager
def local_bucket(directory: Path, seed: int = 1) -> Iterator[LocalBucket]:
    """Runs a store with its data in `directory` for the duration of a with statement."""
    with contextlib.ExitStack() as running:
        store = SeaweedFS(directory, "tidepool")
        store.start()
        running.callback(store.stop)
        proxy = FaultyProxy(free_port(), store.port, seed)
        proxy.start()
        running.callback(proxy.stop)
        yield LocalBucket(store, proxy)


def use_bucket(bucket: LocalBucket, *, direct: bool) -> None:
    """Makes the programs that start from now on use the bucket's proxy, or with `direct` the store itself."""
    environment = bucket.environment(direct=direct)
    os.environ.clear()
    os.environ.update(environment, no_proxy="*")
