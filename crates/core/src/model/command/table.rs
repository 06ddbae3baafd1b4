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
        /// Every request. It is private, so that it can grow. Other crates hold it as a [`Call`].
        #[derive(Clone, Debug)]
        #[expect(clippy::large_enum_variant, reason = "the largest request has released fields, which cannot be boxed")]
        pub(crate) enum Command {
            /// Runs on behalf of a user.
            By { person: Requester, command: Box<Command> },
            Once { key: IdempotencyKey, command: Box<Command> },
            WithEffects(Box<Command>),
            WithReason(String, Box<Command>),
            DryRun(Vec<Command>),
            $($($name(type_of!($name $($type)?)),)*)*
        }

        /// Every response.
        #[derive(Clone, Debug)]
        pub(crate) enum Answer {
            WithEffects(Box<Outcome<Answer>>),
            DryRun(Vec<Reply>),
            $($(#[doc = $doc])* $answer($answer_type),)*
        }

        // The conversions of each request, and of its response.
        $($(
            impl From<type_of!($name $($type)?)> for compat::Command {
                fn from(request: type_of!($name $($type)?)) -> Self {
                    request.into_call().into()
                }
            }

            impl Request for type_of!($name $($type)?) {
                type Answer = $answer_type;

                fn into_call(self) -> Call {
                    Call(Command::$name(self))
                }

                fn from_response(response: Response) -> Result<$answer_type, CommandError> {
                    match response.0? {
                        Answer::$answer(answer) => Ok(answer),
                        _ => Err(call::unexpected_response()),
                    }
                }

                fn answer(answer: $answer_type) -> compat::Answer {
                    compat::Answer::pack(Answer::$answer(answer))
                }

                fn from_reply(reply: compat::Reply) -> Result<$answer_type, CommandError> {
                    Self::from_response(reply.into())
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
                    Self::WithReason(text, command) => handler.with_reason(actor, text, *command),
                    Self::DryRun(commands) => handler.dry_run(actor, commands),
                    $($(Self::$name(request) => handler.handle(actor, request).map(Answer::$answer),)*)*
                }
            }

            /// Whether it is known to change nothing.
            fn is_query(&self) -> bool {
                match self {
                    Self::By { command, .. } => command.is_query(),
                    Self::Once { .. } | Self::WithEffects(_) | Self::WithReason(..) | Self::DryRun(_) => false,
                    $($(Self::$name(_) => <type_of!($name $($type)?)>::IS_QUERY,)*)*
                }
            }

            /// The office role that it requires.
            fn right(&self) -> Right {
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
