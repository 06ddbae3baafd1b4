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


def document(source):
    with tempfile.TemporaryDirectory() as directory:
        flags = ["--edition=2024", "--cap-lints=allow", "-Zunstable-options", "--output-format=json"]
        subprocess.run(
            ["rustdoc", "-", "--crate-name=sample", "--crate-type=lib", "-o", directory, *flags],
            input=source.encode(),
            env={**os.environ, "RUSTC_BOOTSTRAP": "1"},
            check=True,
        )
        return Workspace(Path(directory))


class CompareTest(unittest.TestCase):
    def test_changes(self):
        old = document(SOURCE)
        for before, after, internal, strict in CASES:
            with self.subTest(before=before, after=after):
                self.assertIn(before, SOURCE)
                new = document(SOURCE.replace(before, after))
                self.assertEqual(bool(compare(old, new, [])), internal)
                self.assertEqual(bool(compare(old, new, ["sample"])), strict)


if __name__ == "__main__":
    unittest.main()
