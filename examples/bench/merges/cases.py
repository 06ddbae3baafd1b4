"""Finds the concurrent edits in a git repository, and merges them with git."""

import re
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

# Fasti does not merge longer texts.
MAX_TEXT_BYTES = 120 * 1024
CONFLICT_MARKER = re.compile(r"^(<{7}|>{7}) ", re.MULTILINE)
# `git merge-file` exits with the number of conflicts, up to this one.
MAX_CONFLICT_STATUS = 127


@dataclass(frozen=True)
class Case:
    """A file that the two parents of a merge commit changed differently."""

    repository: Path
    commit: str
    path: str
    base: str
    left: str
    right: str
    committed: str


@dataclass(frozen=True)
class Merge:
    """A tool's result for a case."""

    text: str
    has_conflict: bool


@dataclass(frozen=True)
class Change:
    """A file's blob IDs before and after."""

    old: str
    new: str


def head(repository: Path) -> str:
    """The abbreviated ID of the commit whose history `find_cases` reads."""
    return _git(repository, "rev-parse", "--short=10", "HEAD").decode().strip()


def find_cases(repository: Path, suffixes: tuple[str, ...]) -> Iterator[Case]:
    """Yields each distinct case in the history of HEAD once."""
    seen: set[tuple[str, frozenset[str]]] = set()
    two_parents = ["--min-parents=2", "--max-parents=2"]
    merges = _git(repository, "rev-list", "--parents", *two_parents, "HEAD", "--")

    for line in merges.decode().splitlines():
        commit, left_parent, right_parent = line.split()
        ancestor = _fork_point(repository, left_parent, right_parent)
        if ancestor is None:
            continue
        left = _changes(repository, ancestor, left_parent)
        right = _changes(repository, ancestor, right_parent)
        committed = _changes(repository, ancestor, commit)

        for path in sorted(left.keys() & right.keys()):
            base = left[path].old
            sides = frozenset([left[path].new, right[path].new])
            is_concurrent_edit = len(sides) == 2 and base not in sides
            is_new = (base, sides) not in seen
            if not (is_concurrent_edit and is_new and path.lower().endswith(suffixes)):
                continue
            seen.add((base, sides))

            result = committed[path].new if path in committed else base
            blobs = [base, left[path].new, right[path].new, result]
            texts = [text for blob in blobs if (text := _text(repository, blob))]
            if len(texts) == len(blobs):
                yield Case(repository, commit, path, *texts)


def merge_with_git(case: Case) -> Merge:
    """Runs `git merge-file` outside any repository, with its default algorithm."""
    versions = {"left": case.left, "base": case.base, "right": case.right}
    with tempfile.TemporaryDirectory() as directory:
        for name, text in versions.items():
            Path(directory, name).write_bytes(text.encode())
        command = ["git", "merge-file", "--stdout", *versions]
        merged = subprocess.run(
            command, cwd=directory, capture_output=True, check=False
        )

    if not 0 <= merged.returncode <= MAX_CONFLICT_STATUS:
        merged.check_returncode()
    return Merge(merged.stdout.decode(), has_conflict=merged.returncode > 0)


def _git(repository: Path, *arguments: str) -> bytes:
    command = ["git", "-C", str(repository), *arguments]
    return subprocess.run(command, capture_output=True, check=True).stdout


def _fork_point(repository: Path, left: str, right: str) -> str | None:
    """The only best common ancestor, unless one commit descends from the other."""
    try:
        ancestors = _git(repository, "merge-base", "--all", left, right).split()
    except subprocess.CalledProcessError as error:
        are_unrelated = error.returncode == 1
        if are_unrelated:
            return None
        raise

    ancestor = ancestors[0].decode()
    if len(ancestors) > 1 or ancestor in (left, right):
        return None
    return ancestor


def _changes(repository: Path, old: str, new: str) -> dict[str, Change]:
    """The modified and deleted files, by path. A rename counts as a deletion."""
    options = ["-r", "-z", "--no-renames", "--diff-filter=MD"]
    output = _git(repository, "diff-tree", *options, old, new)
    fields = output.decode(errors="backslashreplace").split("\0")[:-1]

    changes = {}
    for summary, path in zip(fields[::2], fields[1::2], strict=True):
        _old_mode, _new_mode, old_blob, new_blob, _status = summary.split()
        changes[path] = Change(old_blob, new_blob)
    return changes


def _text(repository: Path, blob: str) -> str | None:
    """A blob's text, if it could be a policy's and has no leftover conflict markers."""
    is_deleted = not blob.strip("0")
    if is_deleted:
        return None
    content = _git(repository, "cat-file", "blob", blob)
    if len(content) > MAX_TEXT_BYTES or b"\0" in content:
        return None

    try:
        text = content.decode()
    except UnicodeDecodeError:
        return None
    return text if text.strip() and not CONFLICT_MARKER.search(text) else None
