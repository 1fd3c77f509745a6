"""Defines the results of the methods that describe the database."""

import json
from typing import Any, NamedTuple, Self


class Report(dict[str, Any]):
    """A dictionary of statistics or of a trace. Printing it gives a human-readable summary.

    The fields are those of the corresponding structs in the C++ headers stats.h, explain.h and change_feed.h.
    """

    _text = ""

    @classmethod
    def _parse(cls, json_and_text: tuple[str, str]) -> Self:
        report = cls(json.loads(json_and_text[0]))
        report._text = json_and_text[1]
        return report

    def _include(self, field: str, part: "Report") -> None:
        """Stores `part` under the name `field`, and appends its text to the summary."""
        self[field] = dict(part)
        self._text += part._text

    def __str__(self) -> str:
        return self._text


class Estimate(NamedTuple):
    """The approximate size of a range of keys."""

    bytes: int  # the space in files, after compression, and in memtables
    keys: int
