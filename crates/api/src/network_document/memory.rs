//! The memory that this process may still take. Only Linux reports it; elsewhere nothing is refused.
//!
//! The lowest of these limits applies: the process's resource limits, those of its control groups, and the machine's memory.

use std::fs;
use std::path::Path;

use super::Unserved;

/// This share of each limit is left for the rest of the node.
const RESERVED_SHARE: u64 = 8;

/// Where a version of control groups keeps its facts.
struct Hierarchy {
    /// Its name in `/proc/self/cgroup`.
    controller: &'static str,
    mount: &'static str,
    limit_file: &'static str,
    /// The lines of `memory.stat` with the memory that the kernel cannot reclaim.
    usage_lines: [&'static str; 2],
}

const HIERARCHIES: [Hierarchy; 2] = [
    Hierarchy {
        controller: "",
        mount: "sys/fs/cgroup",
        limit_file: "memory.max",
        usage_lines: ["anon ", "shmem "],
    },
    Hierarchy {
        controller: "memory",
        mount: "sys/fs/cgroup/memory",
        limit_file: "memory.limit_in_bytes",
        usage_lines: ["total_rss ", "total_shmem "],
    },
];

/// Refuses work that needs more bytes than are available.
pub(crate) fn require(needed: u64) -> Result<(), Unserved> {
    if needed == 0 {
        return Ok(());
    }
    let available = available();
    if needed > available { Err(Unserved::OutOfMemory { needed, available }) } else { Ok(()) }
}

/// In bytes.
pub(crate) fn available() -> u64 {
    available_under(Path::new("/"))
}

fn available_under(root: &Path) -> u64 {
    let mut rooms = process_rooms(root);
    rooms.extend(machine_room(root));
    for hierarchy in &HIERARCHIES {
        rooms.extend(group_rooms(root, hierarchy));
    }
    rooms.into_iter().min().unwrap_or(u64::MAX)
}

/// The room under `ulimit -d` and `ulimit -v`.
///
/// The allocator keeps freed memory mapped, and uses it again. So the data in use is what is resident or swapped out.
fn process_rooms(root: &Path) -> Vec<u64> {
    let limits = read(&root.join("proc/self/limits"));
    let status = read(&root.join("proc/self/status"));
    let bytes = |name| number(&status, name).unwrap_or_default() << 10;

    let data = bytes("RssAnon:") + bytes("VmSwap:");
    let other_mappings = bytes("VmSize:").saturating_sub(bytes("VmData:"));
    let usages = [("Max data size", data), ("Max address space", data + other_mappings)];
    usages.into_iter().filter_map(|(name, used)| Some(room(number(&limits, name)?, used))).collect()
}

fn machine_room(root: &Path) -> Option<u64> {
    let memory = read(&root.join("proc/meminfo"));
    let unused = number(&memory, "MemAvailable:")? << 10;
    Some(room(unused, 0))
}

/// The room in the process's control group and in each one above it. A container may see only the last of them.
fn group_rooms(root: &Path, hierarchy: &Hierarchy) -> Vec<u64> {
    let groups = read(&root.join("proc/self/cgroup"));
    let own_group = groups.lines().find_map(|line| {
        let (_, rest) = line.split_once(':')?;
        let (controllers, path) = rest.split_once(":/")?;
        controllers.split(',').any(|name| name == hierarchy.controller).then_some(path)
    });
    let Some(own_group) = own_group else { return Vec::new() };

    let group_room = |group: &Path| {
        let dir = root.join(hierarchy.mount).join(group);
        let limit = number(&read(&dir.join(hierarchy.limit_file)), "")?;
        let stat = read(&dir.join("memory.stat"));
        let used = hierarchy.usage_lines.iter().filter_map(|name| number(&stat, name)).sum();
        Some(room(limit, used))
    };
    Path::new(own_group).ancestors().filter_map(group_room).collect()
}

fn room(limit: u64, used: u64) -> u64 {
    (limit - limit / RESERVED_SHARE).saturating_sub(used)
}

/// The number after a line's name. `None` for a word such as "unlimited" or "max".
fn number(text: &str, name: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn available_with(files: &[(&str, &str)]) -> u64 {
        let root = tempfile::tempdir().unwrap();
        for (name, content) in files {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        available_under(root.path())
    }

    /// Each case has a limit of 1,024 MiB, of which 128 are reserved and 100 are in use.
    #[test]
    fn the_lowest_limit_applies() {
        let machine = ("proc/meminfo", "MemTotal: 16777216 kB\nMemAvailable:    8388608 kB\n");
        let process = [
            machine,
            ("proc/self/limits", "Max data size   1073741824   unlimited   bytes\n"),
            ("proc/self/status", "VmData:\t  900000 kB\nRssAnon:\t  102400 kB\n"),
        ];
        let systemd_slice = [
            machine,
            ("proc/self/cgroup", "0::/system.slice/fasti.service\n"),
            ("sys/fs/cgroup/system.slice/fasti.service/memory.max", "max\n"),
            ("sys/fs/cgroup/system.slice/memory.max", "1073741824\n"),
            ("sys/fs/cgroup/system.slice/memory.stat", "anon 104857600\nfile 900000000\n"),
        ];
        let version_1_container = [
            machine,
            ("proc/self/cgroup", "5:devices:/\n4:memory:/docker/3f2a\n0::/\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "1073741824\n"),
            ("sys/fs/cgroup/memory/memory.stat", "total_rss_huge 0\ntotal_rss 104857600\n"),
        ];
        for files in [&process[..], &systemd_slice, &version_1_container] {
            assert_eq!(available_with(files), 796 * MIB, "{files:?}");
        }

        assert_eq!(available_with(&[machine]), 7168 * MIB);
        assert_eq!(available_with(&[]), u64::MAX);
    }
}
