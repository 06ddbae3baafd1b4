//! A user's identity at an identity provider or proxy.

/// The prefix of the subject of a user whom the proxy names.
pub(crate) const PROXY_SUBJECT: &str = "proxy ";

/// A user's identity at an identity provider or an authenticating proxy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The permanent identifier, which survives a change of name.
    pub subject: String,
    /// The user's short name at the provider.
    pub name: String,
    /// The user's groups.
    pub groups: Vec<String>,
    /// Whether the provider left the groups out because there are too many, and they could not be looked up.
    pub groups_unknown: bool,
}

/// Whether a group is named by a GUID, as in Microsoft Entra ID.
pub fn is_group_id(group: &str) -> bool {
    group.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && group.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
}
