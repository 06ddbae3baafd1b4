//! Signed mutations of entries by the thousand; by the million with `FASTI_MUTATIONS=1000000`, beginning with another
//! batch with `FASTI_MUTATIONS_SEED`.
#![allow(missing_docs, clippy::unwrap_used)]

use std::time::Instant;

use fasti_fuzz::mutations::{BATCH, Found, batch};

/// Far above what the nodes of one batch need, and far below what one that leaks would.
const MEMORY_MAX_KB: u64 = 64 * 1024;

/// Runs the calling test in a child process, because tests share their peak memory under `cargo test`. False in that child.
fn passed_in_child() -> bool {
    const CHILD: &str = "FASTI_TEST_ALONE";
    if std::env::var_os(CHILD).is_some() {
        return false;
    }
    let output = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--include-ignored", "--show-output", "--exact"])
        .arg(std::thread::current().name().unwrap())
        .env(CHILD, "1")
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    print!("{text}{}", String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success() && text.contains(" 1 passed"), "{}", output.status);
    true
}

/// The most memory that this process ever had, in kB; none where there is no /proc.
fn memory_peak() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    line.trim().strip_suffix("kB")?.trim().parse().ok()
}

/// Says which batch failed.
struct Running(u64);

impl Drop for Running {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("to see it again: FASTI_MUTATIONS_SEED={}", self.0);
        }
    }
}

fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().unwrap())
}

#[test]
#[ignore = "slow, and needs /proc: .ci/test --slow runs it"]
fn no_signed_mutation_panics_a_node_divides_two_or_keeps_one_from_loading() {
    if passed_in_child() {
        return;
    }
    let seed = number("FASTI_MUTATIONS_SEED");
    let few = if seed.is_some() { 1 } else { 20_000 };
    let mutations = number("FASTI_MUTATIONS").unwrap_or(few);
    let first = seed.unwrap_or(0);
    let begun = Instant::now();
    let mut all = Found::default();
    for seed in first..first + mutations.div_ceil(BATCH as u64) {
        let running = Running(seed);
        all += batch(seed);
        drop(running);
    }
    let memory = memory_peak().expect("VmHWM in /proc/self/status");
    println!("{all}; {} s, {memory} kB at its peak", begun.elapsed().as_secs());
    assert!(memory < MEMORY_MAX_KB, "{memory} kB");
    if seed.is_none() && mutations >= 20_000 {
        // That they get as far as they should.
        let Found { mutations, refused, applied, malformed, rejected, deferred } = all;
        for (part, of) in [(applied, 8), (malformed, 5), (rejected, 50), (refused, 100)] {
            assert!(part > mutations / of, "{part} of {mutations} are less than 1 in {of}");
        }
        assert!(deferred > 0, "none is deferred");
    }
}
