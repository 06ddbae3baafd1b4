//! Adds, changes or removes Fasti's note in an Outlook description, without touching the rest of it.
//!
//! The note is one line that tells a calendar's users what became of their edit, such as that it was undone.

use fasti_calendar::html;

use super::event::Fields;

/// Begins a note, which ends with its line.
const OPENING: &str = "[Fasti] An edit in this calendar ";

/// Two descriptions' notes, if nothing else differs. A missing note is empty.
pub(super) struct NoteChange<'a> {
    old: &'a str,
    new: &'a str,
}

impl<'a> NoteChange<'a> {
    /// Ignores blank lines and indentation, which Outlook derives from the HTML.
    pub(super) fn between(there: &'a str, wanted: &'a str) -> Option<Self> {
        let Sections { above, note: old, .. } = split(there);
        let Sections { above: wanted_above, note: new, .. } = split(wanted);
        // A note with text above it has to move to the top.
        let is_changed = old != new || !above.is_empty();
        let has_same_text = lines(&own_text(there)).eq(lines(&own_text(wanted)));
        (is_changed && has_same_text && wanted_above.is_empty()).then_some(Self { old, new })
    }

    /// The HTML with the new note as its first paragraph. `None` if its body or the old note cannot be found.
    pub(super) fn apply(&self, document: &str) -> Option<String> {
        html::body_start(document)?;
        let document = match self.old {
            "" => document.to_owned(),
            note => html::without_note(document, note)?,
        };
        Some(match self.new {
            "" => document,
            note => html::with_note(&document, note),
        })
    }
}

/// The fields without a note.
pub(super) fn without(fields: &Fields) -> Fields {
    Fields { description: own_text(&fields.description), ..fields.clone() }
}

/// A description with one blank line after a leading note, however Outlook renders that paragraph as text.
pub(super) fn spaced(text: &str) -> String {
    match split(text) {
        Sections { above: "", note, below } => format!("{note}\n\n{below}").trim().to_owned(),
        _ => text.to_owned(),
    }
}

/// A description, divided at its note. Without a note, all text is below.
struct Sections<'a> {
    above: &'a str,
    note: &'a str,
    below: &'a str,
}

fn split(text: &str) -> Sections<'_> {
    let Some(start) = text.find(OPENING) else {
        return Sections { above: "", note: "", below: text };
    };
    let (above, rest) = text.split_at(start);
    let (note, below) = rest.split_once('\n').unwrap_or((rest, ""));
    Sections { above, note: note.trim_end(), below: below.trim_start() }
}

/// A description without its note.
fn own_text(text: &str) -> String {
    let Sections { above, below, .. } = split(text);
    format!("{above}{below}").trim_end().to_owned()
}

fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOTED: &str = "[Fasti] An edit in this calendar hit \"R&D <2>\".\n\nAgenda";
    const HTML: &str = "<html><body lang=\"en\"><b>Agenda</b></body></html>";

    fn rewrite(there: &str, wanted: &str, html: &str) -> Option<String> {
        NoteChange::between(there, wanted)?.apply(html)
    }

    #[test]
    fn a_note_is_escaped_and_leaves_no_trace() {
        let added = rewrite("Agenda", NOTED, HTML).unwrap();
        assert!(added.contains("\"R&amp;D &lt;2&gt;\".</p><b>Agenda</b>"), "{added}");
        let other = NOTED.replace("hit", "missed");
        assert_eq!(rewrite(NOTED, &other, &added).unwrap(), added.replace("hit", "missed"));
        assert_eq!(rewrite(NOTED, "Agenda", &added).unwrap(), HTML);
    }

    #[test]
    fn a_reserialized_note_is_found() {
        let html = "<body>[1]<p class=a>[<span>Fasti</span>] An edit\r\n in this&nbsp;calendar hit \
                    &quot;R&amp;D &lt;2&gt;&quot;.</p><b>Agenda</b>";
        assert_eq!(
            rewrite(&format!("[1]\n{NOTED}"), "[1]\nAgenda", html).unwrap(),
            "<body>[1]<p class=a><span></span></p><b>Agenda</b>"
        );
        for gap in ["\n", " \n\n\u{a0}\n"] {
            assert_eq!(spaced(&NOTED.replace("\n\n", gap)), NOTED);
        }
    }

    #[test]
    fn other_changes_and_unknown_html_are_not_handled() {
        assert_eq!(rewrite("Minutes", NOTED, HTML), None);
        assert_eq!(rewrite("A\nB", "A\n\nB", HTML), None);
        assert_eq!(rewrite(NOTED, "Agenda", HTML), None);
    }
}
