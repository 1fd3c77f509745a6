"""Builds both images of the Containerfile with Buildah, on a base from this machine's Debian mirror.

    image.py [--programs FOLDER]

The descriptions of the results go into build/deployment/images.json.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
from dataclasses import asdict, dataclass
from pathlib import Path

from steps import BUILD, ROOT, Failure, check, run

CONTAINERFILE = ROOT / "packaging/container/Containerfile"
DESCRIPTION = BUILD / "images.json"
DEFAULT, REDIS_COMPATIBLE = "default", "redis-compatible"
RELEASE = "bookworm"
# The driver vfs needs no mounts, and keeps each container as a plain folder.
BUILDAH = ("buildah", "--root", f"{BUILD}/storage", "--runroot", f"{BUILD}/run", "--storage-driver", "vfs")
SEARCH_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


@dataclass(frozen=True)
class Image:
    files: str
    user: str
    entrypoint: list[str]
    command: list[str]
    ports: list[str]
    env: dict[str, str]
    directory: str
    has_run_build_stage: bool

    @staticmethod
    def load(target: str) -> "Image":
        return Image(**json.loads(DESCRIPTION.read_text())[target])


def debian_sources() -> list[str]:
    """Returns this machine's sources for Debian 12. Without any, mmdebstrap uses its default mirror."""
    listed = run("apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI) $(RELEASE)")
    suites = (RELEASE, f"{RELEASE}-updates", f"{RELEASE}-security")
    sources = {line for line in listed.splitlines() if line.endswith(suites) and "/debian" in line}
    return [f"deb {source} main" for source in sorted(sources)]


def bootstrap_base() -> Path:
    """Returns an archive of a minimal Debian, which like debian:12-slim has no manuals or translations."""
    base = BUILD / "base.tar"
    if not base.exists():
        print("bootstrapping Debian 12", flush=True)
        unfinished = BUILD / "unfinished.tar"
        excluded = [f"--dpkgopt=path-exclude=/usr/share/{name}/*" for name in ("doc", "info", "locale", "man")]
        options = ["--variant=minbase", *excluded, "--dpkgopt=path-include=/usr/share/doc/*/copyright"]
        run("mmdebstrap", *options, RELEASE, unfinished, *debian_sources())
        unfinished.rename(base)
    return base


def import_image(name: str, sources: list[Path], target: str) -> None:
    """Creates an image that holds `sources`. Buildah unpacks an archive."""
    container = run(*BUILDAH, "from", "scratch").strip()
    run(*BUILDAH, "add", container, *sources, target)
    run(*BUILDAH, "config", "--env", f"PATH={SEARCH_PATH}", container)
    run(*BUILDAH, "commit", "--rm", container, name)


def replace_build_stage(programs: Path) -> Path:
    """Returns a copy of the Containerfile whose first stage only provides the programs of a folder."""
    stripped = [BUILD / name for name in ("beach", "beachd")]
    for path in stripped:
        run("strip", "-o", path, programs / path.name)
    import_image("localhost/programs", stripped, "/programs/")
    stage = re.compile(r"^FROM \S+ AS build$.*?(?=^FROM )", re.MULTILINE | re.DOTALL)
    text, count = stage.subn("FROM localhost/programs AS build\n", CONTAINERFILE.read_text())
    check("the Containerfile has one build stage to skip", count, 1)
    (BUILD / "Containerfile").write_text(text)
    return BUILD / "Containerfile"


def package_volumes() -> list[str]:
    """Returns options that provide the packages of cargo and npm, because the base lacks their settings."""
    cargo, web = BUILD / "cargo", BUILD / "web-packages"
    environment = os.environ | {"PATH": f"{os.environ['PATH']}:{Path.home()}/.cargo/bin"}
    manifest = ROOT / "src/server/raft/consensus/shim/Cargo.toml"
    vendor = ["cargo", "vendor", "--frozen", "--respect-source-config", "--manifest-path", str(manifest)]
    run(*vendor, cargo / "crates", env=environment)
    (cargo / "config.toml").write_text(
        '[source.crates-io]\nreplace-with = "vendored"\n[source.vendored]\ndirectory = "/.cargo/crates"\n'
    )
    shutil.rmtree(web, ignore_errors=True)
    shutil.copytree(ROOT / "build/web-packages", web, symlinks=True)
    return ["--volume", f"{cargo}:/.cargo", "--volume", f"{web}:/source/build/web-packages"]


def reset_storage() -> None:
    DESCRIPTION.unlink(missing_ok=True)
    for name in ("storage", "run"):
        shutil.rmtree(BUILD / name, ignore_errors=True)
    import_image("localhost/base", [bootstrap_base()], "/")


def build(target: str, programs: Path | None) -> Image:
    file = replace_build_stage(programs) if programs else CONTAINERFILE
    options = ["--isolation", "chroot", "--pull-never", "--build-arg", "BASE=localhost/base", "--file", str(file)]
    options += [] if programs else package_volumes()
    options += [] if target == DEFAULT else ["--target", target]
    tag, log = f"localhost/{target}", BUILD / f"{target}.log"
    print(f"building the {target} image, with its output in {log}", flush=True)
    with log.open("w") as output:
        command = [*BUILDAH, "build", *options, "--tag", tag, str(ROOT)]
        if subprocess.run(command, stdout=output, stderr=output, check=False).returncode != 0:
            raise Failure("the build of the image has failed:\n" + log.read_text()[-3000:])
    config = json.loads(run(*BUILDAH, "inspect", "--type", "image", tag))["OCIv1"]["config"]
    container = run(*BUILDAH, "from", "--pull-never", tag).strip()
    return Image(
        files=run(*BUILDAH, "mount", container).strip(),
        user=config.get("User", "0:0"),
        entrypoint=config["Entrypoint"],
        command=config.get("Cmd", []),
        ports=sorted(config["ExposedPorts"]),
        env=dict(entry.split("=", 1) for entry in config["Env"]),
        directory=config["WorkingDir"],
        has_run_build_stage=programs is None,
    )


def check_contents(image: Image) -> None:
    files = Path(image.files)
    check("the image's user is numeric, and is not root", image.user, "10001:10001")
    check("it runs only the server", image.entrypoint + image.command, ["beachd"])
    check("it has both programs", sorted(os.listdir(files / "usr/local/bin")), ["beach", "beachd"])
    check("it has CA certificates", (files / "etc/ssl/certs/ca-certificates.crt").stat().st_size > 0)
    check("it has no build tools", {"cc", "cmake", "cargo", "node"} & set(os.listdir(files / "usr/bin")), set())
    print(f"the image's files take {run('du', '--summarize', '--block-size=1M', files).split()[0]} MiB")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, help="skip the build stage, and use beach and beachd of this folder")
    programs = parser.parse_args().programs
    BUILD.mkdir(parents=True, exist_ok=True)
    try:
        reset_storage()
        image = build(DEFAULT, programs.resolve() if programs else None)
        check_contents(image)
        # Buildah keeps no layers here, and would compile the programs again.
        compatible = build(REDIS_COMPATIBLE, Path(image.files, "usr/local/bin"))
        check("it declares only the port of Redis", compatible.ports, ["6379/tcp"])
    except Failure as failure:
        print(f"FAILED: {failure}")
        return 1
    DESCRIPTION.write_text(json.dumps({DEFAULT: asdict(image), REDIS_COMPATIBLE: asdict(compatible)}))
    return 0


if __name__ == "__main__":
    sys.exit(main())
