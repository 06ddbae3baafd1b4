"""Compare the public items of two workspaces, given as directories of rustdoc JSON.

Every item must keep its path, signature and trait implementations. Types may gain
fields and variants, except for exhaustive types that a strict crate or module exports.

Two kinds of public items are outside the promise: the paths in an internal crate, and
the members whose documentation has a line that starts with "Internal:".
"""

import argparse
import json
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

# Rustdoc's schema is large and unstable. Both sides come from the same toolchain.
Json = Any
# The crate and item for each namespace and name.
Exports = dict[tuple[str, str], tuple[Json, Json]]

NAMESPACES = {"function": "value", "constant": "value", "static": "value", "macro": "macro"}
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "UnsafeUnpin", "TrivialClone"}
# Keys that hold child IDs or details that callers cannot observe.
IGNORED_KEYS = {"id", "impls", "implementations", "items", "has_body", "is_const"}


class Workspace:
    """The public items of some crates, by every path that reaches them."""

    def __init__(self, directory: Path, internal: Iterable[str] = ()) -> None:
        files = sorted(directory.glob("*.json"))
        if not files:
            sys.exit(f"error: no rustdoc JSON in {directory}")
        self.crates = {file.stem: json.loads(file.read_bytes()) for file in files}
        self.definitions = {
            definition(crate, key): (crate, item)
            for crate in self.crates.values()
            for key, item in crate["index"].items()
            if key in crate["paths"] and item["crate_id"] == 0
        }
        self.items: dict[str, tuple[Json, Json]] = {}
        self.names: dict[str, str] = {}
        # Rustdoc lists an implementation only in the crate that has it.
        self.foreign_impls: dict[str, list[tuple[Json, Json]]] = {}
        for name, crate in self.crates.items():
            for item in crate["index"].values():
                if (block := item["inner"].get("impl")) and item["crate_id"] == 0:
                    for key in set(mentions(crate, [block["trait"], block["for"]])):
                        if self.definitions.get(key, (crate,))[0] is not crate:
                            self.foreign_impls.setdefault(key, []).append((crate, block))
            if name not in internal:
                self.visit(crate, crate["index"][str(crate["root"])], name)

    def visit(self, crate: Json, item: Json, path: str, parents: tuple[int, ...] = ()) -> None:
        kind, _ = unpack(item)
        self.items[f"{kind} {path}"] = (crate, item)
        if kind == "module" and id(item) not in parents:
            for (_, name), (owner, child) in self.exports(crate, item).items():
                self.visit(owner, child, f"{path}::{name}", (*parents, id(item)))

    def exports(self, crate: Json, parent: Json, globs: tuple[int, ...] = ()) -> Exports:
        """List a module's or enum's names. Explicit names shadow globs, which can form cycles."""
        explicit: Exports = {}
        globbed: Exports = {}
        body = unpack(parent)[1]
        for child in lookup(crate, body.get("items", body.get("variants"))):
            kind, inner = unpack(child)
            owner, target, name = crate, child, child["name"]
            if kind == "use":
                target, name = crate["index"].get(str(inner["id"])), inner["name"]
                if target is None:
                    key = definition(crate, inner["id"])
                    owner, target = self.definitions.get(key, (crate, child))
            if target is child or not inner["is_glob"]:
                explicit[NAMESPACES.get(unpack(target)[0], "type"), name] = (owner, target)
            elif id(target) not in globs:
                globbed |= self.exports(owner, target, (*globs, id(parent)))
        return globbed | explicit

    def facts(self, shared: set[str], strict: list[str]) -> set[str]:
        """Describe all items. A compatible release keeps every fact."""
        # Name a type by a public path that both sides have, so that it can move.
        self.names.clear()
        for path in sorted(shared):
            crate, item = self.items[path]
            self.names.setdefault(definition(crate, item["id"]), path)
        facts: set[str] = set()
        for path, (crate, item) in self.items.items():
            is_strict = any(is_within(path, prefix) for prefix in strict)
            facts.update(self.describe(crate, item, path, is_strict))
        return facts

    def describe(self, crate: Json, item: Json, path: str, strict: bool) -> Iterator[str]:
        kind, inner = unpack(item)
        yield path
        members: list[Json] = []
        if kind in ("struct", "enum", "variant"):
            shape, members, hidden = layout(crate, inner)
            yield f"{path}: {shape} {self.render(crate, inner.get('generics'))}"
            if strict and not hidden and "non_exhaustive" not in item["attrs"]:
                yield f"{path}: exactly {[member['name'] for member in members]}"
        elif kind in ("constant", "assoc_const", "static"):
            yield f"{path}: {self.render(crate, inner['type'])}"
        elif kind == "use":
            yield f"{path}: {definition(crate, inner['id'])}"
        elif kind != "module":
            yield f"{path}: {self.render(crate, inner)}"
        if kind == "function" and inner["header"]["is_const"]:
            yield f"{path}: const"
        if kind == "trait":
            members = lookup(crate, inner["items"])
            required = sorted(member["name"] for member in members if is_required(member))
            yield f"{path}: requires {required}"
        for member in members:
            yield from self.describe(crate, member, f"{path}.{member['name']}", strict)
        if kind in ("struct", "enum", "trait"):
            for block in lookup(crate, inner.get("impls", inner.get("implementations"))):
                yield from self.describe_impl(crate, unpack(block)[1], path)
            for owner, block in self.foreign_impls.get(definition(crate, item["id"]), []):
                yield from self.describe_impl(owner, block, path)

    def describe_impl(self, crate: Json, block: Json, path: str) -> Iterator[str]:
        trait = block["trait"]
        if block["blanket_impl"] or block["is_negative"]:
            return
        if trait and trait["path"].split("::")[-1] in UNSTABLE_TRAITS:
            return
        if trait and self.name(definition(crate, trait["id"])).startswith("unnameable"):
            return
        header = self.render(crate, [trait, block["for"], block["generics"]])
        if trait:
            yield f"{path}: impl {header}"
        for member in lookup(crate, block["items"]):
            if not trait or unpack(member)[0] == "assoc_type":
                for fact in self.describe(crate, member, f"{path}::{member['name']}", False):
                    yield f"{fact} in impl {header}"

    def name(self, key: str) -> str:
        """Name a type in a signature. One of ours without a public path may move between crates."""
        parts = key.split()[-1].split("::")
        return self.names.get(key, f"unnameable {parts[-1]}" if parts[0] in self.crates else key)

    def render(self, crate: Json, value: Json) -> str:
        """Format a signature without IDs, parameter names or import spellings."""
        if isinstance(value, list):
            return f"[{', '.join(self.render(crate, part) for part in value)}]"
        if not isinstance(value, dict):
            return "" if value is None else str(value)
        if "id" in value and "path" in value:
            return self.name(definition(crate, value["id"])) + self.render(crate, value["args"])
        if "is_c_variadic" in value:
            value = {**value, "inputs": [parameter[1] for parameter in value["inputs"]]}
        parts = (
            f"{key}={self.render(crate, part)}"
            for key, part in value.items()
            if part and key not in IGNORED_KEYS
        )
        return f"({' '.join(parts)})"


def is_within(path: str, prefix: str) -> bool:
    return f"{path.split()[1]}::".startswith(f"{prefix}::")


def unpack(item: Json) -> tuple[str, Json]:
    [(kind, inner)] = item["inner"].items()
    return kind, inner


def lookup(crate: Json, ids: list[int | None]) -> list[Json]:
    """The items that are public and not marked as internal."""
    items = (crate["index"][str(key)] for key in ids if str(key) in crate["index"])
    return [item for item in items if "\nInternal:" not in f"\n{item['docs']}"]


def mentions(crate: Json, value: Json) -> Iterator[str]:
    """The definitions of the types and traits in a signature."""
    if isinstance(value, dict) and "id" in value and "path" in value:
        yield definition(crate, value["id"])
    if isinstance(value, (dict, list)):
        for part in value.values() if isinstance(value, dict) else value:
            yield from mentions(crate, part)


def definition(crate: Json, key: int | str) -> str:
    summary = crate["paths"].get(str(key))
    return f"{summary['kind']} {'::'.join(summary['path'])}" if summary else "private"


def layout(crate: Json, inner: Json) -> tuple[str, list[Json], bool]:
    """Return a type's shape, its public fields or variants, and whether it has others."""
    if "variants" in inner:
        return "enum", lookup(crate, inner["variants"]), inner["has_stripped_variants"]
    if isinstance(inner["kind"], str):
        return "unit", [], False
    [(shape, body)] = inner["kind"].items()
    ids = body if shape == "tuple" else body["fields"]
    hidden = None in ids if shape == "tuple" else body["has_stripped_fields"]
    fields = lookup(crate, ids)
    hidden |= len(fields) < len(ids)
    return ("opaque" if hidden and not fields else shape), fields, hidden


def is_required(member: Json) -> bool:
    kind, inner = unpack(member)
    default = {"function": "has_body", "assoc_type": "type", "assoc_const": "value"}[kind]
    return not inner[default]


def compare(old: Workspace, new: Workspace, strict: list[str]) -> list[str]:
    """Return the facts about the old workspace that no longer hold."""
    shared = old.items.keys() & new.items.keys()
    return sorted(old.facts(shared, strict) - new.facts(shared, strict))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path)
    parser.add_argument("new", type=Path)
    parser.add_argument("--strict", action="append", default=[], metavar="PATH")
    parser.add_argument("--internal", action="append", default=[], metavar="CRATE")
    args = parser.parse_args()
    old, new = Workspace(args.old, args.internal), Workspace(args.new, args.internal)
    if unknown := [path for path in args.strict if f"module {path}" not in new.items]:
        parser.error(f"unknown crates or modules: {unknown}")
    broken = compare(old, new, args.strict)
    for fact in broken:
        print(f"removed or changed: {fact}")
    print(f"{len(old.items)} public paths in {len(old.crates)} crates, {len(broken)} differences")
    sys.exit(1 if broken else 0)


if __name__ == "__main__":
    main()
