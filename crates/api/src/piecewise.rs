//! Answers of any length, made piece by piece as fast as they are taken. Each piece is of the disk as it is then: whoever
//! reads slowly holds neither a thread, nor memory, nor an old state of the disk, which would grow for as long.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use fasti_core::{CommandError, DiskError, Reader};
use futures::stream::{self, StreamExt as _};

use crate::Handle;
use crate::handle::PERSON;

/// When a piece is large enough to be sent.
pub(crate) const PIECE_BYTES: usize = 64 * 1024;

/// How long a piece is worked at: then others get their turn, and it is seen whether anybody still waits for the answer.
pub(crate) const PIECE_TIME: Duration = Duration::from_millis(50);

/// Whether there is more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rest {
    More,
    Nothing,
}

/// A body of what `add` adds to a text, again and again until there is no more. What fails at once is an error; what fails
/// later breaks the answer off, so that nobody takes it for a whole one.
pub(crate) async fn body(
    handle: &Handle,
    add: impl FnMut(Reader<'_>, &mut String) -> Result<Rest, DiskError> + Send + 'static,
) -> Result<Body, CommandError> {
    let (first, add) = piece(handle, add).await?;
    let Some(add) = add else { return Ok(first.into()) };
    // The later pieces are made after the handler has returned, and must be for the same user.
    let person = PERSON.try_with(Arc::clone).ok();
    let rest =
        stream::try_unfold((handle.clone(), person, Some(add)), async |(handle, person, add)| {
            let Some(add) = add else { return Ok(None) };
            let made = match person.clone() {
                Some(person) => PERSON.scope(person, piece(&handle, add)).await,
                None => piece(&handle, add).await,
            };
            let (text, add) = made.map_err(io::Error::other)?;
            Ok::<_, io::Error>(Some((text, (handle, person, add))))
        });
    Ok(Body::from_stream(stream::iter([Ok(first)]).chain(rest)))
}

/// The next piece, and what makes the one after it, if there is one.
async fn piece<F>(handle: &Handle, mut add: F) -> Result<(String, Option<F>), CommandError>
where
    F: FnMut(Reader<'_>, &mut String) -> Result<Rest, DiskError> + Send + 'static,
{
    let make = move |reader: Reader<'_>| {
        let (mut text, began) = (String::new(), Instant::now());
        while text.len() < PIECE_BYTES && began.elapsed() < PIECE_TIME {
            if add(reader, &mut text)? == Rest::Nothing {
                return Ok((text, None));
            }
        }
        Ok((text, Some(add)))
    };
    handle.read(make).await
}
