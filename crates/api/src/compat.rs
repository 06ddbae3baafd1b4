//! Released items that Fasti itself no longer uses.

mod node;

use std::sync::Arc;

use fasti_core::query::Viewer;
use fasti_core::{CommandError, Reader, command};

pub use self::node::{Checked, Node, Tested};
use crate::client::Client;
use crate::handle::Handle;
use crate::handle::compat::CoreEnd;

impl Handle {
    /// Like [`Self::with_services`], for a node that implements all services in one trait.
    pub fn new(node: Arc<dyn Node>) -> (Self, CoreEnd) {
        Self::with_services(node.into())
    }

    /// Like [`Client::read`] for [`Viewer::Office`].
    ///
    /// # Errors
    /// Those of `read`, or [`CommandError::Unavailable`] if the disk can't be read.
    pub async fn read<T, E>(
        &self,
        read: impl FnOnce(Reader<'_>) -> Result<T, E> + Send + 'static,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<CommandError> + Send + 'static,
    {
        Client::new(self, Viewer::Office).read(|reader| read(Reader(reader.disk()))).await
    }

    /// Like [`Client::ask`] for [`Viewer::Office`].
    ///
    /// # Errors
    /// The core's error, or [`CommandError::Unavailable`] if the node has stopped.
    pub async fn ask<R: command::Request>(&self, request: R) -> Result<R::Answer, CommandError> {
        Client::new(self, Viewer::Office).ask(request).await
    }

    /// Sends several requests in order. Those that arrive together share a transaction.
    pub async fn ask_all<R: command::Request>(
        &self,
        requests: Vec<R>,
    ) -> Vec<Result<R::Answer, CommandError>> {
        Client::new(self, Viewer::Office).ask_all(requests).await
    }

    /// The same services as one trait.
    pub fn node(&self) -> &dyn Node {
        self.services()
    }
}
