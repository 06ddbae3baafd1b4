//! The addresses at which an operator tells this node to dial another office.

use axum::{Extension, Json};
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::command::Members;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::services::{ANY_OFFICE, PeerAddressError, StaticAddresses};
use crate::state::AppState;

/// A node dials only a few addresses of each peer, and needs room for those that the peer announces.
const ADDRESSES_MAX: usize = 4;
const OFFICE: &str = "The office's public key, as 64 hex digits, or `-` for the member that answers at each address.";

/// The addresses that this node dials in addition to those that the office announces.
#[derive(Serialize, JsonSchema)]
pub(crate) struct MemberAddresses {
    /// Set through this API.
    addresses: Vec<String>,
    /// From the node's `peer-address` option.
    configured: Vec<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct MemberAddressesBody {
    /// Each is `HOST:PORT` or a multiaddress. An empty list removes the stored addresses.
    #[schemars(length(max = ADDRESSES_MAX))]
    addresses: Vec<String>,
}

pub(crate) const READ: Doc =
    Doc::new("readMemberAddresses", "Get the addresses that operators set for an office")
        .path(OFFICE)
        .errors(&[404]);

pub(crate) async fn read(app: AppState, id: Id) -> Result<Json<MemberAddresses>, Problem> {
    let NamedOffice { office, .. } = target(&app, id).await?;
    Ok(Json(app.handle.services().peers.get(&office).into()))
}

pub(crate) const SET: Doc = Doc::new("setMemberAddresses", "Set the addresses at which this node dials an office")
    .details("Replaces the addresses that were set before. It affects only this node, applies immediately and survives restarts.")
    .path(OFFICE).errors(&[404, 422]);

pub(crate) async fn set(
    app: AppState,
    id: Id,
    JsonBody(MemberAddressesBody { addresses }): JsonBody<MemberAddressesBody>,
) -> Result<(Extension<Did>, Json<MemberAddresses>), Problem> {
    let NamedOffice { office, name, is_own } = target(&app, id).await?;
    if is_own {
        return Err(invalid(format!(
            "{name} is this node's own office; use the announce option here, and set its address at the other offices"
        )));
    }
    if addresses.len() > ADDRESSES_MAX {
        return Err(invalid(format!(
            "expected at most {ADDRESSES_MAX}, found {}",
            addresses.len()
        )));
    }

    let peers = app.handle.services().peers.clone();
    let stored = tokio::task::spawn_blocking(move || peers.set(office, &addresses)).await;
    let stored = stored.map_err(|_| Problem::unexpected())?.map_err(|error| match error {
        PeerAddressError::Invalid(error) => invalid(error.to_string()),
        PeerAddressError::Storage(error) => CommandError::Storage(error.to_string()).into(),
    })?;
    let record = audit::did(format!("set the addresses of office {name:?} to {:?}", stored.stored));
    Ok((record, Json(stored.into())))
}

impl From<StaticAddresses> for MemberAddresses {
    fn from(StaticAddresses { stored, configured }: StaticAddresses) -> Self {
        Self { addresses: stored, configured }
    }
}

/// The office in a request's path.
struct NamedOffice {
    office: OfficeId,
    name: String,
    /// Whether it is this node's office.
    is_own: bool,
}

async fn target(app: &AppState, id: Id) -> Result<NamedOffice, Problem> {
    if id.0 == "-" {
        return Ok(NamedOffice { office: ANY_OFFICE, name: id.0, is_own: false });
    }

    let office = super::offices::find(app, id).await?;
    let members = app.handle.ask(Members).await?.into_iter();
    // An office can have several current keys. This node's own takes precedence.
    let member =
        members.filter(|member| office.has_key(&member.office)).max_by_key(|member| member.this);
    let member = member.ok_or_else(|| CommandError::UnknownMember(office.key.to_string()))?;
    Ok(NamedOffice { office: member.office, name: member.name, is_own: member.this })
}

fn invalid(problem: String) -> Problem {
    CommandError::Invalid { path: "addresses".into(), problem }.into()
}
