//! The joining instructions in an online meeting's body, which Graph requires every update to preserve.
//!
//! Teams puts them between two lines of underscores.

use std::ops::Range;

use fasti_calendar::html::escaped;
use fasti_outbound::error::EventError;

/// The start of such a line, which has 80 underscores.
const RULE: &str = "________________________________________________________________";
/// The class of the `div` with the first line.
const WRAPPER_CLASS: &str = "me-email-text";

/// A plain-text body without the instructions.
pub(super) fn without_instructions(text: &str) -> String {
    let Some(found) = between_rules(text) else { return text.to_owned() };
    let parts = [text[..found.start].trim(), text[found.end..].trim()];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n")
}

/// An HTML body with this text, followed by the instructions of the current body.
pub(super) fn with_instructions(text: &str, current_html: &str) -> Result<String, EventError> {
    let instructions = instructions(current_html).ok_or(EventError::UnknownMeetingBody)?;
    let text = escaped(text);
    Ok(format!("<html><body><div>{}</div>{instructions}</body></html>", text.replace('\n', "<br>")))
}

/// The `div` elements that contain both lines.
fn instructions(html: &str) -> Option<&str> {
    let rules = between_rules(html)?;
    let first = html[..rules.start].rfind(WRAPPER_CLASS).unwrap_or(rules.start);
    let start = html[..first].rfind("<div")?;

    // Find the end tag that closes every `div` from there, after the second line.
    let mut depth = 0_usize;
    for (offset, _) in html[start..].match_indices('<') {
        let at = start + offset;
        if html[at..].starts_with("<div") {
            depth += 1;
        } else if html[at..].starts_with("</div>") {
            depth = depth.checked_sub(1)?;
            if depth == 0 && at >= rules.end {
                return Some(&html[start..at + "</div>".len()])
                    .filter(|part| part.contains("href"));
            }
        }
    }
    None
}

/// From the start of the first line to the end of the last.
fn between_rules(text: &str) -> Option<Range<usize>> {
    let start = text.find(RULE)?;
    let end = text.rfind(RULE)? + RULE.len();
    // With nothing but underscores in between, it is a single line.
    text[start..end].contains(|letter| letter != '_').then_some(start..end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instructions_survive_in_both_layouts() {
        let rule = format!("<div><span>{}</span></div>", "_".repeat(80));
        let link = "<div><a href=\"https://teams.example/1\">Join</a></div>";
        let beside = format!("{rule}<div class=\"me-email-text\">{link}</div>{rule}");
        let inside = format!("<div class=\"me-email-text\">{rule}{link}{rule}</div>");
        for instructions in [beside, inside] {
            let html =
                format!("<html><body><div>Old</div>{instructions}<div>PS</div></body></html>");
            assert_eq!(
                with_instructions("a < b\nc", &html).unwrap(),
                format!("<html><body><div>a &lt; b<br>c</div>{instructions}</body></html>")
            );
        }
    }

    #[test]
    fn an_unknown_layout_is_refused() {
        let html = "<html><body><a href=\"https://teams.example/1\">Join</a></body></html>";
        assert_eq!(with_instructions("New", html), Err(EventError::UnknownMeetingBody));
    }

    #[test]
    fn text_around_the_instructions_is_kept() {
        let rule = "_".repeat(80);
        assert_eq!(without_instructions(&format!("A\n{rule}\nJoin\n{rule}\nB")), "A\nB");
        assert_eq!(without_instructions(&format!("A\n{rule}\nB")), format!("A\n{rule}\nB"));
    }
}
