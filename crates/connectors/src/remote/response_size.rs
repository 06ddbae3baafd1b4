//! Refuses a calendar server's response that would take too much memory to parse. Short elements and values take up to a
//! hundred times their size, and the CalDAV library sets no limits.

use fasti_base::json::parsed_size;
use fasti_outbound::error::CalendarError;
use roxmltree::{Document, Error, ParsingOptions};

/// The most memory for a response in JSON. A page of 500 meetings with 200 attendees each needs less.
const JSON_BYTES_MAX: usize = 256 << 20;

/// The most nodes, the most attributes, and the most namespace bindings in XML. A list of 100,000 events has up to 30 nodes for each.
const XML_ITEMS_MAX: u32 = 3_000_000;

pub(super) fn check(body: &[u8]) -> Result<(), CalendarError> {
    let is_too_large = match body.trim_ascii_start().first() {
        Some(b'{' | b'[') => parsed_size(body) > JSON_BYTES_MAX,
        _ => exceeds_xml_limits(&String::from_utf8_lossy(body)),
    };
    if is_too_large { Err(CalendarError::TooManyValues) } else { Ok(()) }
}

fn exceeds_xml_limits(text: &str) -> bool {
    // The parser limits only each element's attributes, and reserves memory for every equals sign.
    if text.matches('=').count() > XML_ITEMS_MAX as usize {
        return true;
    }

    let options = ParsingOptions {
        nodes_limit: XML_ITEMS_MAX,
        namespaces_limit: XML_ITEMS_MAX,
        ..ParsingOptions::default()
    };
    let parsed = Document::parse_with_options(text.trim_start(), options);
    matches!(parsed, Err(Error::NodesLimitReached | Error::NamespacesLimitReached))
}
