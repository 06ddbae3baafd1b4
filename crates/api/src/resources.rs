//! The network's resources in the order of every list: this office's, and then each other office's.

use fasti_base::error::CommandError;
use fasti_model::command::{OwnKeys, ResourceView, Resources};

use crate::Client;

/// A resource, and whether this office owns it.
pub(crate) struct Listed {
    pub(crate) view: ResourceView,
    pub(crate) is_local: bool,
}

impl Listed {
    /// Its unique position in the list.
    pub(crate) fn key(&self) -> String {
        let ResourceView { id, description, owner, .. } = &self.view;
        let group = u8::from(!self.is_local);
        format!("{group}{}\0{}\0{}\0{id}", owner.name, owner.office, description.name)
    }
}

pub(crate) async fn all(client: &Client) -> Result<Vec<Listed>, CommandError> {
    let views = client.ask(Resources).await?;
    let own = client.ask(OwnKeys).await?;

    let listed = |view: ResourceView| Listed { is_local: own.contains(&view.owner.office), view };
    let mut all = Vec::from_iter(views.into_iter().map(listed));
    all.sort_by_cached_key(Listed::key);
    Ok(all)
}

/// For lists that have no separate place for the office.
pub(crate) fn name_with_office(view: &ResourceView) -> String {
    format!("{} ({})", view.description.name, view.owner.name)
}
