//! A member's side of the join protocol: admits an office that presents a ticket. `embed::setup` has the other side.

use fasti_api::Client;
use fasti_core::command::{DescribeMembers, DescribeNode, MemberStatus};
use fasti_core::join::{Admitted, JoinAnswer, JoinRequestV2};
use fasti_core::{CommandError, TicketId};
use tokio::sync::oneshot;

use crate::logging;

/// Only the second protocol can tell the newcomer its name and roles.
#[derive(Clone, Copy)]
pub(crate) enum Protocol {
    V1,
    V2,
}

/// Admits an office with a valid ticket, and responds with the members' addresses.
pub(crate) async fn answer(
    handle: Client,
    ticket: TicketId,
    request: Result<JoinRequestV2, postcard::Error>,
    protocol: Protocol,
    reply: oneshot::Sender<Vec<u8>>,
) {
    let mut admitted = None;
    let answer = match request {
        Ok(request) => {
            let office = request.admit.office;
            let answer = admit(&handle, ticket, request).await;
            answer.map(|(all, was_member)| {
                let member = all.iter().find(|member| member.office == office);
                admitted = member.map(|member| Admitted {
                    name: member.name.clone(),
                    roles: member.roles.clone(),
                    was_member,
                });
                let name = member.map(|member| member.name.as_str());
                logging::info!(name, %office, ?ticket, "admitted a new member");
                all.into_iter().map(|member| (member.office, member.addresses)).collect()
            })
        }
        Err(_) => {
            Err("cannot read the request; does the joining node run another version of fasti?"
                .to_owned())
        }
    };
    if let Err(why) = &answer {
        logging::warn!(?ticket, why, "refused a join request");
    }
    let _ = reply.send(match (protocol, admitted) {
        (Protocol::V2, Some(admitted)) => JoinAnswer(answer).encode_with(&admitted),
        _ => JoinAnswer(answer).encode(),
    });
}

/// Returns all members, and whether the newcomer was one before.
async fn admit(
    handle: &Client,
    ticket: TicketId,
    request: JoinRequestV2,
) -> Result<(Vec<MemberStatus>, bool), String> {
    let JoinRequestV2 { level, version, admit } = request;
    // The connection proved one ticket's key; the request must be about the same.
    if admit.ticket != ticket {
        return Err("the request is for another ticket".into());
    }
    let status = handle.ask(DescribeNode).await.map_err(|error| error.to_string())?;
    let was_member = status.members.iter().any(|member| member.office == admit.office);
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
    Ok((handle.ask(DescribeMembers).await.map_err(|error| error.to_string())?, was_member))
}
