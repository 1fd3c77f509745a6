"""Runs the part of the drill that `make test-all` includes: short_drill.py SEED. See README.md."""

import shutil
import sys
import tempfile
from pathlib import Path

from checked_clients import CheckedClients
from harness.command_line import built_program
from harness.processes import BenchError
from harness.sharded_cluster import ShardedBeachDb
from loaded_cluster import LoadedCluster
from stored_keys import check_keys, write_keys

KEYS = 5000
# The low rate makes each move last long enough to be interrupted.
OPTIONS = ["--write-buffer", "1mb", "--snapshot-rate", "1mb"]
KEPT = Path("build/sharded-processes-failure")


def run(directory: Path, seed: int) -> None:
    with (
        ShardedBeachDb(built_program("beachd"), directory, OPTIONS) as cluster,
        CheckedClients(directory, seed) as clients,
    ):
        loaded = LoadedCluster(cluster, clients)
        write_keys(cluster.leader().port, KEYS)
        loaded.load_all_nodes()
        cluster.shard()
        print(f"ok: three nodes have split into {len(cluster.shards())} shards under load", flush=True)
        new = cluster.add_node()
        shard, node = loaded.kill_during_move(lambda shard: shard.leader)
        cluster.await_balanced()
        if not any(new in shard.voters for shard in cluster.shards()):
            raise BenchError(f"the fourth node has no replica:\n{cluster.describe()}")
        print(f"ok: the fourth node has its share, although {node.directory.name} died as it moved shard {shard.number}")
        clients.await_progress()
        totals = clients.check()
        check_keys(new.port, KEYS)
        cluster.stop()
    print("ok: the history is linearizable, every lease was exclusive, and each key exists once")
    # On a busy machine, a shard may lack a leader for so long that its clients get errors.
    print(f"PROOF sharded-processes acknowledged={totals.acknowledged} errors={totals.error_count}")


def main(seed: int) -> int:
    print(f"seed {seed}", flush=True)
    with tempfile.TemporaryDirectory() as directory:
        try:
            run(Path(directory), seed)
        except (BenchError, OSError) as error:
            shutil.rmtree(KEPT, ignore_errors=True)
            shutil.copytree(directory, KEPT)
            print(f"FAILED: {error}\nThe logs and the data are in {KEPT}.")
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1])))
