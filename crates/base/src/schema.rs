//! JSON Schemas that cannot be derived.

use schemars::{Schema, SchemaGenerator, json_schema};

use crate::ids::{Digest, DocumentHash, EntryHash, NetworkId, OfficeId, ResourceId};

/// Implements `JsonSchema` for types that share a named schema.
#[macro_export]
macro_rules! schema {
    ($name:literal for $($type:ty),+ = $schema:expr) => {$(
        impl schemars::JsonSchema for $type {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                $name.into()
            }

            fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                $schema(generator)
            }
        }
    )+};
}

schema!("Id" for OfficeId, EntryHash, NetworkId, ResourceId, Digest, DocumentHash = id);

fn id(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "string", "pattern": "^[0-9a-f]{64}$" })
}
