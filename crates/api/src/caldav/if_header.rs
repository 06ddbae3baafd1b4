//! The ETag conditions of the `If` header (RFC 4918, section 10.4). The server has no locks, so a lock token never
//! matches.
//!
//! A header has lists of conditions in parentheses, each optionally after the URL that it tests:
//! `(["a"]) </dav/calendars/x/y> (Not ["b"] ["c"])`. It holds if all conditions of any one list hold.

/// Evaluates an `If` header. `None` if it is malformed.
///
/// `etag_of` returns the unquoted ETag of the resource at a URL, or of the request's own resource for `None`.
pub(crate) fn holds(
    header: &str,
    mut etag_of: impl FnMut(Option<&str>) -> Option<String>,
) -> Option<bool> {
    let mut rest = header.trim_start();
    let mut url = None;
    let mut has_list = false;
    let mut any_holds = false;

    while !rest.is_empty() {
        if let Some(tagged) = rest.strip_prefix('<') {
            let (tag, after) = tagged.split_once('>')?;
            url = Some(tag);
            rest = after.trim_start();
        } else {
            any_holds |= take_list(&mut rest, || etag_of(url))?;
            has_list = true;
        }
    }
    has_list.then_some(any_holds)
}

/// Removes a nonempty list from the start of `rest`, and returns whether all its conditions hold.
fn take_list(rest: &mut &str, mut etag: impl FnMut() -> Option<String>) -> Option<bool> {
    *rest = rest.strip_prefix('(')?.trim_start();
    let mut all_hold = true;
    loop {
        all_hold &= take_condition(rest, &mut etag)?;
        if let Some(after) = rest.strip_prefix(')') {
            *rest = after.trim_start();
            return Some(all_hold);
        }
    }
}

/// Removes a `<lock token>` or `["ETag"]`, with an optional `Not`, from the start of `rest`, and returns whether it holds.
fn take_condition(rest: &mut &str, etag: impl FnOnce() -> Option<String>) -> Option<bool> {
    let is_negated = rest.get(..3).is_some_and(|word| word.eq_ignore_ascii_case("not"));
    let condition = if is_negated { rest[3..].trim_start() } else { *rest };

    let (matches, after) = if let Some(lock_token) = condition.strip_prefix('<') {
        let (_, after) = lock_token.split_once('>')?;
        (false, after)
    } else {
        let (tag, after) = condition.strip_prefix('[')?.split_once(']')?;
        // A weak tag, `W/"a"`, never matches.
        let strong_tag = tag.strip_prefix('"').and_then(|tag| tag.strip_suffix('"'));
        (strong_tag.is_some() && etag().as_deref() == strong_tag, after)
    };

    *rest = after.trim_start();
    Some(matches != is_negated)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_are_read_as_rfc_4918_writes_them() {
        let etags = |about: Option<&str>| match about {
            None => Some("a".to_owned()),
            Some("/b") => Some("b".to_owned()),
            Some(_) => None,
        };
        for (header, expected) in [
            ("([\"a\"])", Some(true)),
            ("([\"b\"])", Some(false)),
            ("([W/\"a\"])", Some(false)),
            ("(Not [\"b\"])", Some(true)),
            ("(<urn:uuid:1>)", Some(false)),
            ("(<urn:uuid:1> [\"a\"]) (Not <DAV:no-lock> [\"a\"])", Some(true)),
            ("</b> ([\"b\"])", Some(true)),
            ("</c> ([\"b\"])", Some(false)),
            ("</c> (Not [\"b\"])", Some(true)),
            ("", None),
            ("()", None),
            ("([\"a\"]", None),
            ("[\"a\"]", None),
            ("(nö)", None),
        ] {
            assert_eq!(holds(header, etags), expected, "{header}");
        }
    }
}
