"""Lints and renders the chart with Helm, without a Kubernetes server."""

import json
import os
import shutil
from collections.abc import Sequence
from pathlib import Path

from steps import ROOT, Failure, Json, run

CHART = ROOT / "packaging/chart"
HELM = os.environ.get("HELM") or str(ROOT / "build/conda/helm/bin/helm")
NAMESPACE = "tidepool"
LOOKUP = 'lookup "v1" "Secret" $.Release.Namespace $name'
# Python has no YAML parser. This template makes Helm convert manifests with the parser of Kubernetes.
TO_JSON = """{{- $all := list }}
{{- range .Files.Get "rendered" | printf "\\n%s" | splitList "\\n---\\n" }}
{{- with fromYaml . }}{{ $all = append $all . }}{{ end }}
{{- end }}
{{ dict "apiVersion" "v1" "kind" "List" "items" $all | toJson }}
"""


def of_kind(manifests: Sequence[Json], kind: str) -> dict[str, Json]:
    """Returns the manifests of one kind by their names."""
    return {manifest["metadata"]["name"]: manifest for manifest in manifests if manifest["kind"] == kind}


class Helm:
    def __init__(self, folder: Path) -> None:
        self._folder = folder / "helm"
        self._converter = self._folder / "converter"
        (self._converter / "templates").mkdir(parents=True)
        (self._converter / "Chart.yaml").write_text("apiVersion: v2\nname: converter\nversion: 1.0.0\n")
        (self._converter / "templates/all.yaml").write_text(TO_JSON)

    def run(self, *arguments: str | Path) -> str:
        # With this environment, Helm knows none of the user's clusters.
        return run(HELM, *arguments, env={"HOME": str(self._folder), "PATH": os.environ["PATH"]})

    def values_file(self, values: Json) -> Path:
        file = self._folder / "values.json"
        file.write_text(json.dumps({"image": {"repository": "beachdb"}} | values))
        return file

    def _options(self, values: Json) -> list[str]:
        return ["--namespace", NAMESPACE, "--values", str(self.values_file(values)), "--kube-version", "1.30.0"]

    def lint(self, values: Json) -> None:
        self.run("lint", "--strict", CHART, *self._options(values))

    def _chart_that_finds(self, secrets: dict[str, Json]) -> Path:
        """Returns a copy of the chart in which `secrets` stand in for the server that `lookup` asks."""
        copy = self._folder / "chart"
        shutil.copytree(CHART, copy, dirs_exist_ok=True)
        (copy / "stored.json").write_text(json.dumps(secrets))
        template = copy / "templates/secrets.yaml"
        text = template.read_text()
        if LOOKUP not in text:
            raise Failure(f"secrets.yaml no longer contains {LOOKUP}")
        template.write_text(text.replace(LOOKUP, 'get ($.Files.Get "stored.json" | fromJson) $name | default dict'))
        return copy

    def render(self, release: str, values: Json, installed: Sequence[Json] = ()) -> list[Json]:
        """Returns the manifests of a new release, or of an upgrade of the manifests `installed`."""
        chart = self._chart_that_finds(of_kind(installed, "Secret")) if installed else CHART
        (self._converter / "rendered").write_text(self.run("template", release, chart, *self._options(values)))
        converted = self.run("template", self._converter)
        manifests: list[Json] = json.loads(converted[converted.index("{") :])["items"]
        if errors := [manifest["Error"] for manifest in manifests if "Error" in manifest]:
            raise Failure(f"the chart renders invalid YAML: {errors}")
        return manifests
