//! The request that imports one item of a file.

use fasti_base::actor::Actor;
use fasti_model::command::{Handled, Handler};
use fasti_model::{ItemImport, ItemImported};
use fasti_write::handlers::external::file_import;

use super::Dispatcher;

impl Handler<ItemImport> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: ItemImport) -> Handled<ItemImport> {
        if !request.dry_run {
            return file_import::import(&mut self.transaction(actor), request);
        }

        // A dry run's state is discarded after each item. So the caller passes the earlier items along as `predictions`, and
        // they are imported again first.
        let mut item = request;
        let mut predictions = std::mem::take(&mut item.predictions);
        let imported = self.on_copy(|copy| {
            let tx = &mut copy.transaction(actor);
            for earlier in &predictions.0 {
                file_import::import(tx, earlier.clone())?;
            }
            file_import::import(tx, item.clone())
        })?;

        predictions.0.push(item);
        Ok(ItemImported { predictions, ..imported })
    }
}
