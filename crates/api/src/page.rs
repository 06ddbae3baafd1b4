//! Serves the web UI from its committed build in `crates/web/dist`, so that building a node needs no JavaScript tools.
//! The UI gets its data from the ordinary API.
//!
//! Browsers revalidate `index.html` on each load. It names the version of the other files, so they can be cached
//! permanently and a page never mixes two versions.

use std::io::{self, Write as _};
use std::sync::LazyLock;

use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use flate2::Compression;
use flate2::write::GzEncoder;
use sha2::{Digest as _, Sha256};

use crate::http::conditions;
use crate::http::extract::Id;
use crate::http::problem::Problem;
use crate::state::ServerState;

#[derive(Clone, Copy)]
struct File {
    name: &'static str,
    content_type: &'static str,
    bytes: &'static [u8],
}

macro_rules! file {
    ($name:literal, $content_type:literal) => {
        File {
            name: $name,
            content_type: $content_type,
            bytes: include_bytes!(concat!("../../web/dist/", $name)),
        }
    };
}

const INDEX: File = file!("index.html", "text/html; charset=utf-8");

/// The service worker, by which browsers open the page without a connection.
const WORKER: File = file!("assets/worker.js", "text/javascript; charset=utf-8");

/// Scripts that the page loads on demand: translations, the Markdown parser, and views other than Today.
const LAZY: [File; 13] = [
    file!("assets/authoring.js", "text/javascript; charset=utf-8"),
    file!("assets/calendarview.js", "text/javascript; charset=utf-8"),
    file!("assets/de.js", "text/javascript; charset=utf-8"),
    file!("assets/es.js", "text/javascript; charset=utf-8"),
    file!("assets/fr.js", "text/javascript; charset=utf-8"),
    file!("assets/markdown.js", "text/javascript; charset=utf-8"),
    file!("assets/network.js", "text/javascript; charset=utf-8"),
    file!("assets/paste.js", "text/javascript; charset=utf-8"),
    file!("assets/policies.js", "text/javascript; charset=utf-8"),
    file!("assets/roomsview.js", "text/javascript; charset=utf-8"),
    file!("assets/settings.js", "text/javascript; charset=utf-8"),
    file!("assets/shared.js", "text/javascript; charset=utf-8"),
    file!("assets/terms.js", "text/javascript; charset=utf-8"),
];

const ASSETS: [File; 5] = [
    WORKER,
    file!("assets/page.js", "text/javascript; charset=utf-8"),
    file!("assets/page.css", "text/css; charset=utf-8"),
    file!("assets/icon.svg", "image/svg+xml"),
    file!("assets/licenses.txt", "text/plain; charset=utf-8"),
];

/// A file with the version in its references, ready to send.
struct Prepared {
    file: File,
    bytes: Vec<u8>,
    gzipped: Vec<u8>,
    etag: String,
}

/// One version for all files, because scripts import each other.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    let digest = files().fold(Sha256::new(), |digest, file| digest.chain_update(file.bytes));
    hex::encode(&digest.finalize()[..8])
});

/// All files, prepared at the first request.
static PAGE: LazyLock<io::Result<Vec<Prepared>>> = LazyLock::new(|| {
    files().map(|file| Prepared::new(file, with_build_id(file, with_versions(file)))).collect()
});

fn files() -> impl Iterator<Item = File> {
    [INDEX].into_iter().chain(ASSETS).chain(LAZY)
}

/// Adds the version to a file's references to other files.
fn with_versions(file: File) -> Vec<u8> {
    let prefix = if file.name == INDEX.name { "/assets/" } else { "./" };
    let mut text = String::from_utf8_lossy(file.bytes).into_owned();
    for name in files().filter_map(|other| other.name.strip_prefix("assets/")) {
        text = text.replace(&format!("{prefix}{name}"), &format!("{prefix}{name}?v={}", *VERSION));
    }
    text.into_bytes()
}

/// Marks the page in a build without the add-ons, so that the web UI hides them.
fn with_build_id(file: File, bytes: Vec<u8>) -> Vec<u8> {
    if cfg!(feature = "add-ons") || file.name != INDEX.name {
        return bytes;
    }
    let marked_head = r#"<head><meta name="fasti-add-ons" content="none" />"#;
    String::from_utf8_lossy(&bytes).replacen("<head>", marked_head, 1).into_bytes()
}

impl Prepared {
    fn new(file: File, bytes: Vec<u8>) -> io::Result<Self> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(&bytes)?;
        let etag = hex::encode(&Sha256::digest(&bytes)[..8]);
        Ok(Self { file, bytes, gzipped: encoder.finish()?, etag })
    }
}

pub(crate) async fn index(headers: HeaderMap) -> Result<Response, Problem> {
    respond(INDEX.name, None, &headers)
}

pub(crate) async fn asset(
    State(_): State<ServerState>,
    Id(name): Id,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    respond(&format!("assets/{name}"), uri.query(), &headers)
}

fn respond(
    name: &str,
    query: Option<&str>,
    request_headers: &HeaderMap,
) -> Result<Response, Problem> {
    let page = PAGE.as_ref().map_err(|_| Problem::unexpected())?;
    let Some(Prepared { file, bytes, gzipped, etag }) =
        page.iter().find(|prepared| prepared.file.name == name)
    else {
        let detail = format!("the web UI has no file {name}");
        return Err(Problem::new(StatusCode::NOT_FOUND, "unknown-path", detail));
    };

    let version = query.and_then(|query| query.strip_prefix("v="));
    let is_current_version = version == Some(VERSION.as_str());
    // In a page from before an upgrade, this script would start a second copy of the application.
    if version.is_some() && !is_current_version && LAZY.iter().any(|lazy| lazy.name == name) {
        let detail = format!("{name} belongs to another version of the page; reload the page");
        return Err(Problem::new(StatusCode::NOT_FOUND, "unknown-path", detail));
    }

    let mut headers = HeaderMap::from_iter(conditions::etag(etag)?);
    // With `no-cache`, a browser still stores the file, but revalidates it each time.
    let caching = if is_current_version { "max-age=31536000, immutable" } else { "no-cache" };
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(caching));
    headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
    if name == WORKER.name {
        // By default, a service worker controls only the URLs in its own directory.
        headers.insert("service-worker-allowed", HeaderValue::from_static("/"));
    }
    if conditions::is_fresh(request_headers, etag)? {
        return Ok((StatusCode::NOT_MODIFIED, headers).into_response());
    }

    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(file.content_type));
    if takes_gzip(request_headers) {
        headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        return Ok((headers, gzipped.as_slice()).into_response());
    }
    Ok((headers, bytes.as_slice()).into_response())
}

/// Recognizes only the plain `gzip` that browsers send (RFC 9110, section 12.5.3). With a weight, the file is not compressed.
fn takes_gzip(headers: &HeaderMap) -> bool {
    let accepted = headers.get(header::ACCEPT_ENCODING).and_then(|value| value.to_str().ok());
    accepted.is_some_and(|accepted| accepted.split(',').any(|coding| coding.trim() == "gzip"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is built anew may have other files, of which the list here has to know.
    #[test]
    fn the_list_is_what_was_built() {
        let dist = concat!(env!("CARGO_MANIFEST_DIR"), "/../web/dist");
        let names = |folder: &str| -> Vec<String> {
            let entries =
                std::fs::read_dir(format!("{dist}/{folder}")).unwrap().map(Result::unwrap);
            let files = entries.filter(|entry| entry.file_type().unwrap().is_file());
            files.map(|it| format!("{folder}{}", it.file_name().to_str().unwrap())).collect()
        };
        let mut built = [names(""), names("assets/")].concat();
        let mut listed: Vec<&str> = files().map(|file| file.name).collect();
        built.sort();
        listed.sort_unstable();
        assert_eq!(built, listed);
    }

    #[test]
    fn the_first_load_is_small() {
        let is_lazy = |sent: &&Prepared| LAZY.iter().any(|lazy| lazy.name == sent.file.name);
        let (lazy, eager): (Vec<&Prepared>, Vec<&Prepared>) =
            PAGE.as_ref().unwrap().iter().partition(is_lazy);
        let largest_lazy = lazy.iter().map(|sent| sent.gzipped.len()).max().unwrap();
        let bytes = eager.iter().map(|sent| sent.gzipped.len()).sum::<usize>() + largest_lazy;
        assert!(bytes < 150_000, "{bytes} bytes, compressed");
    }

    #[test]
    fn lazy_scripts_load_only_into_their_own_version() {
        let scripts = [ASSETS[1]].into_iter().chain(LAZY).flat_map(with_versions);
        let text = String::from_utf8(scripts.collect()).unwrap();
        let current = format!("v={}", *VERSION);
        for File { name, .. } in LAZY {
            assert!(text.contains(&format!("{}?{current}", name.replace("assets", "."))), "{name}");
            assert!(respond(name, Some(&current), &HeaderMap::new()).is_ok());
            assert!(respond(name, Some("v=older"), &HeaderMap::new()).is_err());
        }
    }
}
