//! The commands' HTTP client. It finds the running node through `node.json`, the file in the data directory with the node's
//! address and API token.
//!
//! Requests return the response's JSON, which `--json` prints. For text, a command [`read`]s it into a type: see
//! [`super::response`].
//!
//! If the node refuses a write until it is confirmed, the client asks the user and sends it again. Commands need no code for that.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use fasti_api::path_segment;
use fasti_calendar::encoding::one_line;
use fasti_runtime::folder::{NodeFile, keys, local, startup};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use ureq::http::{Request, Response};
use ureq::{Agent, AsSendBody, Body};

use crate::cli::ask;

/// Short, because the node is on this machine.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Commits take milliseconds; a disk or a queue may be slow.
const TIMEOUT: Duration = Duration::from_secs(60);

/// For requests that read all events or the whole log.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(1800);

/// A page of events is at most a few hundred MiB.
const RESPONSE_BYTES_MAX: u64 = 512 * 1024 * 1024;

const NEEDS_CONFIRMATION: &str = "urn:fasti:problem:needs-confirmation";

const UNKNOWN_PID: u32 = 0;

const UNCONFIRMED: &str = "nothing was changed, because the request needs a confirmation; to accept these effects, add --yes";

/// No node responds in this directory.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotRunning {
    #[error("no node is running in {0}\nstart it: fasti run --dir {0}")]
    Stopped(PathBuf),
    #[error("the node in {0} is starting; try again when it has loaded its database")]
    Starting(PathBuf),
}

/// The body of an error response (RFC 9457).
#[derive(Deserialize)]
pub(crate) struct Problem {
    #[cfg(feature = "add-ons")]
    pub(crate) status: Option<u16>,
    #[serde(rename = "type")]
    kind: Option<String>,
    detail: String,
    hint: Option<String>,
    path: Option<String>,
    #[serde(default)]
    warnings: Vec<String>,
    #[serde(default)]
    warning_codes: Vec<String>,
}

/// The node refused a request.
#[derive(Debug, thiserror::Error)]
#[error("{detail}")]
pub(crate) struct Refused {
    /// The HTTP status.
    pub(crate) status: u16,
    /// The problem type (RFC 9457, 3.1.1).
    pub(crate) kind: String,
    detail: String,
    /// The invalid field, as a JSON Pointer without the leading slash.
    pub(crate) path: Option<String>,
    /// The effects that need a confirmation.
    pub(crate) warnings: Vec<String>,
    /// The kind of each.
    pub(crate) warning_codes: Vec<String>,
}

impl Refused {
    pub(crate) fn new(status: u16, problem: Problem) -> Self {
        let kind = problem.kind.unwrap_or_else(|| "about:blank".into());
        let own_hint = hint(kind.trim_start_matches("urn:fasti:problem:"));
        let detail = match own_hint.or(problem.hint.as_deref()) {
            Some(hint) => format!("{}; {hint}", problem.detail),
            None => problem.detail,
        };
        let Problem { path, warnings, warning_codes, .. } = problem;
        // It can quote users' text.
        let mut refused =
            Self { status, kind, detail: one_line(&detail), path, warnings, warning_codes };
        if refused.needs_confirmation() {
            refused.detail = format!("{UNCONFIRMED}\n{}", refused.effect_lines().trim_end());
        }
        refused
    }

    /// The effects that need a confirmation, each on a line.
    fn effect_lines(&self) -> String {
        self.warnings.iter().map(|effect| format!("- {}\n", one_line(effect))).collect()
    }

    /// The refusal that the node would give a single request with these effects.
    #[cfg(feature = "add-ons")]
    pub(crate) fn unconfirmed(effects: Vec<fasti_base::warning::Warning>) -> Self {
        use fasti_base::error::CommandError;
        use fasti_base::warning::WarningList as _;

        let problem = Problem {
            status: Some(409),
            kind: Some(NEEDS_CONFIRMATION.into()),
            warnings: effects.texts(),
            warning_codes: effects.codes().into_iter().map(str::to_owned).collect(),
            detail: CommandError::NeedsConfirmation(effects).to_string(),
            hint: None,
            path: None,
        };
        Self::new(409, problem)
    }

    pub(crate) fn needs_confirmation(&self) -> bool {
        self.kind == NEEDS_CONFIRMATION
    }

    /// Succeeds if the request only needs a confirmation, and the user gives one at a terminal.
    pub(crate) fn ask(self) -> anyhow::Result<()> {
        if !self.needs_confirmation() || !ask::has_terminal() {
            return Err(self.into());
        }
        ask::confirm_effects(&self.effect_lines(), "Continue?")
    }

    /// The HTTP status, if the error is a refusal.
    pub(crate) fn status_of(error: &anyhow::Error) -> Option<u16> {
        error.downcast_ref::<Self>().map(|refused| refused.status)
    }
}

/// The command that helps with a problem. It replaces the node's own hint.
fn hint(problem: &str) -> Option<&'static str> {
    Some(match problem {
        "unknown-event" => "see `fasti event list`",
        "unknown-policy" => "see `fasti policy list`",
        "unknown-conflict" => "see `fasti conflicts`",
        "unknown-resource" => "see `fasti resource list`",
        "ambiguous-resource" => "use its ID; see `fasti resource list --json`",
        "unknown-system" => {
            "`fasti subscription list` shows its own, and `fasti status` those of all offices"
        }
        "not-owed" => {
            "`fasti subscription deliveries` lists pending deliveries, and `fasti subscription replay` sends an event again"
        }
        "unknown-member" | "admin-only" | "approver-only" => {
            "see `fasti member list` for offices and their roles"
        }
        "offices-outdated" => "upgrade them first, or add --force to proceed without them",
        "four-eyes" => {
            "ask another approver, such as a user at this office (`fasti user add NAME --role approver`); `fasti policy \
             four-eyes off` allows self-approval"
        }
        _ => return None,
    })
}

const OTHER_VERSION: &str =
    "cannot read the node's response, because it runs another version of fasti; restart it";

/// Reads a response, or a part of one, as a type.
pub(crate) fn read<T: DeserializeOwned>(response: &Value) -> anyhow::Result<T> {
    T::deserialize(response).context(OTHER_VERSION)
}

/// Like [`read`], from the JSON's text.
fn parse<T: DeserializeOwned>(json: &str) -> anyhow::Result<T> {
    serde_json::from_str(json).context(OTHER_VERSION)
}

/// A page of a list. Each route has the items under a field of its own, and `next` continues the list.
#[derive(Deserialize)]
struct Page(BTreeMap<String, Box<RawValue>>);

impl Page {
    /// A missing field counts as null.
    fn field<T: DeserializeOwned>(&self, name: &str) -> anyhow::Result<T> {
        let json = self.0.get(name).map_or("null", |json| json.get());
        parse(json)
    }

    /// The path of the following page of the list at `path`.
    fn next_path(&self, path: &str) -> anyhow::Result<Option<String>> {
        let next: Option<String> = self.field("next")?;
        Ok(next.map(|next| format!("{path}&after={}", path_segment(&next))))
    }
}

/// `&name=value` for each parameter that has a value.
pub(crate) fn parameters(all: &[(&str, Option<&str>)]) -> String {
    all.iter()
        .filter_map(|&(name, value)| Some(format!("&{name}={}", path_segment(value?))))
        .collect()
}

/// The path of a write, with the parameter for a dry run if one is wanted.
pub(crate) fn write_path(path: &str, dry_run: bool) -> String {
    format!("{path}{}", if dry_run { "?dry_run=true" } else { "" })
}

/// Like [`write_path`], for a write whose body has no member for its reason.
pub(crate) fn explained_path(path: &str, dry_run: bool, reason: Option<&str>) -> String {
    let query = parameters(&[("dry_run", dry_run.then_some("true")), ("reason", reason)]);
    format!("{path}{}", query.replacen('&', "?", 1))
}

/// The path of a write that its author has confirmed.
fn confirmed_path(path: &str) -> String {
    format!("{path}{}confirm=true", if path.contains('?') { '&' } else { '?' })
}

/// The response to a cancellation. Its body is the event itself, so the other facts come in headers.
pub(crate) struct Canceled {
    pub(crate) body: Value,
    pub(crate) etag: String,
    pub(crate) effects: Option<String>,
    pub(crate) warning: Option<String>,
}

/// A connection to the running node.
#[derive(Clone)]
pub(crate) struct Client {
    agent: Agent,
    node: NodeFile,
    dir: PathBuf,
    /// Whether the user has confirmed every write in advance, as with `--yes`.
    is_confirmed: bool,
    /// Whether lists may leave out long texts.
    omits_texts: bool,
}

impl Client {
    /// Finds the node that runs in this directory.
    pub(crate) fn open(dir: &Path) -> anyhow::Result<Self> {
        Self::find(dir)?.ok_or_else(|| not_running(dir))
    }

    /// Like [`Self::open`], but `None` if the directory shows no running node.
    pub(crate) fn find(dir: &Path) -> anyhow::Result<Option<Self>> {
        let node = match NodeFile::read(dir) {
            Ok(node) => node,
            Err(error) if error.kind() == io::ErrorKind::NotFound => match unlisted(dir)? {
                Some(node) => node,
                None => return Ok(None),
            },
            Err(error) => {
                let file = dir.join("node.json");
                return Err(error).context(format!("cannot read {}", file.display()));
            }
        };

        // An error response has its problem in the body. The environment's proxy is not for requests to this machine.
        let config = Agent::config_builder()
            .http_status_as_error(false)
            .proxy(None)
            .timeout_connect(Some(CONNECT_TIMEOUT))
            .timeout_global(Some(TIMEOUT));
        let agent = match &node.socket {
            Some(socket) => local::agent(socket, config.build()),
            None => node.agent(config.build())?,
        };
        Ok(Some(Self { agent, node, dir: dir.into(), is_confirmed: false, omits_texts: false }))
    }

    /// A client that confirms its writes without asking.
    pub(crate) fn confirmed(&self) -> Self {
        Self { is_confirmed: true, ..self.clone() }
    }

    /// A client for lists of which a command shows one line for each item.
    pub(crate) fn without_texts(&self) -> Self {
        Self { omits_texts: true, ..self.clone() }
    }

    /// Whether commands must skip their own questions too.
    pub(crate) fn is_confirmed(&self) -> bool {
        self.is_confirmed
    }

    /// Makes a request. If it needs a confirmation, and the user gives one at a terminal, makes it again.
    fn confirming<T>(
        &self,
        method: &str,
        path: &str,
        request: impl Fn(&str) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        if self.is_confirmed && method != "GET" {
            return request(&confirmed_path(path));
        }
        let error = match request(path) {
            Ok(response) => return Ok(response),
            Err(error) => error,
        };

        // A dry run predicts the refusal.
        if path.contains("dry_run=true") {
            return Err(error);
        }
        error.downcast::<Refused>()?.ask()?;
        request(&confirmed_path(path))
    }

    /// The origin for links, such as `https://calendar.example.org`. It is the node's public one, if it has any.
    pub(crate) fn address(&self) -> &str {
        self.node.address.as_ref().unwrap_or(&self.node.http)
    }

    pub(crate) fn get(&self, path: &str) -> anyhow::Result<Value> {
        self.ask("GET", path, None, None).map(|(json, _)| json)
    }

    /// Like [`Self::get`], for a response that is not printed as JSON. It parses only the fields that `T` names.
    pub(crate) fn fetch<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<T> {
        let (json, _) = self.decode::<Box<RawValue>>(self.send("GET", path, None, None)?)?;
        parse(json.get())
    }

    /// Like [`Self::get`], for a request that reads the whole log, which can take minutes.
    pub(crate) fn search(&self, path: &str) -> anyhow::Result<Value> {
        self.run_long(self.request("GET", path).body(())?)
    }

    /// The items under `field` in all pages of a list. `path` must have a query, which may be empty.
    pub(crate) fn all<T: DeserializeOwned>(
        &self,
        path: &str,
        field: &str,
    ) -> anyhow::Result<Vec<T>> {
        let mut all = Vec::new();
        self.each(path, field, |item| {
            all.push(item);
            Ok(())
        })?;
        Ok(all)
    }

    /// Like [`Self::all`], but holds only one page at a time.
    pub(crate) fn each<T: DeserializeOwned>(
        &self,
        path: &str,
        field: &str,
        mut visit: impl FnMut(T) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let mut next_path = Some(path.to_owned());
        while let Some(page_path) = next_path {
            let page: Page = self.fetch(&page_path)?;
            next_path = page.next_path(path)?;
            page.field::<Vec<T>>(field)?.into_iter().try_for_each(&mut visit)?;
        }
        Ok(())
    }

    /// A list's last page, with the items of all pages. In a `backward` list, each page precedes the previous one.
    pub(crate) fn joined(&self, path: &str, field: &str, backward: bool) -> anyhow::Result<Value> {
        let mut all = Vec::new();
        let mut json: Box<RawValue> = self.fetch(path)?;
        loop {
            let page: Page = parse(json.get())?;
            let at = if backward { 0 } else { all.len() };
            all.splice(at..at, page.field::<Vec<Value>>(field)?);
            let Some(next) = page.next_path(path)? else { break };
            json = self.fetch(&next)?;
        }

        let mut last: Value = parse(json.get())?;
        last[field] = Value::Array(all);
        Ok(last)
    }

    /// Sends a request that makes the node scan all events.
    pub(crate) fn scan(
        &self,
        method: &str,
        path: &str,
        body: &impl Serialize,
    ) -> anyhow::Result<Value> {
        self.confirming(method, path, |path| {
            let request = self.request(method, path).header("content-type", "application/json");
            self.run_long(request.body(serde_json::to_string(body)?)?)
        })
    }

    /// Like [`Self::scan`], for a POST whose response is not JSON and can have any length.
    pub(crate) fn scan_stream(
        &self,
        path: &str,
        body: &Value,
    ) -> anyhow::Result<impl io::Read + use<>> {
        let request = self.request("POST", path).header("content-type", "application/json");
        match self.send_long(request.body(body.to_string())?)? {
            response if response.status().is_success() => Ok(response.into_body().into_reader()),
            response => Err(self.failure(response)),
        }
    }

    /// Posts a file's content.
    pub(crate) fn upload(&self, path: &str, content: &[u8]) -> anyhow::Result<Value> {
        self.confirming("POST", path, |path| {
            let request = self.request("POST", path);
            let request = request.header("content-type", "application/octet-stream");
            self.run_long(request.body(content)?)
        })
    }

    fn run_long(&self, request: Request<impl AsSendBody>) -> anyhow::Result<Value> {
        self.decode(self.send_long(request)?).map(|(json, _)| json)
    }

    fn send_long(&self, request: Request<impl AsSendBody>) -> anyhow::Result<Response<Body>> {
        let request = self.agent.configure_request(request).timeout_global(Some(SEARCH_TIMEOUT));
        self.agent.run(request.build()).map_err(|error| self.no_response(error))
    }

    pub(crate) fn post(&self, path: &str, body: &Value) -> anyhow::Result<Value> {
        self.ask("POST", path, None, Some(body)).map(|(json, _)| json)
    }

    pub(crate) fn put(&self, path: &str, body: &Value) -> anyhow::Result<Value> {
        self.ask("PUT", path, None, Some(body)).map(|(json, _)| json)
    }

    pub(crate) fn patch(&self, path: &str, body: &Value) -> anyhow::Result<Value> {
        self.ask("PATCH", path, None, Some(body)).map(|(json, _)| json)
    }

    pub(crate) fn delete(&self, path: &str) -> anyhow::Result<Value> {
        self.ask("DELETE", path, None, None).map(|(json, _)| json)
    }

    /// Like [`Self::get`], for a response that is not JSON.
    pub(crate) fn text(&self, path: &str) -> anyhow::Result<String> {
        match self.agent.run(self.request("GET", path).body(())?) {
            Ok(mut response) if response.status().is_success() => {
                Ok(response.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_string()?)
            }
            Ok(response) => Err(self.failure(response)),
            Err(error) => Err(self.no_response(error)),
        }
    }

    /// Opens a response whose body has no limit on its size or time. `None` if the node is not running.
    pub(crate) fn stream(&self, path: &str) -> anyhow::Result<Option<impl io::Read + use<>>> {
        let request = self.request("GET", path).body(())?;
        let request = self
            .agent
            .configure_request(request)
            .timeout_global(None)
            .timeout_recv_response(Some(TIMEOUT))
            .build();
        match self.agent.run(request) {
            Ok(response) if response.status().is_success() => {
                Ok(Some(response.into_body().into_reader()))
            }
            Ok(response) => Err(self.failure(response)),
            Err(error) if is_not_listening(&error) => Ok(None),
            Err(error) => Err(self.no_response(error)),
        }
    }

    fn request(&self, method: &str, path: &str) -> ureq::http::request::Builder {
        let request = Request::builder()
            .method(method)
            .uri(match &self.node.socket {
                Some(_) => format!("http://127.0.0.1{path}"),
                None => format!("{}{path}", self.node.http),
            })
            .header("authorization", format!("Bearer {}", self.node.token))
            // A program may use the same token. This tells the node that a user means each value, even a repeated one.
            .header("x-requested-with", "fasti");
        if self.omits_texts { request.header("prefer", "omit-texts") } else { request }
    }

    fn failure(&self, response: Response<Body>) -> anyhow::Error {
        let unexpected = || anyhow!("unexpected response from the node at {}", self.node.http);
        self.decode::<Value>(response).err().unwrap_or_else(unexpected)
    }

    /// The error for a request that got no response.
    fn no_response(&self, error: ureq::Error) -> anyhow::Error {
        if is_not_listening(&error) {
            return not_running(&self.dir);
        }
        let node = match &self.node {
            NodeFile { pid: UNKNOWN_PID, .. } => format!("in {}", self.dir.display()),
            NodeFile { http, pid, .. } => format!("at {http} (process {pid})"),
        };
        anyhow::Error::new(error).context(format!("the node {node} is not responding"))
    }

    /// Sends any request. Returns the response's JSON and its ETag, which has no quotes and is empty if there is none.
    /// `if_match` may have quotes.
    pub(crate) fn ask(
        &self,
        method: &str,
        path: &str,
        if_match: Option<&str>,
        body: Option<&Value>,
    ) -> anyhow::Result<(Value, String)> {
        self.confirming(method, path, |path| self.decode(self.send(method, path, if_match, body)?))
    }

    /// Like [`Self::post`]. If the user is asked for a confirmation, it holds only while the event keeps this ETag.
    pub(crate) fn post_as_shown(
        &self,
        path: &str,
        etag: &str,
        body: &Value,
    ) -> anyhow::Result<Value> {
        self.confirming("POST", path, |sent_path| {
            let follows_question = !self.is_confirmed && sent_path != path;
            let response =
                self.send("POST", sent_path, follows_question.then_some(etag), Some(body))?;
            Ok(self.decode::<Value>(response)?.0)
        })
    }

    /// Cancels the event at this path.
    pub(crate) fn cancel(&self, path: &str, if_match: Option<&str>) -> anyhow::Result<Canceled> {
        self.confirming("DELETE", path, |path| {
            let response = self.send("DELETE", path, if_match, None)?;
            let effects = header(&response, "fasti-effects").map(str::to_owned);
            let warning = header(&response, "fasti-warning").map(str::to_owned);
            let (body, etag) = self.decode(response)?;
            Ok(Canceled { body, etag, effects, warning })
        })
    }

    fn send(
        &self,
        method: &str,
        path: &str,
        if_match: Option<&str>,
        body: Option<&Value>,
    ) -> anyhow::Result<Response<Body>> {
        let mut request = self.request(method, path);
        if let Some(etag) = if_match {
            request = request.header("if-match", format!("\"{}\"", etag.trim_matches('"')));
        }
        if body.is_some() {
            request = request.header("content-type", "application/json");
        }
        let text = body.map(Value::to_string).unwrap_or_default();
        self.agent.run(request.body(text)?).map_err(|error| self.no_response(error))
    }

    /// The JSON and the ETag of a successful response. Any other response is an error.
    fn decode<T: DeserializeOwned>(
        &self,
        mut response: Response<Body>,
    ) -> anyhow::Result<(T, String)> {
        let status = response.status();
        let etag = header(&response, "etag").unwrap_or_default().trim_matches('"').to_owned();
        let text = response.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_string()?;

        if status.is_success() {
            let text = if text.is_empty() { "null" } else { &text };
            if let Ok(json) = serde_json::from_str(text) {
                return Ok((json, etag));
            }
        } else if let Ok(problem) = serde_json::from_str(&text) {
            return Err(Refused::new(status.as_u16(), problem).into());
        }
        Err(anyhow!(
            "the server at {} ({status}) is not a Fasti node; start yours: fasti run --dir {}",
            self.node.http,
            self.dir.display()
        ))
    }
}

fn header<'a>(response: &'a Response<Body>, name: &str) -> Option<&'a str> {
    response.headers().get(name)?.to_str().ok()
}

/// A node that started on a full disk has no `node.json`, but its socket needs no space. Links get a placeholder for its address.
fn unlisted(dir: &Path) -> anyhow::Result<Option<NodeFile>> {
    let Some(socket) = local::live_socket(dir) else { return Ok(None) };
    if startup::is_in_progress(dir) {
        return Ok(None);
    }
    Ok(keys::find_token(dir)?.map(|token| NodeFile {
        http: "http://ADDRESS".into(),
        socket: Some(socket),
        address: None,
        certificate: None,
        token: token.to_string(),
        listen: Vec::new(),
        pid: UNKNOWN_PID,
    }))
}

fn is_not_listening(error: &ureq::Error) -> bool {
    match error {
        ureq::Error::Io(error) => {
            matches!(error.kind(), io::ErrorKind::ConnectionRefused | io::ErrorKind::NotFound)
        }
        ureq::Error::ConnectionFailed => true,
        _ => false,
    }
}

fn not_running(dir: &Path) -> anyhow::Error {
    let state =
        if startup::is_in_progress(dir) { NotRunning::Starting } else { NotRunning::Stopped };
    state(dir.to_owned()).into()
}
