//! A member's side of the join protocol: admits an office that presents a ticket. `embed::setup` has the other side.

use fasti_api::Client;
use fasti_base::error::{CommandError, MalformedBytes};
use fasti_base::ids::{OfficeId, TicketId};
use fasti_core::command::{MemberView, Members, StatusWithoutConflicts};
use fasti_replication::membership::join::{Admitted, JoinAnswer, JoinRequestV2};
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
    request: Result<JoinRequestV2, MalformedBytes>,
    protocol: Protocol,
    reply: oneshot::Sender<Vec<u8>>,
) {
    let admission = match request {
        Ok(request) => admit(&handle, ticket, request).await,
        Err(_) => {
            Err("cannot read the request; does the joining node run another version of fasti?"
                .to_owned())
        }
    };
    let response = match admission {
        Ok(admission) => admission.into_response(ticket, protocol),
        Err(why) => {
            logging::warn!(?ticket, why, "refused a join request");
            JoinAnswer(Err(why)).encode()
        }
    };
    let _ = reply.send(response);
}

/// The result of a successful join.
struct Admission {
    office: OfficeId,
    /// Whether its key was a member before this request.
    was_member: bool,
    /// All members, including this office.
    members: Vec<MemberView>,
}

impl Admission {
    /// Logs the admission, and encodes the response.
    fn into_response(self, ticket: TicketId, protocol: Protocol) -> Vec<u8> {
        let Self { office, was_member, members } = self;
        let member = members.iter().find(|member| member.office == office);
        let admitted = member.map(|member| Admitted {
            name: member.name.clone(),
            roles: member.roles.clone(),
            was_member,
        });
        let name = member.map(|member| member.name.as_str());
        logging::info!(name, %office, ?ticket, "admitted a new member");

        let addresses = members.into_iter().map(|member| (member.office, member.addresses));
        let answer = JoinAnswer(Ok(addresses.collect()));
        match (protocol, admitted) {
            (Protocol::V2, Some(admitted)) => answer.encode_with(&admitted),
            _ => answer.encode(),
        }
    }
}

/// Checks the request, and has the core record the new member. An error is the text that the newcomer gets.
async fn admit(
    handle: &Client,
    ticket: TicketId,
    request: JoinRequestV2,
) -> Result<Admission, String> {
    let JoinRequestV2 { level, version, admit } = request;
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
    Ok(Admission { office, was_member, members })
}
