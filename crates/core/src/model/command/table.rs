//! Generates `Command`, `Answer`, `RIGHTS` and the `Request` implementations from the table in `command.rs`.
//!
//! The row `Written(Written) for Publish(PolicyEvent), Put;` becomes:
//!
//! ```text
//! enum Command { Publish(PolicyEvent), Put(Put), .. }
//! enum Answer { Written(Written), .. }
//! impl Request for PolicyEvent { type Answer = Written; .. }
//! impl Request for Put { type Answer = Written; .. }
//! ```
//!
//! `$( .. )*` repeats for each row, and `$($( .. )*)*` for each request of each row. `type_of!` gives a request's type, which by
//! default has the request's name. `RIGHT`, `IS_QUERY` and `DESCRIPTION` come from the request's own `requests!` block.
//!
//! The commands that contain other commands are not in the table. They are written out here and in `wrapping`.

macro_rules! commands {
    ($(
        $(#[doc = $doc:literal])*
        $answer:ident($answer_type:ty) for $($name:ident $(($type:ident))?),+;
    )*) => {
        /// Any request to the core. Make one with `From`.
        #[derive(Clone, Debug)]
        #[non_exhaustive]
        #[allow(clippy::large_enum_variant, reason = "a command is moved once, to its handler")]
        pub enum Command {
            /// A command on behalf of a user, who is named in the entries that it writes.
            By {
                /// The user.
                person: Person,
                /// The command.
                command: Box<Command>,
            },
            /// See [`Once`].
            Once {
                /// Identifies the command across retries.
                key: IdempotencyKey,
                /// The command.
                command: Box<Command>,
            },
            /// See [`WithEffects`].
            WithEffects(Box<Command>),
            /// See [`WithReason`].
            WithReason(Reason, Box<Command>),
            /// See [`DryRun`].
            DryRun(Vec<Command>),
            $($(
                #[allow(missing_docs, reason = "the request's type has the documentation")]
                $name(type_of!($name $($type)?)),
            )*)*
        }

        /// The response to any request. [`Request::from_reply`] extracts the typed one.
        #[derive(Clone, Debug)]
        #[non_exhaustive]
        pub enum Answer {
            /// The inner command's response, and its effects.
            WithEffects(Box<Outcome<Answer>>),
            /// One for each command.
            DryRun(Vec<Reply>),
            $($(#[doc = $doc])* $answer($answer_type),)*
        }

        // The conversions of each request, and of its response.
        $($(
            impl From<type_of!($name $($type)?)> for Command {
                fn from(request: type_of!($name $($type)?)) -> Self {
                    Self::$name(request)
                }
            }

            impl Request for type_of!($name $($type)?) {
                type Answer = $answer_type;

                fn from_reply(reply: Reply) -> Result<$answer_type, CommandError> {
                    match reply? {
                        Answer::$answer(answer) => Ok(answer),
                        _ => Err(unexpected_response()),
                    }
                }
            }
        )*)*

        impl Command {
            /// Passes the request to the handler for its type.
            pub(crate) fn route<H>(self, handler: &mut H, actor: &Actor) -> Reply
            where
                H: WrapperHandler $($(+ Handler<type_of!($name $($type)?)>)*)*,
            {
                match self {
                    Self::By { person, command } => handler.by_user(person, *command),
                    Self::Once { key, command } => handler.once(actor, key, *command),
                    Self::WithEffects(command) => handler.with_effects(actor, *command),
                    Self::WithReason(reason, command) => handler.with_reason(actor, reason, *command),
                    Self::DryRun(commands) => handler.dry_run(actor, commands),
                    $($(Self::$name(request) => handler.handle(actor, request).map(Answer::$answer),)*)*
                }
            }

            /// Whether it is known to change nothing, neither in the log nor in the node's own data.
            pub fn is_query(&self) -> bool {
                match self {
                    Self::By { command, .. } => command.is_query(),
                    Self::Once { .. } | Self::WithEffects(_) | Self::WithReason(..) | Self::DryRun(_) => false,
                    $($(Self::$name(_) => <type_of!($name $($type)?)>::IS_QUERY,)*)*
                }
            }

            /// The office role that it requires.
            pub fn right(&self) -> Right {
                match self {
                    Self::By { command, .. } | Self::Once { command, .. } => command.right(),
                    Self::WithEffects(command) | Self::WithReason(_, command) => command.right(),
                    Self::DryRun(commands) => commands.iter().map(Self::right).max().unwrap_or(Right::Anyone),
                    $($(Self::$name(_) => <type_of!($name $($type)?)>::RIGHT,)*)*
                }
            }
        }

        /// Every request: its name, the office role that it requires, and its description.
        pub const RIGHTS: &[(&str, Right, &str)] = &[$($((
            stringify!($name),
            <type_of!($name $($type)?)>::RIGHT,
            <type_of!($name $($type)?)>::DESCRIPTION,
        ),)*)*];
    };
}
