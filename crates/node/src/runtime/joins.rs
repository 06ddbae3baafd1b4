//! Joining, both ends: what a newcomer sends with its ticket, and what a member answers.

use fasti_api::Handle;
use fasti_core::command::{MemberView, Members, Status};
use fasti_core::join::{JoinAnswer, JoinRequestV2};
use fasti_core::{CommandError, TicketId};
use tokio::sync::oneshot;

/// Admits a newcomer, if its ticket is good, and tells it where the others are.
pub(crate) async fn answer(
    handle: Handle,
    ticket: TicketId,
    request: Result<JoinRequestV2, postcard::Error>,
    reply: oneshot::Sender<Vec<u8>>,
) {
    let answer = match request {
        Ok(asked) => {
            let office = asked.admit.office;
            let answer = admit(&handle, ticket, asked).await;
            answer.map(|all| {
                let name = all.iter().find(|it| it.office == office).map(|it| it.name.as_str());
                tracing::info!(name, %office, ?ticket, "admitted a new member");
                all.into_iter().map(|member| (member.office, member.addresses)).collect()
            })
        }
        Err(_) => {
            Err("cannot read the request; does the joining node run another version of fasti?"
                .to_owned())
        }
    };
    if let Err(why) = &answer {
        tracing::warn!(?ticket, why, "refused a newcomer");
    }
    let _ = reply.send(JoinAnswer(answer).encode());
}

async fn admit(
    handle: &Handle,
    ticket: TicketId,
    request: JoinRequestV2,
) -> Result<Vec<MemberView>, String> {
    let JoinRequestV2 { level, version, admit } = request;
    // The connection proved one ticket's key; the request must be about the same.
    if admit.ticket != ticket {
        return Err("the request is for another ticket".into());
    }
    let active = handle.ask(Status).await.map_err(|error| error.to_string())?.level.active;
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
    handle.ask(Members).await.map_err(|error| error.to_string())
}
