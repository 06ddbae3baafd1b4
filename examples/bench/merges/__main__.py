"""Replays the concurrent edits of git repositories with Fasti and with `git merge-file`.

A case is a text file that both parents of a merge commit changed, anywhere in the
history of a repository's HEAD. Each tool's result is compared with the committed file.
"""

import argparse
import shutil
import subprocess
import sys
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

from cases import Case, Merge, find_cases, head, merge_with_git
from nodes import NodeError, merge_with_fasti


class Outcome(Enum):
    """How a merge compares with the committed file. The values are column headings."""

    EQUAL = "Equal to the commit"
    OTHER_WHITESPACE = "Other whitespace"
    OTHER_TEXT = "Other text"
    CONFLICT = "Conflict"

    @staticmethod
    def of(merge: Merge, case: Case) -> "Outcome":
        if merge.has_conflict:
            return Outcome.CONFLICT
        if merge.text == case.committed:
            return Outcome.EQUAL
        if merge.text.split() == case.committed.split():
            return Outcome.OTHER_WHITESPACE
        return Outcome.OTHER_TEXT


@dataclass(frozen=True)
class Replay:
    """A case with both tools' results."""

    case: Case
    fasti: Merge
    git: Merge


def main() -> None:
    arguments = parse_arguments()
    binary = shutil.which(arguments.node)
    if binary is None:
        sys.exit(f"error: cannot run {arguments.node}; name the binary with --node")
    suffixes = tuple(arguments.suffixes.lower().split(","))

    cases: list[Case] = []
    for repository in arguments.repositories:
        found = list(find_cases(repository, suffixes))
        print(f"{repository} at {head(repository)}: {len(found)} cases", flush=True)
        cases += found
    if not cases:
        sys.exit("error: no concurrent edits found; a shallow clone lacks the history")

    merges = merge_with_fasti(Path(binary).resolve(), cases)
    replays = [
        Replay(case, merge, merge_with_git(case))
        for case, merge in zip(cases, merges, strict=True)
    ]
    print_table(replays)
    if arguments.differences:
        save_differences(replays, arguments.differences)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="merges", description=__doc__)
    parser.add_argument("repositories", nargs="+", type=Path, metavar="REPOSITORY")
    parser.add_argument(
        "--node", default="fasti", help="the Fasti binary (default: %(default)s)"
    )
    parser.add_argument(
        "--suffixes",
        default=".md,.markdown,.txt,.rst,.adoc,.tex",
        help="the files to replay (default: %(default)s)",
    )
    parser.add_argument(
        "--differences",
        type=Path,
        metavar="DIRECTORY",
        help="save the texts of Fasti's clean merges that differ from the commit",
    )
    return parser.parse_args()


def print_table(replays: Sequence[Replay]) -> None:
    """Where git merges cleanly, the commit is usually its output, so those cases stand apart."""
    groups = {
        "that git merges": [each for each in replays if not each.git.has_conflict],
        "that people merged": [each for each in replays if each.git.has_conflict],
    }
    headings = ["Cases", "Tool", *(outcome.value for outcome in Outcome)]
    print(f"\n| {' | '.join(headings)} |")
    print("|---" * len(headings) + "|")

    for name, group in groups.items():
        by_fasti = Counter(Outcome.of(each.fasti, each.case) for each in group)
        by_git = Counter(Outcome.of(each.git, each.case) for each in group)
        print(f"| {len(group)} {name} | Fasti | {cells(by_fasti)} |")
        print(f"| | `git merge-file` | {cells(by_git)} |")


def cells(counts: Counter[Outcome]) -> str:
    return " | ".join(str(counts[outcome]) for outcome in Outcome)


def save_differences(replays: Sequence[Replay], directory: Path) -> None:
    """Writes a folder for each case, so that a reader can judge Fasti's result."""
    for number, replay in enumerate(replays):
        case = replay.case
        outcome = Outcome.of(replay.fasti, case)
        if outcome in (Outcome.EQUAL, Outcome.CONFLICT):
            continue

        files = {
            "source": f"{case.repository} {case.commit} {case.path}: {outcome.value}\n",
            "base": case.base,
            "left": case.left,
            "right": case.right,
            "committed": case.committed,
            "fasti": replay.fasti.text,
        }
        folder = directory / str(number)
        folder.mkdir(parents=True, exist_ok=True)
        for name, text in files.items():
            (folder / name).write_bytes(text.encode())


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:
        command = " ".join(error.cmd[:4])
        sys.exit(f"error: {command} failed: {error.stderr.decode().strip()}")
    except (NodeError, OSError) as error:
        sys.exit(f"error: {error}")
