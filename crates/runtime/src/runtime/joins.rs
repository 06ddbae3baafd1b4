//! A member's side of the join protocol: admits an office that presents a ticket. `embed::setup` has the other side.

use fasti_api::Client;
use fasti_base::error::CommandError;
use fasti_base::ids::TicketId;
use fasti_model::command::{Members, StatusWithoutConflicts};
use fasti_replication::membership::join::{Admitted, JoinAnswer, JoinRequest};
use tokio::sync::oneshot;

/// Admits an office with a valid ticket, and responds with the members' addresses.
pub(crate) async fn answer(
    handle: Client,
    ticket: TicketId,
    request: Vec<u8>,
    reply: oneshot::Sender<Vec<u8>>,
) {
    let admission = match JoinRequest::decode(&request) {
        Ok(request) => admit(&handle, ticket, request).await,
        Err(_) => {
            Err("cannot read the request; does the joining node run another version of fasti?"
                .to_owned())
        }
    };
    if let Err(why) = &admission {
        tracing::warn!(?ticket, why, "refused a join request");
    }
    let _ = reply.send(JoinAnswer(admission).encode());
}

/// Checks the request, and has the core record the new member. An error is the text that the newcomer gets.
async fn admit(
    handle: &Client,
    ticket: TicketId,
    request: JoinRequest,
) -> Result<Admitted, String> {
    let JoinRequest { level, version, admit } = request;
    // The connection proved one ticket's key; the request must be about the same.
    if admit.ticket != ticket {
        return Err("the request is for another ticket".into());
    }
    let office = admit.office;
    let status = handle.ask(StatusWithoutConflicts).await.map_err(|error| error.to_string())?;
    let was_member = status.members.iter().any(|member| member.office == office);
    let active = status.level.active;
    if level < active {
        return Err(format!(
            "this network requires feature level {active}, but Fasti {version:.32} supports only level {level}; \
             upgrade Fasti, then join again with the same ticket"
        ));
    }

    handle.ask(admit).await.map_err(|error| match error {
        CommandError::Ticket(_) => format!("{error}; ask an admin for a new one"),
        error => error.to_string(),
    })?;
    let members = handle.ask(Members).await.map_err(|error| error.to_string())?;
    let member = members.iter().find(|member| member.office == office);
    let member = member.ok_or("this key was removed from the network")?;
    tracing::info!(name = member.name, %office, ?ticket, "admitted a new member");

    Ok(Admitted {
        name: member.name.clone(),
        roles: member.roles.clone(),
        was_member,
        members: members.into_iter().map(|member| (member.office, member.addresses)).collect(),
    })
}
