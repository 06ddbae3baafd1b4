//! The office's calendar, in redb. One thread writes: whatever came while the disk was busy shares the next
//! transaction, and nobody is answered before it is durable.

use std::path::Path;
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;

use anyhow::Context as _;
use fasti_webhook::{Delivery, News};
use redb::{Database, ReadableDatabase as _, ReadableTable as _, Table, TableDefinition};
use serde_json::{Value, json};
use tokio::sync::oneshot;

/// Most deliveries of a transaction: it should end while whoever waits still does.
const BATCH_MAX: usize = 1000;

/// By uid: the version, and the event with what was said of it, as JSON.
const EVENTS: TableDefinition<'_, &str, (u64, &str)> = TableDefinition::new("events");

/// What became of a delivery.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stored {
    pub(crate) news: News,
    /// The version that is in the calendar now.
    pub(crate) version: u64,
}

type Answer = Result<Stored, Arc<anyhow::Error>>;

struct Order {
    delivery: Box<Delivery>,
    answer: oneshot::Sender<Answer>,
}

pub(crate) struct Store {
    /// None while it closes.
    orders: Option<mpsc::Sender<Order>>,
    writer: Option<JoinHandle<()>>,
    database: Arc<Database>,
}

impl Drop for Store {
    /// Once it is gone, the file can be opened again.
    fn drop(&mut self) {
        self.orders = None;
        if let Some(writer) = self.writer.take() {
            let _ = writer.join();
        }
    }
}

impl Store {
    pub(crate) fn open(path: &Path) -> anyhow::Result<Self> {
        let database = Database::create(path)?;
        let first = database.begin_write()?;
        first.open_table(EVENTS)?;
        first.commit()?;
        let database = Arc::new(database);
        let (orders, taken) = mpsc::channel();
        let written = Arc::clone(&database);
        let thread = std::thread::Builder::new().name("writer".into());
        let writer = thread.spawn(move || write(&written, &taken));
        let writer = writer.context("cannot start the database thread")?;
        Ok(Self { orders: Some(orders), writer: Some(writer), database })
    }

    /// Applies a delivery unless that version of the event, or a newer one, is there; answers once that is durable.
    pub(crate) async fn apply(&self, delivery: Box<Delivery>) -> Answer {
        let gone =
            || Arc::new(anyhow::anyhow!("the database thread has stopped; restart this program"));
        let (answer, answered) = oneshot::channel();
        let orders = self.orders.as_ref().ok_or_else(gone)?;
        orders.send(Order { delivery, answer }).map_err(|_| gone())?;
        answered.await.map_err(|_| gone())?
    }

    /// The calendar by time: a JSON array. Blocks.
    pub(crate) fn all(&self) -> anyhow::Result<Vec<Value>> {
        let events = self.database.begin_read()?.open_table(EVENTS)?;
        let mut all = Vec::new();
        for row in events.iter()? {
            all.push(serde_json::from_str(row?.1.value().1)?);
        }
        all.sort_by_cached_key(|it: &Value| it["event"]["start"].as_str().map(str::to_owned));
        Ok(all)
    }
}

fn write(database: &Database, orders: &mpsc::Receiver<Order>) {
    while let Ok(first) = orders.recv() {
        let mut batch = vec![first];
        batch.extend(orders.try_iter().take(BATCH_MAX - 1));
        let stored = apply(database, &batch).map_err(Arc::new);
        for (at, order) in batch.into_iter().enumerate() {
            let answer = stored.as_ref().map(|stored| stored[at]).map_err(Arc::clone);
            // Whoever hung up is delivered to again.
            let _ = order.answer.send(answer);
        }
    }
}

/// All of them, in one transaction.
fn apply(database: &Database, batch: &[Order]) -> anyhow::Result<Vec<Stored>> {
    let transaction = database.begin_write()?;
    let mut events = transaction.open_table(EVENTS)?;
    let stored: anyhow::Result<Vec<Stored>> =
        batch.iter().map(|order| apply_one(&mut events, &order.delivery)).collect();
    let stored = stored?;
    drop(events);
    transaction.commit()?;
    Ok(stored)
}

fn apply_one(
    events: &mut Table<'_, &'static str, (u64, &'static str)>,
    delivery: &Delivery,
) -> anyhow::Result<Stored> {
    let data = &delivery.data;
    let known = events.get(&*data.uid)?.map(|row| row.value().0);
    let news = data.news(known);
    if news == News::New {
        let row = json!({
            "uid": data.uid,
            "version": data.version,
            "type": delivery.kind,
            "state": data.state.as_str(),
            "event": data.event,
        });
        events.insert(&*data.uid, (data.version, &*row.to_string()))?;
    }
    Ok(Stored { news, version: data.version.max(known.unwrap_or(0)) })
}
