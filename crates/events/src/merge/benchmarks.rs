//! The time of one merge at the size limit, at levels 4 to 6.

use std::time::Instant;

use serde_json::{Value, json};

use super::{BLOCKS_LEVEL, CONTEXTS_LEVEL, PARTS_LEVEL, Shape, fits, merge_at};

/// The base, as version 0, and two sides. `unit` takes the version and the position.
fn texts(count: usize, gap: &str, unit: impl Fn(usize, usize) -> String) -> [Value; 3] {
    [0, 1, 2].map(|version| json!(Vec::from_iter((0..count).map(|n| unit(version, n))).join(gap)))
}

fn cases() -> Vec<(&'static str, [Value; 3])> {
    let rule = |n: usize, is_edited: bool| {
        let days = if is_edited { 45 } else { 30 };
        format!("Staff of unit {n} submit their travel claims within {days} days of their return.")
    };
    let words = String::from_iter(
        (0..145_u8).flat_map(|n| [b' ', b'a' + n / 26, b'a' + n % 26]).map(char::from),
    );
    let mark = |version: usize, side: usize| if version == side { "!" } else { "." };
    let list = |version: usize| {
        Value::from_iter(
            (0..16_300).map(|n| format!("{:x}", if n % 2 + 1 == version { n + 16_300 } else { n })),
        )
    };
    vec![
        (
            "74 of 1,480 sentences edited",
            texts(1480, "\n\n", |version, n| rule(n, version > 0 && n % 40 == version * 10)),
        ),
        ("all 1,480 edited", texts(1480, "\n\n", |version, n| rule(n, n % 2 + 1 == version))),
        (
            "8,192 lines, all edited",
            texts(8192, "\n", |version, n| format!("- Do {n} it{}", mark(version, n % 2 + 1))),
        ),
        (
            "8,192 sentences in one block, all edited",
            texts(8192, " ", |version, n| format!("Do {n} today{}", mark(version, n % 2 + 1))),
        ),
        (
            "256 blocks of the same words, all edited twice",
            texts(256, "\n\n", |version, n| {
                format!(
                    "Do {n} {n} {n}{words} now{} Go {n} on{}",
                    mark(version, 1),
                    mark(version, 2)
                )
            }),
        ),
        (
            "4,096 lines, all edited twice",
            texts(4096, "\n", |version, n| {
                let version = if n % 257 == 0 { 0 } else { version };
                format!("- Do {n} it{} Go {n} on{}", mark(version, 1), mark(version, 2))
            }),
        ),
        (
            "8 blocks of 1,024 sentences, reordered",
            texts(8, "\n\n", |version, block| {
                let sentence =
                    |n: usize| format!("Do {block} {} it.", n * [1, 1023, 511][version] % 1024);
                Vec::from_iter((0..1024).map(sentence)).join(" ")
            }),
        ),
        (
            "39,000 repeated sentences",
            texts(39_000, " ", |version, n| {
                format!("A{}", if version > 0 && n % 100 == version { "!" } else { "?" })
            }),
        ),
        ("a list with 16,300 hunks", [0, 1, 2].map(list)),
    ]
}

#[test]
#[ignore = "a benchmark"]
#[expect(clippy::disallowed_methods, reason = "a benchmark needs a clock")]
fn measure_merges_at_the_size_limit() {
    for (name, [base, newer, older]) in cases() {
        assert!([&base, &newer, &older].into_iter().all(fits), "{name}");
        for level in [PARTS_LEVEL, BLOCKS_LEVEL, CONTEXTS_LEVEL] {
            let mut runs = [(); 5].map(|()| {
                let start = Instant::now();
                let variants = merge_at(level, Shape::Custom, &base, &[&newer, &older]);
                let outcome = match variants {
                    Some(variants) if variants[0] == variants[1] => "clean",
                    Some(_) => "conflict",
                    None => "whole clash",
                };
                (start.elapsed().as_millis(), outcome)
            });
            runs.sort_unstable();
            let (median, outcome) = runs[2];
            println!("{name}, level {level}: {median} ms, {outcome}");
        }
    }
}
