//! Unpacks fixtures and copies directories without `tar`, `gzip` or `cp`.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

/// Copies a directory's regular files and subdirectories, with their permissions.
pub(crate) fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    fs::set_permissions(to, fs::metadata(from).unwrap().permissions()).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        if source.is_dir() {
            copy_dir(&source, &target);
        } else if source.is_file() {
            fs::copy(source, target).unwrap();
        }
    }
}

/// Unpacks a fixture that `tar -czf` wrote. It may hold files and directories, with paths of up to 100 bytes.
pub(crate) fn unpack(archive: &Path, dir: &Path) {
    const BLOCK: usize = 512;
    let tar = gunzip(&fs::read(archive).unwrap());
    let mut rest = tar.as_slice();
    while rest[0] != 0 {
        let (header, content) = rest.split_at(BLOCK);
        let path = dir.join(text(&header[..100]));
        let mode = u32::from_str_radix(text(&header[100..108]), 8).unwrap();
        let size = usize::from_str_radix(text(&header[124..136]), 8).unwrap();
        let modified =
            Duration::from_secs(u64::from_str_radix(text(&header[136..148]), 8).unwrap());
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        match char::from(header[156]) {
            '0' => fs::write(&path, &content[..size]).unwrap(),
            '5' => fs::create_dir_all(&path).unwrap(),
            kind => panic!("{} has the unsupported tar type {kind:?}", path.display()),
        }
        fs::File::open(&path).unwrap().set_modified(UNIX_EPOCH + modified).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        rest = &content[size.next_multiple_of(BLOCK)..];
    }
}

fn text(field: &[u8]) -> &str {
    std::str::from_utf8(field).unwrap().trim_end_matches(['\0', ' '])
}

/// A gzip file has the same DEFLATE stream, CRC and size as a ZIP entry, so the `zip` crate reads it under a new header.
fn gunzip(gzip: &[u8]) -> Vec<u8> {
    assert!(gzip.starts_with(&[0x1f, 0x8b, 8, 0]), "expected gzip without optional fields");
    let (deflated, trailer) = gzip[10..].split_at(gzip.len() - 18);
    let (crc, size) = trailer.split_at(4);
    let deflated_size = u32::try_from(deflated.len()).unwrap().to_le_bytes();
    let parts: [&[u8]; 7] = [
        b"PK\x03\x04",
        // Version 2.0, no flags, DEFLATE, and midnight on January 1, 1980.
        &[20, 0, 0, 0, 8, 0, 0, 0, 33, 0],
        crc,
        &deflated_size,
        size,
        // A name of one byte, and no extra field.
        &[1, 0, 0, 0, b'a'],
        deflated,
    ];
    let mut stream = std::io::Cursor::new(parts.concat());
    let mut entry = zip::read::read_zipfile_from_stream(&mut stream).unwrap().unwrap();
    let mut bytes = Vec::new();
    entry.read_to_end(&mut bytes).unwrap();
    bytes
}
