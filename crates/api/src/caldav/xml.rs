//! Parses WebDAV request bodies into a small tree with namespaces, and writes responses. Document types and custom
//! entities are refused, which prevents entity expansion attacks.

use std::collections::BTreeMap;

use quick_xml::events::{BytesStart, Event};
use quick_xml::name::ResolveResult;
use quick_xml::reader::NsReader;

/// Namespaces.
pub(crate) const DAV: &str = "DAV:";
pub(crate) const CALDAV: &str = "urn:ietf:params:xml:ns:caldav";
pub(crate) const CALENDARSERVER: &str = "http://calendarserver.org/ns/";
pub(crate) const APPLE: &str = "http://apple.com/ns/ical/";

/// How deep elements may be nested.
const DEPTH_MAX: usize = 32;
/// The most elements in a body. A multiget of a large calendar has one for each event.
const ELEMENTS_MAX: usize = 200_000;

/// An element's or a property's name with its namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Name {
    pub(crate) space: String,
    pub(crate) local: String,
}

impl Name {
    pub(crate) fn new(space: &str, local: &str) -> Self {
        Self { space: space.to_owned(), local: local.to_owned() }
    }

    pub(crate) fn is(&self, space: &str, local: &str) -> bool {
        self.space == space && self.local == local
    }
}

/// A child of an element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Node {
    Element(Element),
    Text(String),
}

/// An element with its descendants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Element {
    pub(crate) name: Name,
    /// By local name.
    pub(crate) attributes: BTreeMap<String, String>,
    pub(crate) nodes: Vec<Node>,
}

impl Element {
    fn new(name: Name) -> Self {
        Self { name, attributes: BTreeMap::new(), nodes: Vec::new() }
    }

    pub(crate) fn is(&self, space: &str, local: &str) -> bool {
        self.name.is(space, local)
    }

    pub(crate) fn elements(&self) -> impl Iterator<Item = &Self> {
        self.nodes.iter().filter_map(|node| match node {
            Node::Element(element) => Some(element),
            Node::Text(_) => None,
        })
    }

    /// The first child of this name.
    pub(crate) fn child(&self, space: &str, local: &str) -> Option<&Self> {
        self.elements().find(|child| child.is(space, local))
    }

    /// All children of this name.
    pub(crate) fn children(&self, space: &str, local: &str) -> impl Iterator<Item = &Self> {
        self.elements().filter(move |child| child.is(space, local))
    }

    /// Its text, including that of its descendants.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        for node in &self.nodes {
            match node {
                Node::Element(element) => text.push_str(&element.text()),
                Node::Text(part) => text.push_str(part),
            }
        }
        text
    }

    pub(crate) fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(String::as_str)
    }

    /// Its content as XML that can be embedded in any response.
    pub(crate) fn inner(&self) -> String {
        let mut xml = Xml::fragment();
        self.nodes.iter().for_each(|node| xml.node(node));
        xml.text
    }
}

/// Parses a request body. `None` if it is empty.
///
/// # Errors
/// A message for the client.
pub(crate) fn parse(body: &[u8]) -> Result<Option<Element>, String> {
    let text = std::str::from_utf8(body).map_err(|_| "the body is not UTF-8".to_owned())?;
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    if text.trim().is_empty() {
        return Ok(None);
    }

    let mut reader = NsReader::from_str(text);
    // The elements whose end tags are still to come, outermost first.
    let mut open: Vec<Element> = Vec::new();
    let mut root = None;
    let mut count = 0;
    loop {
        let event = reader.read_event().map_err(|error| format!("invalid XML: {error}"))?;
        let is_empty = matches!(event, Event::Empty(_));
        match event {
            Event::Start(start) | Event::Empty(start) => {
                count += 1;
                if open.len() >= DEPTH_MAX || count > ELEMENTS_MAX {
                    return Err("the body is nested too deeply or has too many elements".into());
                }
                if root.is_some() {
                    return Err("the body has more than one root element".into());
                }

                let element = read_start_tag(&reader, &start)?;
                if is_empty {
                    close(&mut open, &mut root, element);
                } else {
                    open.push(element);
                }
            }
            Event::End(_) => {
                if let Some(element) = open.pop() {
                    close(&mut open, &mut root, element);
                }
            }
            Event::Text(text) => append_text(&mut open, &text),
            Event::CData(text) => append_text(&mut open, &text),
            Event::GeneralRef(entity) => {
                let reference = format!("&{};", &*entity);
                let text = quick_xml::escape::unescape(&reference)
                    .map_err(|_| format!("the body has an unknown entity: {reference}"))?;
                append_text(&mut open, &text);
            }
            Event::DocType(_) => {
                return Err("document type declarations are not allowed".into());
            }
            Event::Eof => break,
            Event::Comment(_) | Event::Decl(_) | Event::PI(_) => {}
        }
    }

    match root {
        Some(root) if open.is_empty() => Ok(Some(root)),
        _ => Err("invalid XML: unexpected end of the body".into()),
    }
}

fn read_start_tag(reader: &NsReader<&[u8]>, start: &BytesStart<'_>) -> Result<Element, String> {
    let (space, local) = reader.resolver().resolve_element(start.name());
    if !is_name(local.as_ref()) {
        return Err(format!("invalid XML: {:?} is not an element name", local.as_ref()));
    }
    let mut element =
        Element::new(Name { space: namespace(&space)?, local: local.as_ref().to_owned() });

    for attribute in start.attributes() {
        let attribute = attribute.map_err(|error| format!("invalid XML: {error}"))?;
        let value = quick_xml::escape::unescape(&attribute.value)
            .map_err(|error| format!("invalid XML: {error}"))?
            .into_owned();

        // `xmlns` attributes are not kept. Each name has its resolved namespace, which the writer declares again.
        if attribute.key.as_namespace_binding().is_some() {
            continue;
        }
        let name = attribute.key.local_name();
        if !is_name(name.as_ref()) {
            return Err("invalid XML: an attribute has no name".into());
        }
        element.attributes.insert(name.as_ref().to_owned(), value);
    }
    Ok(element)
}

/// Whether this is a valid local name of an element or attribute, which `quick_xml` does not check. It is stricter than XML
/// for the letters of a few languages.
pub(crate) fn is_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '-' | '.'))
}

/// Reserializes a stored value for embedding in a response. `None` if it is not well-formed by itself, as when it tries to
/// close the surrounding element.
pub(crate) fn checked(inner: &str) -> Option<String> {
    let Ok(Some(wrapper)) = parse(format!("<a>{inner}</a>").as_bytes()) else { return None };
    Some(wrapper.inner())
}

/// Adds a complete element to its parent, or makes it the root.
fn close(open: &mut [Element], root: &mut Option<Element>, element: Element) {
    match open.last_mut() {
        Some(parent) => parent.nodes.push(Node::Element(element)),
        None => *root = Some(element),
    }
}

fn append_text(open: &mut [Element], text: &str) {
    let Some(element) = open.last_mut() else { return };
    match element.nodes.last_mut() {
        Some(Node::Text(before)) => before.push_str(text),
        _ => element.nodes.push(Node::Text(text.to_owned())),
    }
}

fn namespace(resolved: &ResolveResult<'_>) -> Result<String, String> {
    match resolved {
        ResolveResult::Bound(namespace) => Ok(namespace.as_ref().to_owned()),
        ResolveResult::Unbound => Ok(String::new()),
        ResolveResult::Unknown(prefix) => {
            Err(format!("the namespace prefix {prefix} is not declared"))
        }
    }
}

/// A document that is being written. The prefixes of the namespaces above are declared at its root.
#[derive(Debug)]
pub(crate) struct Xml {
    pub(crate) text: String,
}

/// The prefixes that the root declares, with their namespaces.
const DECLARED: [(&str, &str); 4] =
    [("d", DAV), ("c", CALDAV), ("cs", CALENDARSERVER), ("ical", APPLE)];

impl Xml {
    /// A document with this root, without its end.
    pub(crate) fn document(root: &str) -> Self {
        let mut text = format!("<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<{root}");
        for (prefix, space) in DECLARED {
            text.push_str(&format!(" xmlns:{prefix}=\"{space}\""));
        }
        text.push('>');
        Self { text }
    }

    /// An empty fragment, to embed in a document.
    pub(crate) fn fragment() -> Self {
        Self { text: String::new() }
    }

    pub(crate) fn open(&mut self, name: &str) {
        self.text.push('<');
        self.text.push_str(name);
        self.text.push('>');
    }

    pub(crate) fn close(&mut self, name: &str) {
        self.text.push_str("</");
        self.text.push_str(name);
        self.text.push('>');
    }

    pub(crate) fn empty(&mut self, name: &str) {
        self.text.push('<');
        self.text.push_str(name);
        self.text.push_str("/>");
    }

    /// Writes escaped text, and omits the characters that XML cannot represent.
    pub(crate) fn write_text(&mut self, text: &str) {
        for c in text.chars() {
            match c {
                '<' => self.text.push_str("&lt;"),
                '>' => self.text.push_str("&gt;"),
                '&' => self.text.push_str("&amp;"),
                '"' => self.text.push_str("&quot;"),
                // A parser would turn a literal carriage return into a line feed.
                '\r' => self.text.push_str("&#13;"),
                '\t' | '\n' => self.text.push(c),
                c if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') => {}
                c => self.text.push(c),
            }
        }
    }

    /// Writes an element that contains only text.
    pub(crate) fn leaf(&mut self, name: &str, text: &str) {
        self.open(name);
        self.write_text(text);
        self.close(name);
    }

    /// Writes an element of any namespace. `inner` is XML, and is not escaped.
    pub(crate) fn with(&mut self, name: &Name, inner: &str) {
        let (start, end) = tags(name);
        self.text.push('<');
        self.text.push_str(&start);
        if inner.is_empty() {
            self.text.push_str("/>");
        } else {
            self.text.push('>');
            self.text.push_str(inner);
            self.close(&end);
        }
    }

    fn node(&mut self, node: &Node) {
        match node {
            Node::Text(text) => self.write_text(text),
            Node::Element(element) => {
                let (start, end) = tags(&element.name);
                self.text.push('<');
                self.text.push_str(&start);
                for (name, value) in &element.attributes {
                    self.text.push_str(&format!(" {name}=\""));
                    self.write_text(value);
                    self.text.push('"');
                }
                self.text.push('>');
                element.nodes.iter().for_each(|node| self.node(node));
                self.close(&end);
            }
        }
    }
}

/// The contents of an element's start tag and end tag, without the angle brackets.
fn tags(name: &Name) -> (String, String) {
    match DECLARED.iter().find(|(_, space)| *space == name.space) {
        Some((prefix, _)) => {
            let tag = format!("{prefix}:{}", name.local);
            (tag.clone(), tag)
        }
        None => {
            let mut xml = Xml::fragment();
            xml.write_text(&name.space);
            // This declares a default namespace, because a prefix cannot be bound to the empty one.
            (format!("{} xmlns=\"{}\"", name.local, xml.text), name.local.clone())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_read_can_be_written_and_read_again() {
        let body = r#"<?xml version="1.0"?><D:propfind xmlns:D="DAV:" xmlns="urn:x"><D:prop><a b="1 &lt; 2">&amp;&#252;<![CDATA[<]]></a><D:getetag/></D:prop></D:propfind>"#;
        let read = parse(body.as_bytes()).unwrap().unwrap();
        let prop = read.child(DAV, "prop").unwrap();
        assert_eq!(prop.child("urn:x", "a").unwrap().text(), "&ü<");
        assert_eq!(prop.child("urn:x", "a").unwrap().attribute("b"), Some("1 < 2"));
        let mut xml = Xml::document("d:prop");
        xml.text.push_str(&prop.inner());
        xml.close("d:prop");
        let again = parse(xml.text.as_bytes()).unwrap().unwrap();
        assert_eq!(again.child("urn:x", "a").unwrap().text(), "&ü<");
        assert!(again.child(DAV, "getetag").is_some());
        // A declared prefix came out as an attribute.
        let declared = parse(br#"<a><x:b xmlns:x="urn:x" c="1"/></a>"#).unwrap().unwrap();
        assert_eq!(declared.inner(), r#"<b xmlns="urn:x" c="1"></b>"#);
    }

    #[test]
    fn what_others_put_into_an_element_stays_in_it() {
        assert_eq!(
            checked("x &amp; <b xmlns=\"urn:x\"/>").unwrap(),
            "x &amp; <b xmlns=\"urn:x\"></b>"
        );
        for bad in ["<", "</a><a>", "</a>", "<1/>", "<b c d=\"\"/>"] {
            assert_eq!(checked(bad), None, "{bad}");
        }
    }

    #[test]
    fn what_is_no_xml_is_refused() {
        let deep = "<a>".repeat(100);
        let bomb = "<!DOCTYPE a [<!ENTITY b \"bbbb\">]><a>&b;</a>";
        for bad in ["<a>", "<a></b>", "text", "<a/><b/>", "<x:a/>", "<a>&b;</a>", bomb, &deep] {
            assert!(parse(bad.as_bytes()).is_err(), "{bad}");
        }
        assert!(parse(&[0xff, 0xfe]).is_err());
        assert_eq!(parse(b" \n").unwrap(), None);
    }
}
