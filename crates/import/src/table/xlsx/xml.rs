//! Streams the XML parts of a workbook.

use std::collections::BTreeMap;
use std::io::BufReader;
use std::str::FromStr;

use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};

use crate::archive::Archive;
use crate::error::Error;

/// Elements have their local names.
pub(super) enum Node<'a> {
    Open(&'a str, Tag<'a>),
    /// Comes with the text since the last opening tag.
    Close(&'a str, &'a str),
}

/// An element's attributes.
pub(super) struct Tag<'a>(&'a BytesStart<'a>);

impl Tag<'_> {
    pub(super) fn get(&self, name: &str) -> Option<String> {
        let mut attributes = self.0.attributes();
        let found = attributes
            .with_checks(false)
            .flatten()
            .find(|attribute| attribute.key.local_name().as_ref() == name)?;
        Some(unescape(&found.value).ok()?.into_owned())
    }

    pub(super) fn number<T: FromStr>(&self, name: &str) -> Option<T> {
        self.get(name)?.parse().ok()
    }

    pub(super) fn flag(&self, name: &str) -> bool {
        matches!(self.get(name).as_deref(), Some("1" | "true"))
    }
}

/// Visits the elements of a part. Returns whether the part exists.
pub(super) fn walk(
    archive: &mut Archive<'_>,
    path: &str,
    mut visit: impl FnMut(Node<'_>),
) -> Result<bool, Error> {
    let Some(part) = archive.part(path)? else { return Ok(false) };
    let mut reader = quick_xml::Reader::from_reader(BufReader::new(part));
    reader.config_mut().expand_empty_elements = true;

    let mut buffer = Vec::new();
    let mut text = String::new();
    loop {
        match reader.read_event_into(&mut buffer).map_err(Error::damaged)? {
            Event::Start(tag) => {
                text.clear();
                visit(Node::Open(tag.local_name().as_ref(), Tag(&tag)));
            }
            Event::End(tag) => visit(Node::Close(tag.local_name().as_ref(), &text)),
            Event::Text(more) => text.push_str(&more),
            Event::GeneralRef(name) => text.extend(unescape(&format!("&{};", &*name))),
            Event::Eof => return Ok(true),
            _ => {}
        }
        buffer.clear();
    }
}

/// The targets of a part's relationships, by ID.
pub(super) fn relationships(
    archive: &mut Archive<'_>,
    path: &str,
) -> Result<BTreeMap<String, String>, Error> {
    let (folder, name) = path.rsplit_once('/').unwrap_or_default();
    let mut targets = BTreeMap::new();
    walk(archive, &format!("{folder}/_rels/{name}.rels"), |node| {
        if let Node::Open("Relationship", tag) = node {
            targets.extend(tag.get("Id").zip(tag.get("Target")));
        }
    })?;
    Ok(targets)
}
