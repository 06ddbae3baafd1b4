//! Generates `Command`, `Answer`, `RIGHTS` and the `Request` implementations from one table.
//!
//! The table is in `command.rs`. Each row is `Response(Type) for RequestA, RequestB(ItsType);`: a variant of `Answer`, and the
//! requests that get it. `type_of!` gives a request's type, which by default has the request's name.

macro_rules! commands {
    ($(
        $(#[doc = $found:literal])*
        $answer:ident($answered:ty) for $($name:ident $(($type:ident))?),+;
    )*) => {
        /// Every request. It is private, so that it can grow. Other crates hold it as a [`Call`].
        #[derive(Clone, Debug)]
        #[expect(clippy::large_enum_variant, reason = "the largest request has released fields, which cannot be boxed")]
        pub(crate) enum Command {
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
            $($(#[doc = $found])* $answer($answered),)*
        }

        $($(
            impl From<type_of!($name $($type)?)> for compat::Command {
                fn from(request: type_of!($name $($type)?)) -> Self {
                    request.into_call().into()
                }
            }

            impl Request for type_of!($name $($type)?) {
                type Answer = $answered;

                fn into_call(self) -> Call {
                    Call(Command::$name(self))
                }

                fn from_response(response: Response) -> Result<$answered, CommandError> {
                    match response.0? {
                        Answer::$answer(answer) => Ok(answer),
                        _ => Err(call::unexpected_response()),
                    }
                }

                fn answer(answer: $answered) -> compat::Answer {
                    compat::Answer::pack(Answer::$answer(answer))
                }

                fn from_reply(reply: compat::Reply) -> Result<$answered, CommandError> {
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

            fn is_query(&self) -> bool {
                match self {
                    Self::By { command, .. } => command.is_query(),
                    Self::Once { .. } | Self::WithEffects(_) | Self::WithReason(..) | Self::DryRun(_) => false,
                    $($(Self::$name(_) => <type_of!($name $($type)?)>::IS_QUERY,)*)*
                }
            }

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
