//! The envelope in which every request reaches the core.

use fasti_base::person::{Person, PersonRole};

use super::{Command, IdempotencyKey, Reason, Right, SeenFields};

/// A request, with its user and its options.
///
/// ```
/// use fasti_model::command::{Call, Reason, Revoke, WriteOptions};
///
/// let options = WriteOptions::from(Reason::new("Repealed by Act 12")?);
/// let call = Call::write(Revoke { policy: "YSP-2024".into() }, options);
/// # Ok::<(), fasti_base::error::CommandError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Call {
    /// The user whose role must allow the request, and who is named in its entries. `None` for the node itself.
    pub user: Option<Person>,
    /// Whether each response is an [`Outcome`](super::Outcome), which also has the effects on policies.
    pub reports_effects: bool,
    /// The request, or those of a dry run.
    pub work: Work,
}

/// The requests of a [`Call`], and whether they take effect.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "boxing would allocate for each request")]
pub enum Work {
    /// Carries out one request.
    Run(Task),
    /// Carries out requests in order on a copy of the node's state, and discards the copy.
    ///
    /// Each request gets the same response as in a real run, except that a [`Written`](fasti_base::error::Written) has no entry and the
    /// current ETag. [`Answer::into_predictions`](super::Answer::into_predictions) extracts the responses.
    DryRun(Vec<Task>),
}

/// One request with its options.
#[derive(Clone, Debug)]
pub struct Task {
    /// The request.
    pub command: Command,
    /// Its keys, reason and confirmation.
    pub options: WriteOptions,
}

/// The options of one write. By default, it has none.
#[derive(Clone, Debug, Default)]
pub struct WriteOptions {
    /// The caller's key for a request that creates something, which is then carried out at most once. Failed requests are not
    /// remembered.
    pub key: Option<IdempotencyKey>,
    /// A second key, from [a CloudEvent's own ID](IdempotencyKey::of_cloud_event). A request is a retry if either key is known.
    pub event_key: Option<IdempotencyKey>,
    /// Stored in the write's first entry about each policy. A rejection has its own reason, and is refused with a second one.
    pub reason: Reason,
    /// Accepts the effects for which the write would otherwise fail with
    /// [`NeedsConfirmation`](fasti_base::error::CommandError::NeedsConfirmation).
    pub confirm: bool,
    /// A precondition on a policy, for a request that has none of its own.
    pub seen: Option<crate::SeenPolicy>,
    /// A precondition on the fields of a calendar, an office or a conflict.
    pub seen_fields: SeenFields,
}

impl Call {
    /// A request of the node itself, without options.
    pub fn new(request: impl Into<Command>) -> Self {
        Self::with_options(request, WriteOptions::default())
    }

    /// A user's request, without options.
    pub fn by(user: Person, request: impl Into<Command>) -> Self {
        Self { user: Some(user), ..Self::new(request) }
    }

    /// A request that gets its plain response.
    pub fn with_options(request: impl Into<Command>, options: WriteOptions) -> Self {
        Self { user: None, reports_effects: false, work: Work::Run(Task::new(request, options)) }
    }

    /// A write that reports its effects. [`Outcome::from_reply`](super::Outcome::from_reply) extracts the response.
    pub fn write(request: impl Into<Command>, options: WriteOptions) -> Self {
        Self { reports_effects: true, ..Self::with_options(request, options) }
    }

    /// A [dry run](Work::DryRun) whose requests get their plain responses.
    pub fn dry_run(tasks: Vec<Task>) -> Self {
        Self { user: None, reports_effects: false, work: Work::DryRun(tasks) }
    }

    /// [Confirms](WriteOptions::confirm) each of its requests.
    #[must_use]
    pub fn confirmed(mut self) -> Self {
        let tasks = match &mut self.work {
            Work::Run(task) => std::slice::from_mut(task),
            Work::DryRun(tasks) => tasks.as_mut_slice(),
        };
        for task in tasks {
            task.options.confirm = true;
        }
        self
    }

    /// Whether it is known to change nothing, neither in the log nor in the node's own data.
    pub fn is_query(&self) -> bool {
        match &self.work {
            Work::Run(Task { command, options }) => {
                command.is_query() && options.is_empty() && !self.reports_effects
            }
            Work::DryRun(_) => false,
        }
    }

    /// Whether it has a request that writes to the log, which requires membership.
    pub fn writes(&self) -> bool {
        self.commands().any(Command::writes)
    }

    /// The office role that it requires.
    pub fn right(&self) -> Right {
        self.commands().map(Command::right).max().unwrap_or(Right::Anyone)
    }

    /// The lowest role that its user may have.
    pub fn user_role(&self) -> PersonRole {
        self.commands().map(Command::user_role).max().unwrap_or(PersonRole::Reader)
    }

    /// Its requests, in order.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        let tasks = match &self.work {
            Work::Run(task) => std::slice::from_ref(task),
            Work::DryRun(tasks) => tasks.as_slice(),
        };
        tasks.iter().map(|task| &task.command)
    }
}

impl Task {
    /// Pairs a request with its options.
    pub fn new(request: impl Into<Command>, options: WriteOptions) -> Self {
        Self { command: request.into(), options }
    }
}

impl WriteOptions {
    /// The options of a write that has only a [confirmation](Self::confirm).
    pub fn confirmed() -> Self {
        Self { confirm: true, ..Self::default() }
    }

    /// A confirmation does not count, because it cannot make a query write.
    fn is_empty(&self) -> bool {
        self.key.is_none() && self.event_key.is_none() && self.reason.0.is_empty()
    }
}

impl From<SeenFields> for WriteOptions {
    fn from(seen_fields: SeenFields) -> Self {
        Self { seen_fields, ..Self::default() }
    }
}

impl From<Reason> for WriteOptions {
    fn from(reason: Reason) -> Self {
        Self { reason, ..Self::default() }
    }
}
