"""Check public_api.py against the output of the installed rustdoc."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from public_api import Workspace, compare

SOURCE = """
mod inner { #[derive(Clone)] pub struct Open { pub a: u8, } }
pub use inner::*;
pub struct Opaque(u16);
impl Opaque { pub const fn get(&self, input: Vec<Open>) -> u32 { loop {} } }
pub enum Closed { A(i8), }
#[non_exhaustive] pub enum Growing { B, }
pub trait Port { fn read(&self); }
pub fn free<T: Copy>(_: T) {}
pub const MAX: usize = 1;
"""

# The replaced text, its replacement, and whether an internal and a strict crate break.
CASES = [
    ("inner", "moved", False, False),
    ("input", "renamed", False, False),
    ("= 1;", "= 2; pub fn added() {}", False, False),
    ("B,", "B, C", False, False),
    ("read(&self);", "read(&self); fn provided(&self) {}", False, False),
    ("a: u8,", "a: u8, pub b: u8", False, True),
    ("a: u8,", "a: u8, b: u8", False, True),
    ("A(i8),", "A(i8), C", False, True),
    ("pub enum Closed", "#[non_exhaustive] pub enum Closed", False, True),
    ("pub fn free", "fn free", True, True),
    ("pub use", "use", True, True),
    ("Vec<Open>", "Vec<Closed>", True, True),
    ("-> u32", "-> u64", True, True),
    ("get(&self", "get(&mut self", True, True),
    ("const fn", "fn", True, True),
    ("a: u8", "a: u16", True, True),
    ("A(i8)", "A(i16)", True, True),
    ("B,", "", True, True),
    ("MAX: usize", "MAX: u8", True, True),
    ("T: Copy", "T: Copy + Send", True, True),
    ("#[derive(Clone)]", "", True, True),
    ("Opaque(u16)", "Opaque(*const u8)", True, True),
    ("read(&self);", "read(&self); fn required(&self);", True, True),
]


RELEASED = """
pub mod ids { pub struct Id(pub u8); pub fn parse(_: &str) -> Id { loop {} } }
mod private { pub struct Unnameable; }
pub fn make() -> private::Unnameable { loop {} }
"""
# The same items after a move. A wrapper shadows the function whose signature changed.
MOVED = """
mod base { pub mod ids { pub struct Id(pub u8); pub fn parse(_: &[u8]) -> Id { loop {} } } }
mod compat {
    pub use crate::*;
    #[doc(hidden)]
    pub mod ids { pub fn parse(_: &str) -> Id { loop {} } pub use crate::base::ids::*; }
    pub struct Added;
}
pub use compat::*;
mod renamed { pub struct Unnameable; }
pub fn make() -> renamed::Unnameable { loop {} }
"""
FACADE = "pub mod embed { pub use sample::ids::{self, Id}; pub fn take(_: Id) {} }"


def document(source, facade=None, internal=()):
    """Document the crate `sample`, and optionally a crate `facade` that depends on it."""
    with tempfile.TemporaryDirectory() as directory:

        def run(tool, name, text, *flags):
            common = ["--crate-type=lib", "--edition=2024", "--cap-lints=allow", "--out-dir", directory]
            subprocess.run(
                [tool, "-", f"--crate-name={name}", *common, *flags],
                input=text.encode(),
                env={**os.environ, "RUSTC_BOOTSTRAP": "1"},
                check=True,
            )

        json = ["-Zunstable-options", "--output-format=json", "--document-hidden-items"]
        run("rustdoc", "sample", source, *json)
        if facade:
            run("rustc", "sample", source, "--emit=metadata")
            run("rustdoc", "facade", facade, *json, f"--extern=sample={directory}/libsample.rmeta")
        return Workspace(Path(directory), internal)


class CompareTest(unittest.TestCase):
    def test_changes(self):
        old = document(SOURCE)
        for before, after, internal, strict in CASES:
            with self.subTest(before=before, after=after):
                self.assertIn(before, SOURCE)
                new = document(SOURCE.replace(before, after))
                self.assertEqual(bool(compare(old, new, [])), internal)
                self.assertEqual(bool(compare(old, new, ["sample"])), strict)

    def test_moved_items(self):
        old = document(RELEASED, FACADE)
        self.assertEqual(compare(old, document(MOVED, FACADE), ["sample", "facade"]), [])
        without_wrapper = MOVED.replace("pub fn parse(_: &str)", "fn unused()")
        broken = "\n".join(compare(old, document(without_wrapper, FACADE), []))
        self.assertIn("sample::ids::parse", broken)
        self.assertIn("facade::embed::ids::parse", broken)

    def test_a_strict_module_covers_its_reexports(self):
        old = document(RELEASED, FACADE)
        new = document(MOVED.replace("pub u8", "pub u8, pub u8"), FACADE)
        self.assertTrue(compare(old, new, ["facade::embed"]))
        self.assertEqual(compare(old, new, ["facade::emb"]), [])

    def test_items_that_move_to_an_internal_crate(self):
        moved = "pub struct Id(u8); impl Id { pub fn get(&self) {} }"
        trait = "pub trait Port {} impl Port for Id {}"
        old = document("", moved + trait, ["sample"])
        opened = moved.replace("u8", '#[doc = "Internal: x"] pub u8') + "pub fn other() {}"
        opened += 'impl Id { #[doc = "Sets it.\\n\\nInternal: x"] pub fn set(&self) {} }'
        new = document(opened, f"pub use sample::Id; {trait}", ["sample"])
        self.assertEqual(compare(old, new, ["facade"]), [])
        self.assertEqual(compare(new, old, ["facade"]), [])
        self.assertTrue(compare(old, document(opened, "pub use sample::Id; pub trait Port {}", ["sample"]), []))
        self.assertTrue(compare(new, document(opened.replace("get", "got"), f"pub use sample::Id; {trait}"), []))


if __name__ == "__main__":
    unittest.main()
