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
            $($(
                #[allow(missing_docs, reason = "the request's type has the documentation")]
                $name(type_of!($name $($type)?)),
            )*)*
        }

        /// The response to any request. [`Request::from_reply`] extracts the typed one.
        #[derive(Clone, Debug)]
        #[non_exhaustive]
        pub enum Answer {
            /// The response with its effects, for a [`Call`] that reports them.
            Outcome(Box<Outcome<Answer>>),
            /// One for each request of a dry run.
            Predictions(Vec<Reply>),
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
            pub fn route<H>(self, handler: &mut H, actor: &Actor) -> Reply
            where
                H: $($(Handler<type_of!($name $($type)?)> +)*)*,
            {
                match self {
                    $($(Self::$name(request) => handler.handle(actor, request).map(Answer::$answer),)*)*
                }
            }

            /// Whether it is known to change nothing, neither in the log nor in the node's own data.
            pub fn is_query(&self) -> bool {
                match self {
                    $($(Self::$name(_) => <type_of!($name $($type)?)>::IS_QUERY,)*)*
                }
            }

            /// The office role that it requires.
            pub fn right(&self) -> Right {
                match self {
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
