//! Responses that need the core's state, collected in short commands so that no write waits long for them.

use fasti_core::CommandError;
use fasti_core::command::{
    BookingView, BookingsQuery, ConflictCursor, ConflictRef, ConflictView, ConflictsQuery,
    CountConflicts, DescribeConflicts, ErasureSlice, ErasureView, ScanBookings, ScanConflicts,
    StatusView, StatusWithoutConflicts,
};

use crate::Handle;
use crate::handle::LongList;

/// The number of items that the core describes in one command. Each takes up to about 0.5 ms.
const ITEMS_PER_COMMAND: usize = 2;

/// The node's status. Its conflicts are counted last, so they reflect at least the entries of its frontier.
pub(crate) async fn status(handle: &Handle) -> Result<StatusView, CommandError> {
    let mut status = handle.ask(StatusWithoutConflicts).await?;
    let mut next = Some(ConflictCursor::default());
    while let Some(from) = next {
        let counts = handle.ask(CountConflicts { from }).await?;
        status.conflicts += counts.open;
        status.to_decide += counts.to_decide;
        next = counts.next;
    }
    Ok(status)
}

/// A page of open conflicts, and the ID after which the next page starts.
pub(crate) async fn conflicts(
    handle: &Handle,
    query: ConflictsQuery,
    limit: usize,
) -> Result<(Vec<ConflictView>, Option<String>), CommandError> {
    let collect = move |handle: Handle| async move {
        let mut selected = first_conflicts(&handle, query, limit + 1).await?;
        let has_more = selected.len() > limit;
        selected.truncate(limit);
        let mut page = Vec::new();
        for some in selected.chunks(ITEMS_PER_COMMAND) {
            page.extend(handle.ask(DescribeConflicts { conflicts: some.to_vec() }).await?);
        }
        ConflictView::sort(&mut page);
        Ok((page, selected.pop().filter(|_| has_more).map(|last| last.id)))
    };
    handle.in_turn(LongList::Conflicts, collect(handle.clone())).await
}

/// The matching conflicts with the lowest IDs, in order. `count` must not be 0.
async fn first_conflicts(
    handle: &Handle,
    query: ConflictsQuery,
    count: usize,
) -> Result<Vec<ConflictRef>, CommandError> {
    let (mut first, mut next) = (Vec::<ConflictRef>::new(), Some(ConflictCursor::default()));
    while let Some(from) = next {
        let before = first.get(count - 1).map(|last| last.id.clone());
        let slice = handle.ask(ScanConflicts { query: query.clone(), before, from }).await?;
        first.extend(slice.conflicts);
        first.sort_by(|a, b| a.id.cmp(&b.id));
        first.truncate(count);
        next = slice.next;
    }
    Ok(first)
}

/// A page of bookings, and whether there are more.
pub(crate) async fn bookings(
    handle: &Handle,
    mut query: BookingsQuery,
) -> Result<(Vec<BookingView>, bool), CommandError> {
    // One event's bookings are few, and must be consistent across resources.
    if query.uid.is_some() {
        return handle.ask(query).await;
    }
    let collect = move |handle: Handle| async move {
        let (mut page, mut from) = (Vec::new(), None);
        loop {
            let slice = handle.ask(ScanBookings { query: query.clone(), from }).await?;
            (query.limit, query.after) = (query.limit - slice.bookings.len(), None);
            page.extend(slice.bookings);
            from = slice.next;
            if from.is_none() {
                return Ok((page, slice.is_truncated));
            }
        }
    };
    handle.in_turn(LongList::Bookings, collect(handle.clone())).await
}

/// All erasures, oldest first.
pub(crate) async fn erasures(handle: &Handle) -> Result<Vec<ErasureView>, CommandError> {
    let mut all = Vec::new();
    loop {
        let some = handle.ask(ErasureSlice { skip: all.len(), limit: ITEMS_PER_COMMAND }).await?;
        let is_last = some.len() < ITEMS_PER_COMMAND;
        all.extend(some);
        if is_last {
            all.sort_by_key(|erasure| (erasure.by.time, erasure.by.entry));
            return Ok(all);
        }
    }
}
