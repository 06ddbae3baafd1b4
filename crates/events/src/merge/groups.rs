//! Groups hunks that win or lose together.

/// For each of `count` hunks, the first one that links connect with it, found with a disjoint-set forest.
pub(super) fn groups(count: usize, links: impl Iterator<Item = (usize, usize)>) -> Vec<usize> {
    let mut parents = Vec::from_iter(0..count);
    for (a, b) in links {
        let (a, b) = (root(&mut parents, a), root(&mut parents, b));
        parents[a.max(b)] = a.min(b);
    }
    (0..count).map(|hunk| root(&mut parents, hunk)).collect()
}

fn root(parents: &mut [usize], mut hunk: usize) -> usize {
    while parents[hunk] != hunk {
        parents[hunk] = parents[parents[hunk]];
        hunk = parents[hunk];
    }
    hunk
}
