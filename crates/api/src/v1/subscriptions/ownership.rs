//! Limits a program's named API token to its own webhook and broker subscriptions, which have its name in the option
//! `token`. These checks pass for every other caller.

use fasti_base::error::CommandError;
use fasti_model::command;
use fasti_model::systems::{Target, TargetKind};

use crate::state::AppState;

/// Refuses a subscription that the caller does not manage. For a token, returns its ID, which survives renaming.
pub(super) async fn managed(app: &AppState, system: String) -> Result<String, CommandError> {
    if app.token_name().is_none() {
        return Ok(system);
    }
    let subscription = app.handle.ask(command::Target { system }).await?;
    check(app, &subscription.target)?;
    Ok(subscription.id.to_string())
}

/// Refuses a named token any target but a webhook or a broker.
pub(super) fn check_kind(app: &AppState, target: &Target) -> Result<(), CommandError> {
    use TargetKind::{Kafka, Nats, RabbitMq, Webhook};
    if app.token_name().is_none()
        || matches!(target.kind(), Some(Webhook | RabbitMq | Nats | Kafka))
    {
        return Ok(());
    }
    Err(CommandError::NotAllowed(
        "a named token can manage only webhook and broker subscriptions".into(),
    ))
}

/// Refuses a target with options that the caller may not have.
pub(super) fn check(app: &AppState, target: &Target) -> Result<(), CommandError> {
    let Some(name) = app.token_name() else { return Ok(()) };
    let problem = if !is_own(app, target) {
        format!(
            "this token manages only subscriptions with the option token={name}, which an operator can set"
        )
    } else if target.gets_private_details() {
        "a named token's subscription cannot receive private events".into()
    } else {
        return Ok(());
    };
    Err(CommandError::NotAllowed(problem))
}

/// Whether the caller is the named token that owns the target.
pub(super) fn is_own(app: &AppState, target: &Target) -> bool {
    app.token_name().is_some_and(|name| target.options.token() == Some(name))
}
