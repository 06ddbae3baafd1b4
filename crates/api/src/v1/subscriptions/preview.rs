//! Previews the first sync with a calendar, before the subscription exists.

use axum::{Extension, Json};
use fasti_model::command::{FirstDeliveries, SyncPreview};
use tokio::sync::mpsc;

use super::{SubscribeBody, kind, parse};
use crate::guard::audit::{self, Did};
use crate::http::json::JsonObject;
use crate::http::operation::Doc;
use crate::http::problem::{Problem, invalid};
use crate::state::AppState;

pub(crate) const PREVIEW: Doc = Doc::new("previewSync", "Preview the first sync with a calendar")
    .details("Takes the body of a new subscription. Reads the calendar, and changes neither it nor this node.");

pub(crate) async fn preview(
    app: AppState,
    JsonObject(wanted): JsonObject<SubscribeBody>,
) -> Result<(Extension<Did>, Json<SyncPreview>), Problem> {
    if !kind::is_synced(&wanted.callback_url) {
        let problem =
            "only a synced calendar (caldavs://, microsoft:// or google://) has a preview";
        return Err(invalid("callback_url", problem));
    }
    let new = parse(&app, wanted).await?;
    let done = audit::did(format!("previewed system {:?}", new.name));

    // The core produces the first deliveries page by page, while the connector compares them with the calendar.
    let (pages, deliveries) = mpsc::channel(1);
    let plan = app.handle.services().targets.preview_sync(new.target.clone(), deliveries);
    let produce = async move {
        let mut next = Some(String::new());
        while let Some(after) = next {
            let query = FirstDeliveries { subscription: Box::new(new.clone()), after };
            let (page, last) = app.handle.ask(query).await?;
            // A closed channel means that the plan failed, which it reports itself.
            if pages.send(page).await.is_err() {
                break;
            }
            next = last;
        }
        Ok::<(), Problem>(())
    };

    let (produced, plan) = futures::join!(produce, plan);
    produced?;
    let plan = plan.map_err(Problem::unavailable)?;
    Ok((done, Json(plan)))
}
