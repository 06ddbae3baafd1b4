//! Parses WebDAV request bodies into a small tree with namespaces, and writes responses. Document types and custom
//! entities are refused, which prevents entity expansion attacks.

use std::collections::{BTreeMap, BTreeSet};

use roxmltree::{Document, ParsingOptions};

/// Namespaces.
pub(crate) const DAV: &str = "DAV:";
pub(crate) const CALDAV: &str = "urn:ietf:params:xml:ns:caldav";
pub(crate) const CALENDARSERVER: &str = "http://calendarserver.org/ns/";
pub(crate) const APPLE: &str = "http://apple.com/ns/ical/";

/// How deep elements may be nested.
const DEPTH_MAX: usize = 32;
/// The most elements in a body. A multiget of a large calendar has one for each event.
const ELEMENTS_MAX: u32 = 200_000;
/// The most attributes of one element.
const ATTRIBUTES_MAX: u32 = 64;
/// The most distinct namespace prefixes. The parser searches them for each name.
const PREFIXES_MAX: usize = 64;
/// The longest name with its namespace. A response repeats the requested names for each resource.
const NAME_BYTES_MAX: usize = 512;
/// The most bytes in the namespaces of all elements, each of which has a copy.
const NAMESPACE_BYTES_MAX: usize = 16 << 20;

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

    /// A name from a request.
    ///
    /// # Errors
    /// A message for the client, if the name cannot be written in a response.
    pub(crate) fn requested(space: &str, local: &str) -> Result<Self, String> {
        if space.len() + local.len() > NAME_BYTES_MAX {
            return Err(format!("a name and its namespace have more than {NAME_BYTES_MAX} bytes"));
        }
        if !is_name(local) {
            return Err(format!("the element name {local:?} is not supported"));
        }
        Ok(Self::new(space, local))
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
    /// Copies a parsed element. `xmlns` attributes are not kept: each name has its namespace, which the writer declares again.
    fn copy(source: roxmltree::Node<'_, '_>, depth: usize) -> Result<Self, String> {
        if depth > DEPTH_MAX {
            return Err(format!("the body is nested more than {DEPTH_MAX} levels deep"));
        }
        let tag = source.tag_name();
        let name = Name::requested(tag.namespace().unwrap_or_default(), tag.name())?;
        let attributes = source.attributes().map(|pair| (pair.name().into(), pair.value().into()));

        let mut nodes = Vec::new();
        for child in source.children() {
            if child.is_element() {
                nodes.push(Node::Element(Self::copy(child, depth + 1)?));
            } else if child.is_text() {
                nodes.push(Node::Text(child.text().unwrap_or_default().into()));
            }
        }
        Ok(Self { name, attributes: attributes.collect(), nodes })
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
    let text = text.strip_prefix('\u{feff}').unwrap_or(text).trim_start();
    if text.is_empty() {
        return Ok(None);
    }
    if has_too_many_prefixes(text) {
        return Err(format!("the body has more than {PREFIXES_MAX} namespace prefixes"));
    }

    let options = ParsingOptions {
        allow_dtd: false,
        // An element has text inside it and indentation before it.
        nodes_limit: 3 * ELEMENTS_MAX,
        attributes_limit: ATTRIBUTES_MAX,
        // Apple's apps declare a prefix on every element, and the parser then counts the inherited ones again.
        namespaces_limit: 10 * ELEMENTS_MAX,
        ..ParsingOptions::default()
    };
    let document = Document::parse_with_options(text, options)
        .map_err(|error| format!("invalid XML: {error}"))?;

    let elements = || document.descendants().filter(roxmltree::Node::is_element);
    let namespaces = elements().filter_map(|element| element.tag_name().namespace());
    let namespace_bytes: usize = namespaces.map(str::len).sum();
    if elements().count() > ELEMENTS_MAX as usize || namespace_bytes > NAMESPACE_BYTES_MAX {
        return Err("the body has too many elements".into());
    }
    Element::copy(document.root_element(), 1).map(Some)
}

fn has_too_many_prefixes(text: &str) -> bool {
    let mut prefixes = BTreeSet::new();
    text.split("xmlns:").skip(1).any(|declaration| {
        prefixes.insert(declaration.split('=').next());
        prefixes.len() > PREFIXES_MAX
    })
}

/// Whether this is a valid local name of an element. It is stricter than XML for the letters of a few languages.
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
    fn oversized_bodies_and_document_types_are_refused_with_the_reason() {
        let nested = |depth| "<a>".repeat(depth) + &"</a>".repeat(depth);
        let attributes = |name: &str| {
            let list: String = (0..100).map(|at| format!(" {name}{at}='urn:x'")).collect();
            format!("<a{list}/>")
        };
        let long_namespace =
            format!("<a xmlns='{}'>{}</a>", "x".repeat(1 << 20), "<b/>".repeat(100));

        assert!(parse(nested(32).as_bytes()).is_ok());
        for (body, reason) in [
            (nested(33), "nested"),
            (nested(60_000), "nested"),
            (nested(1_000_000), "nested"),
            ("<!DOCTYPE a><a/>".into(), "DTD"),
            ("<?xml version='1.0'?><!DOCTYPE a SYSTEM 'a.dtd'><a/>".into(), "DTD"),
            ("<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>".into(), "DTD"),
            (format!("<a>{}</a>", "<b/>".repeat(200_000)), "too many elements"),
            (long_namespace, "too many elements"),
            (format!("<a xmlns='{}'/>", "x".repeat(1000)), "512 bytes"),
            (attributes("b"), "attributes"),
            (attributes("xmlns:p"), "prefixes"),
        ] {
            let error = parse(body.as_bytes()).unwrap_err();
            assert!(error.contains(reason), "{body:.40}: {error}");
        }
    }

    #[test]
    fn a_large_multiget_may_declare_a_prefix_on_every_element() {
        let hrefs = "\n  <A:href xmlns:A='DAV:'>/dav/a.ics</A:href>".repeat(150_000);
        let body = format!(
            "\n<?xml version='1.0'?><B:calendar-multiget xmlns:B='{CALDAV}'>{hrefs}</B:calendar-multiget>"
        );
        assert_eq!(parse(body.as_bytes()).unwrap().unwrap().children(DAV, "href").count(), 150_000);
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
