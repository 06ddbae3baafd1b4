//! A subscription's options, such as `{"format": "plain", "timeout_s": 30}`.
//!
//! The core applies the *common* options, which `Capabilities::options` lists for each kind of target. The others belong to the
//! target's connector, which reads them into a type of its own.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Map, Value, json};

use super::kind::Direction;

/// A target's options, parsed when they are created or loaded. `Debug` omits them, because they can contain secrets.
///
/// They are stored and compared as their original JSON text. The API validates new options, but stored ones must always load,
/// so any text is accepted here. If one common option has the wrong type, all of them have their defaults.
#[derive(Clone, Deserialize)]
#[serde(from = "String")]
pub struct Options(Arc<Parsed>);

/// The `kind` option, which gives the purpose of an HTTP URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "String")]
pub enum DeclaredKind {
    /// The URL receives events.
    Webhook,
    /// The URL serves a calendar.
    Feed,
    /// It may be either. Up to store format 11, a URL without a kind was marked so if it did not answer.
    Unchecked,
}

/// The body format of a webhook.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "DeliveryFormat")]
pub enum Format {
    /// A CloudEvent, sent for each change and again when the change settles.
    #[default]
    CloudEvents,
    /// `{"type", "payload"}`, sent once for each change.
    Plain,
}

struct Parsed {
    text: String,
    fields: Result<Map<String, Value>, NotAnObject>,
    common: CommonOptions,
}

/// The reason that a text has no fields.
struct NotAnObject {
    problem: String,
    /// Whether it is another JSON value, such as `null`.
    is_json: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct CommonOptions {
    private: bool,
    effective: Option<bool>,
    proposals: Option<bool>,
    two_way: bool,
    format: Format,
    direction: Option<Direction>,
    kind: Option<DeclaredKind>,
    token: Option<String>,
}

/// The common options. `Target` combines them with the defaults of its kind.
impl Options {
    /// The `kind` option. Without it, the URL decides.
    pub fn kind(&self) -> Option<DeclaredKind> {
        self.0.common.kind
    }

    /// The `format` option.
    pub fn format(&self) -> Format {
        self.0.common.format
    }

    /// The `token` option: the name of the API token that manages the subscription.
    pub fn token(&self) -> Option<&str> {
        self.0.common.token.as_deref()
    }

    /// The `two_way` option: whether payloads carry their delivery's base.
    pub fn is_two_way(&self) -> bool {
        self.0.common.two_way
    }

    pub(super) fn direction(&self) -> Option<Direction> {
        self.0.common.direction
    }

    pub(super) fn effective(&self) -> Option<bool> {
        self.0.common.effective
    }

    pub(super) fn proposals(&self) -> Option<bool> {
        self.0.common.proposals
    }

    pub(super) fn private(&self) -> bool {
        self.0.common.private
    }

    /// Checks the value of one common option.
    ///
    /// # Errors
    /// If the option cannot have this value.
    pub fn check_common(name: &str, value: &Value) -> Result<(), serde_json::Error> {
        CommonOptions::deserialize(json!({ name: value })).map(drop)
    }
}

/// The connectors' options that are also needed elsewhere. A value of the wrong type counts as absent.
impl Options {
    /// The `calendar` option: the calendar for imported events.
    pub fn calendar(&self) -> Option<&str> {
        self.get("calendar")?.as_str()
    }

    /// Sets the `calendar` option. Options that are not a JSON object stay as they are.
    pub fn set_calendar(&mut self, id: &str) {
        let Ok(mut fields) = self.fields().cloned() else { return };
        fields.insert("calendar".into(), id.into());
        *self = fields.into();
    }

    /// The PEM certificate chains with which this node identifies itself to the system.
    pub fn certificates(&self) -> impl Iterator<Item = &str> {
        [self.oauth("certificate"), self.get("client_cert")]
            .into_iter()
            .filter_map(|chain| chain?.as_str())
    }

    /// The OAuth refresh token that was configured. The provider may have issued a successor.
    pub fn refresh_token(&self) -> Option<&str> {
        self.oauth("refresh_token")?.as_str()
    }

    /// The `address` option: the mail address of a synced calendar's owner.
    pub(super) fn address(&self) -> Option<&str> {
        self.get("address")?.as_str()
    }

    fn oauth(&self, name: &str) -> Option<&Value> {
        self.get("oauth")?.get(name)
    }
}

/// The options by name, for connectors, edits and comparisons. The values can be secrets.
impl Options {
    /// All options, in their stored order.
    ///
    /// # Errors
    /// The JSON parser's message, if the text is not an object.
    pub fn fields(&self) -> Result<&Map<String, Value>, &str> {
        self.0.fields.as_ref().map_err(|error| error.problem.as_str())
    }

    /// A copy of the options that users set by name. That excludes the kind, which requests have as a field.
    pub fn to_editable(&self) -> Map<String, Value> {
        let mut fields = self.fields().cloned().unwrap_or_default();
        fields.shift_remove("kind");
        fields
    }

    /// One option as it is stored, even if that is `null`.
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.fields().ok()?.get(name)
    }

    /// One option, unless it is absent or `null`.
    pub(super) fn non_null(&self, name: &str) -> Option<&Value> {
        self.get(name).filter(|value| !value.is_null())
    }

    /// Whether the text is valid JSON, so that an absent option is known to be absent.
    pub(super) fn is_json(&self) -> bool {
        match &self.0.fields {
            Ok(_) => true,
            Err(error) => error.is_json,
        }
    }
}

impl From<String> for Options {
    fn from(text: String) -> Self {
        let fields = serde_json::from_str(&text).map_err(|error| NotAnObject {
            problem: error.to_string(),
            is_json: serde_json::from_str::<Value>(&text).is_ok(),
        });
        // Not read from `fields`, which would hide that a name is repeated.
        let common = serde_json::from_str(&text).unwrap_or_default();
        Self(Arc::new(Parsed { text, fields, common }))
    }
}

impl From<&str> for Options {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<Map<String, Value>> for Options {
    fn from(fields: Map<String, Value>) -> Self {
        Value::Object(fields).to_string().into()
    }
}

impl Default for Options {
    fn default() -> Self {
        "{}".into()
    }
}

impl PartialEq for Options {
    fn eq(&self, other: &Self) -> bool {
        self.0.text == other.0.text
    }
}

impl Eq for Options {}

impl Serialize for Options {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0.text)
    }
}

impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Options(…)")
    }
}

impl From<String> for DeclaredKind {
    fn from(name: String) -> Self {
        match name.as_str() {
            "feed" => Self::Feed,
            "unchecked" => Self::Unchecked,
            _ => Self::Webhook,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_is_stored_unchanged() {
        for text in ["", "{", "null", r#"{ "z": 1.0, "a": [] }"#, r#"{"private":"yes"}"#] {
            let stored = postcard::to_vec(&text.to_owned()).unwrap();
            let options: Options = postcard::from_bytes_exact(&stored).unwrap();
            assert_eq!(postcard::to_vec(&options).unwrap(), stored, "{text}");
        }
    }

    #[test]
    fn an_invalid_common_option_resets_only_the_common_options() {
        for invalid in [r#""private":"yes""#, r#""format":"plain""#] {
            let text = format!(r#"{{"format":"plain","calendar":"board",{invalid}}}"#);
            let options = Options::from(text);
            assert_eq!(options.format(), Format::CloudEvents, "{invalid}");
            assert_eq!(options.calendar(), Some("board"), "{invalid}");
        }
    }

    #[test]
    fn only_an_object_has_fields() {
        for (text, is_json) in [("", false), ("{", false), ("null", true), ("[]", true)] {
            let options = Options::from(text);
            assert!(options.fields().is_err(), "{text}");
            assert_eq!(options.is_json(), is_json, "{text}");
        }
    }

    #[test]
    fn debug_output_omits_secrets() {
        let options = Options::from(r#"{"oauth":{"refresh_token":"hush"}}"#);
        assert_eq!(options.refresh_token(), Some("hush"));
        assert!(!format!("{options:?}").contains("hush"));
    }
}
