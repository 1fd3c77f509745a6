"""Starts beachd and Redis in the same kind of deployment, and connects to them."""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

from harness.processes import BenchError, Node, free_port, run_program
from harness.resp import Client
from harness.sharded_cluster import ShardedBeachDb
from harness.systems import BeachDb, Cluster, Valkey, running_server

CONNECTIONS = 50
SHARDS = 4
DURABLE_REDIS = ("--appendonly", "yes", "--appendfsync", "always", "--save", "", "--auto-aof-rewrite-percentage", "0")
USER_RULES = ("--user", "app", "on", ">secret", "~session:*", "%R~shared:*", "~k:*", "+@read", "+@write", "-@dangerous")


class Deployment(Enum):
    PLAIN = "one server"
    TLS = "one server with TLS"
    USER = "one server, as a user with ACL rules"
    LEADER = "three nodes, through the leader"
    FOLLOWER = "three nodes, through a follower"
    SHARDED = f"three nodes with {SHARDS} shards"


@dataclass(frozen=True)
class System:
    nodes: Sequence[Node]
    clients: Sequence[Client]

    def cpu_seconds(self) -> float:
        return sum(sum(node.thread_seconds().values()) for node in self.nodes)


def create_certificate(folder: Path) -> tuple[Path, Path]:
    certificate, key = folder / "certificate.pem", folder / "key.pem"
    command = ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=localhost"]
    command += ["-addext", "subjectAltName=DNS:localhost", "-keyout", str(key), "-out", str(certificate)]
    if (done := run_program(command, 60)).returncode != 0:
        raise BenchError(f"openssl cannot create a certificate: {done.stderr}")
    return certificate, key


def start_server(stack: ExitStack, command: list[str], folder: Path, deployment: Deployment) -> System:
    folder.mkdir()
    tls_port, certificate = free_port(), None
    if deployment is Deployment.TLS:
        certificate, key = create_certificate(folder)
        command += ["--tls-port", str(tls_port), "--tls-auth-clients", "no"]
        command += ["--tls-cert-file", str(certificate), "--tls-key-file", str(key)]
    if deployment is Deployment.USER:
        command += USER_RULES
    node = stack.enter_context(running_server(command, folder / "data"))
    port = tls_port if certificate else node.port
    clients = [stack.enter_context(Client(port, ca=certificate, name="localhost")) for _ in range(CONNECTIONS)]
    if deployment is Deployment.USER:
        for client in clients:
            client.call("AUTH", "app", "secret")
    return System([node], clients)


def connect_to(stack: ExitStack, cluster: Cluster, node: Node) -> System:
    return System(cluster.nodes, [stack.enter_context(Client(node.port)) for _ in range(CONNECTIONS)])


def start_beachd(stack: ExitStack, command: Sequence[str], folder: Path, deployment: Deployment) -> System:
    # The slow log counts waiting too, so on a loaded machine it would record every request.
    program, options = command[0], ["--slow-request", "100s", *command[1:]]
    if deployment is Deployment.SHARDED:
        sharded = stack.enter_context(ShardedBeachDb(program, folder, options))
        sharded.shard()
        sharded.split_to(SHARDS)
        return connect_to(stack, sharded, sharded.nodes[0])
    if deployment in (Deployment.LEADER, Deployment.FOLLOWER):
        cluster = stack.enter_context(BeachDb(program, folder, options))
        return connect_to(stack, cluster, cluster.leader() if deployment is Deployment.LEADER else cluster.follower())
    return start_server(stack, [program, "--http-port", "off", *options], folder, deployment)


def start_redis(stack: ExitStack, program: str, folder: Path, deployment: Deployment) -> System:
    """The peer of a cluster is a Redis with two durable replicas, for which its writes do not wait."""
    if deployment in (Deployment.LEADER, Deployment.FOLLOWER, Deployment.SHARDED):
        replicated = stack.enter_context(Valkey(program, folder))
        return connect_to(stack, replicated, replicated.leader())
    return start_server(stack, [program, *DURABLE_REDIS], folder, deployment)


@contextmanager
def both_systems(
    beachd: Sequence[str], redis: str, folder: Path, deployment: Deployment
) -> Iterator[tuple[System, System]]:
    with ExitStack() as stack:
        yield (
            start_beachd(stack, beachd, folder / "beachd", deployment),
            start_redis(stack, redis, folder / "redis", deployment),
        )
