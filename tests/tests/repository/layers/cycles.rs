//! Sibling modules must not import each other, directly or through other siblings, at any depth of any crate.
//!
//! A module counts together with its descendants. Imports between a parent and its children are allowed, but a
//! name that the parent only imports counts as a use of the module that defines it.

use super::imports::{Crate, Module};

#[test]
fn sibling_modules_have_no_import_cycles() {
    let mut cycles = Vec::new();
    for name in super::crate_names() {
        let modules = Crate::open(&name);
        cycles.extend(modules.cycles().iter().map(|cycle| format!("{name}: {cycle}")));
    }
    assert!(cycles.is_empty(), "these modules import each other: {cycles:#?}");
}

#[test]
fn finds_cycles_however_the_import_is_written() {
    let cycles = |b: &str| {
        let files = [
            ("", "pub use m::a::Exported;"),
            ("m", "use a::Imported; use anyhow::anyhow; pub use a::*; struct Own;"),
            ("m/a", "use super::c::C; struct Globbed;"),
            ("m/a/inner", ""),
            ("m/c", "use crate::m::b::B;"),
            ("m/b", b),
        ];
        let segments = |path: &str| path.split_terminator('/').map(str::to_owned).collect();
        let modules = files.map(|(path, code)| (segments(path), Module::parse(code)));
        Crate(modules.into()).cycles().into_iter().collect::<Vec<_>>()
    };
    for code in [
        "use super::a::A;",
        "use super::{Own, a::{self as other}};",
        "use crate::m::a::inner::*;",
        "use crate::Exported;",
        "use super::Imported;",
        "use super::Globbed;",
        "fn f() { super::a::run::<u8>(); }",
        "use crate::m; fn f() { m::a::run(); }",
    ] {
        assert_eq!(cycles(code), ["m/a, m/b, m/c"], "{code}");
    }
    for code in ["", "use super::{Own, anyhow};", "use other::a::A; fn f() { a::run(); }"] {
        assert_eq!(cycles(code), [""; 0], "{code}");
    }
}
