//! A user's identity at an identity provider or proxy.

/// Somebody, as they are known elsewhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// Names them for good, whatever they are called.
    pub subject: String,
    /// What they are called there, in short.
    pub name: String,
    /// Which groups they belong to.
    pub groups: Vec<String>,
}
