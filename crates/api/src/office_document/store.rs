//! The storage of the Automerge documents.

use std::io;

/// Durable storage for the Automerge documents, as a sequence of opaque *chunks* and one *checkpoint*, which each write
/// replaces. All methods block, and each write is atomic.
pub trait DocumentStore: Send + 'static {
    /// Visits the chunks in order, and returns the last checkpoint. `None` if nothing is stored.
    ///
    /// # Errors
    /// If the storage is damaged or cannot be read.
    fn load(&mut self, visit: &mut dyn FnMut(&[u8])) -> io::Result<Option<Vec<u8>>>;

    /// Replaces the checkpoint, and adds chunks from the index `first` on.
    ///
    /// # Errors
    /// If the storage cannot be written.
    fn write(&mut self, checkpoint: &[u8], first: usize, chunks: &[Vec<u8>]) -> io::Result<()>;

    /// Removes everything, including free space that may hold earlier content.
    ///
    /// # Errors
    /// If the storage cannot be removed.
    fn destroy(&mut self) -> io::Result<()>;

    /// Like [`Self::write`], with the number of each chunk's document.
    ///
    /// The default puts that number in front of the chunk. To keep the documents apart, override this method,
    /// [`Self::load_document`] and [`Self::remove_document`]. The chunks of `write` are then those of the document 0.
    ///
    /// # Errors
    /// If the storage cannot be written.
    fn append(
        &mut self,
        checkpoint: &[u8],
        first: usize,
        chunks: &[(u64, Vec<u8>)],
    ) -> io::Result<()> {
        let tagged = chunks.iter().map(|(document, chunk)| [&tag(*document)[..], chunk].concat());
        self.write(checkpoint, first, &Vec::from_iter(tagged))
    }

    /// Visits one document's chunks in order. The default reads all chunks.
    ///
    /// # Errors
    /// If the storage is damaged or cannot be read.
    fn load_document(&mut self, document: u64, visit: &mut dyn FnMut(&[u8])) -> io::Result<()> {
        let tag = tag(document);
        self.load(&mut |chunk| {
            if let Some(untagged) = chunk.strip_prefix(&tag[..]) {
                visit(untagged);
            }
        })?;
        Ok(())
    }

    /// Frees the chunks of a replaced document. The default keeps them until [`Self::destroy`].
    ///
    /// # Errors
    /// If the storage cannot be written.
    fn remove_document(&mut self, _document: u64) -> io::Result<()> {
        Ok(())
    }
}

/// For a node without a data directory.
#[derive(Default)]
pub(crate) struct MemoryStore {
    checkpoint: Option<Vec<u8>>,
    chunks: Vec<Vec<u8>>,
}

impl DocumentStore for MemoryStore {
    fn load(&mut self, visit: &mut dyn FnMut(&[u8])) -> io::Result<Option<Vec<u8>>> {
        self.chunks.iter().for_each(|chunk| visit(chunk));
        Ok(self.checkpoint.clone())
    }

    fn write(&mut self, checkpoint: &[u8], _first: usize, chunks: &[Vec<u8>]) -> io::Result<()> {
        self.checkpoint = Some(checkpoint.to_vec());
        self.chunks.extend_from_slice(chunks);
        Ok(())
    }

    fn destroy(&mut self) -> io::Result<()> {
        *self = Self::default();
        Ok(())
    }

    fn remove_document(&mut self, document: u64) -> io::Result<()> {
        let tag = tag(document);
        self.chunks.retain(|chunk| !chunk.starts_with(&tag));
        Ok(())
    }
}

fn tag(document: u64) -> Vec<u8> {
    [&b"D"[..], &document.to_be_bytes()].concat()
}
