//! Groups the hunks of a merge that win or lose together. Each hunk is given by its index.

/// For each of `count` hunks, the first one that links connect with it, found with a disjoint-set forest.
pub(super) fn groups(count: usize, links: impl Iterator<Item = (usize, usize)>) -> Vec<usize> {
    let mut parents = Vec::from_iter(0..count);
    for (a, b) in links {
        let a_root = root(&mut parents, a);
        let b_root = root(&mut parents, b);
        parents[a_root.max(b_root)] = a_root.min(b_root);
    }
    (0..count).map(|hunk| root(&mut parents, hunk)).collect()
}

/// The first hunk of a hunk's group. It shortens the path to it on the way.
fn root(parents: &mut [usize], mut hunk: usize) -> usize {
    while parents[hunk] != hunk {
        parents[hunk] = parents[parents[hunk]];
        hunk = parents[hunk];
    }
    hunk
}
