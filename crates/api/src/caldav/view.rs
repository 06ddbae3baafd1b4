//! The resources under `/dav/` in one database snapshot.
//!
//! A [`DavPath`] is a parsed path. A [`View`] resolves it to a [`Resource`], if that exists and the caller may see it.
//! Handlers get a view from their request's [`Context`], either once (`read`) or for each piece of a long response (`stream`).
//!
//! Users and bookable resources, such as rooms, appear as WebDAV principals. Each local user has an inbox and an outbox for
//! scheduling.

use std::time::Instant;

use axum::response::Response;
use fasti_base::disk::DiskError;
use fasti_base::error::Object;
use fasti_base::person::PersonRole;
use fasti_calendar::Kind;
use fasti_events::address;
use fasti_model::command::ResourceView;
use fasti_policy::POLICIES;
use fasti_query::{ItemHead, Reader};

use super::event::Event;
use super::inbox::{self, Message};
use super::multistatus::{self, Multistatus};
use super::path::DavPath;
use super::request::{Context, Refusal};
use super::xml::{DAV, Name};
use crate::client::{PIECE_BYTES, PIECE_TIME, Rest};

/// A database snapshot as one request's caller sees it.
pub(crate) struct View<'a> {
    pub(crate) reader: Reader<'a>,
    pub(crate) context: &'a Context,
    /// Whether both this office and the user may write events.
    pub(crate) may_write: bool,
    /// Whether the user may at least respond and keep personal data.
    pub(crate) may_respond: bool,
    /// This office's name.
    office: String,
}

/// An existing resource under `/dav/`, with the data that was loaded for it.
pub(crate) struct Resource {
    pub(crate) target: DavPath,
    pub(crate) content: Content,
}

pub(crate) enum Content {
    /// The resource has no stored data.
    Plain,
    Bookable(Box<ResourceView>),
    /// The IDs of all calendars, for an inbox.
    Calendars(Vec<String>),
    /// A calendar's JSCalendar Group, which has its title and other properties.
    Calendar(Object),
    /// An event's entry in its calendar's list, without the event itself.
    Listed(ItemHead),
    Event(Box<Event>),
}

/// The properties that [`Content::Listed`] can answer. For any other, the whole event is read.
const LISTED: [(&str, &str); 6] = [
    (DAV, "getetag"),
    (DAV, "getcontenttype"),
    (DAV, "resourcetype"),
    (DAV, "owner"),
    (DAV, "current-user-principal"),
    (DAV, "current-user-privilege-set"),
];

impl Context {
    /// An app saves whole events, so with the node's token it reads users' private ones in full.
    fn reader<'a>(&self, reader: Reader<'a>) -> Reader<'a> {
        reader.with_only_mine(self.only_mine).with_users_private(true)
    }

    /// Runs a function on a view of the current snapshot.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&View<'_>) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        let context = self.clone();
        let read = move |reader: Reader<'_>| read(&View::new(context.reader(reader), &context)?);
        self.handle.read(read).await
    }

    /// Streams a Multi-Status response. `next` adds one resource at a time, and returns whether there are more.
    ///
    /// The response is written in pieces of limited size and duration, each with a new view.
    pub(crate) async fn stream(
        &self,
        mut next: impl FnMut(&View<'_>, &mut Multistatus) -> Result<Rest, DiskError> + Send + 'static,
    ) -> Result<Response, Refusal> {
        let context = self.clone();
        let mut answer = Multistatus::new(self.is_minimal);
        let add = move |reader: Reader<'_>, out: &mut String| {
            let view = View::new(context.reader(reader), &context)?;
            let began = Instant::now();
            let mut rest = Rest::More;
            while rest == Rest::More && answer.len() < PIECE_BYTES && began.elapsed() < PIECE_TIME {
                rest = next(&view, &mut answer)?;
            }
            if rest == Rest::Nothing {
                answer.close();
            }
            out.push_str(&answer.take());
            Ok(rest)
        };
        let body = self.handle.stream_text(add).await?;
        Ok(multistatus::response(body, self.is_minimal))
    }

    /// Whether the target exists.
    pub(crate) async fn has(&self, target: &DavPath) -> Result<bool, Refusal> {
        let target = target.clone();
        self.read(move |view| Ok(view.find(&target)?.is_some())).await
    }
}

impl<'a> View<'a> {
    pub(crate) fn new(reader: Reader<'a>, context: &'a Context) -> Result<Self, DiskError> {
        let may_respond = reader.may_write()?;
        let may_write = may_respond && context.role >= PersonRole::Staff;
        Ok(Self { reader, context, may_write, may_respond, office: reader.office_name()? })
    }

    /// The addresses of a principal, starting with the primary one.
    pub(crate) fn addresses(&self, person: &str) -> Vec<String> {
        match self.context.accounts.account_named(person) {
            Some(account) => address::of_account(&account, &self.office),
            None => vec![address::of_person(person, &self.office)],
        }
    }

    /// A message in a person's inbox. Only that person can see it.
    pub(crate) fn message(&self, person: &str, name: &str) -> Result<Option<Message>, DiskError> {
        let found = inbox::named(self.reader, &self.addresses(person), name)?;
        Ok(found.filter(|message| self.shows(person, message)))
    }

    fn shows(&self, person: &str, message: &Message) -> bool {
        person == self.context.person
            && !self.context.dismissed.contains(&message.id)
            && !self.context.hidden.contains(&message.event.place.calendar)
    }

    /// Whether the name is the caller's, or that of another user of this node.
    fn is_local_user(&self, name: &String) -> bool {
        *name == self.context.person || self.context.people.contains(name)
    }

    /// Loads the resource at a path. `None` if there is none.
    pub(crate) fn find(&self, target: &DavPath) -> Result<Option<Resource>, DiskError> {
        let content = match target {
            DavPath::Root | DavPath::Principals | DavPath::Home => Some(Content::Plain),
            // Another office's user can be looked up and invited, but has no inbox or outbox here.
            DavPath::Principal(name) if self.context.remote_users.binary_search(name).is_ok() => {
                Some(Content::Plain)
            }
            DavPath::Principal(name) | DavPath::Inbox(name) | DavPath::Outbox(name)
                if !self.is_local_user(name) =>
            {
                None
            }
            DavPath::Principal(_) | DavPath::Outbox(_) => Some(Content::Plain),
            DavPath::Bookable(id) => {
                let id = id.parse().ok();
                let found = self.context.resources.iter().find(|resource| Some(resource.id) == id);
                found.map(|resource| Content::Bookable(Box::new(resource.clone())))
            }
            DavPath::Message(person, name) => {
                self.message(person, name)?.map(|message| Content::Event(Box::new(message.event)))
            }
            DavPath::Inbox(_) => Some(Content::Calendars(self.calendars()?)),
            DavPath::Calendar(id) => match self.reader.calendar(id)? {
                Some(group) => Some(Content::Calendar(group)),
                // This calendar is always listed. See `calendars`.
                None if id == POLICIES => Some(Content::Calendar(Object::new())),
                None => None,
            },
            DavPath::Object(id, name) => {
                self.reader.item(id, name)?.map(|item| Content::Event(Box::new(item.into())))
            }
        };
        Ok(content.map(|content| Resource { target: target.clone(), content }))
    }

    /// The IDs of all calendars that the caller has not hidden.
    pub(crate) fn calendars(&self) -> Result<Vec<String>, DiskError> {
        let mut all = self.reader.calendars()?;
        // Some apps discover calendars only once, possibly before the first policy.
        all.entry(POLICIES.to_owned()).or_default();
        Ok(all.into_keys().filter(|id| !self.context.hidden.contains(id)).collect())
    }

    /// Turns a calendar's list entry into a resource. The event is read only if the properties in `names` need it, or if
    /// `names` is `None`, which stands for all. Returns `None` if the event turns out to have left the calendar.
    pub(crate) fn listed(
        &self,
        calendar: String,
        head: ItemHead,
        names: Option<&[Name]>,
    ) -> Result<Option<Resource>, DiskError> {
        let is_in_head = |name: &Name| LISTED.contains(&(name.space.as_str(), name.local.as_str()));
        let head_suffices = names.is_some_and(|names| names.iter().all(is_in_head));
        if !head_suffices {
            let item =
                self.reader.item_of(&head.uid)?.filter(|item| item.place.calendar == calendar);
            return Ok(item.map(|item| Event::from(item).into()));
        }

        let target = DavPath::Object(calendar, head.name.clone());
        Ok(Some(Resource { target, content: Content::Listed(head) }))
    }

    /// A collection's direct members. A calendar can have too many, so its events come from a
    /// [`Listing`](crate::listing::Listing) instead.
    pub(crate) fn members(&self, target: &DavPath) -> Result<Vec<DavPath>, DiskError> {
        Ok(match target {
            DavPath::Root => vec![DavPath::Principals, DavPath::Home],
            DavPath::Principals => {
                let Context { person, people, remote_users, resources, .. } = self.context;
                // The node's token has a principal, but is not among the users.
                let unlisted_caller = (!people.contains(person)).then_some(person);
                let names = people.iter().chain(unlisted_caller).chain(remote_users.iter());

                let users = names.map(|name| DavPath::Principal(name.clone()));
                let bookable =
                    resources.iter().map(|resource| DavPath::Bookable(resource.id.to_string()));
                users.chain(bookable).collect()
            }
            DavPath::Principal(name) => {
                vec![DavPath::Inbox(name.clone()), DavPath::Outbox(name.clone())]
            }
            DavPath::Home => self.calendars()?.into_iter().map(DavPath::Calendar).collect(),
            DavPath::Inbox(person) => {
                let all = inbox::all(self.reader, &self.addresses(person))?.into_iter();
                let shown = all.filter(|message| self.shows(person, message));
                shown
                    .map(|message| DavPath::Message(person.clone(), message.event.place.name))
                    .collect()
            }
            DavPath::Calendar(_)
            | DavPath::Bookable(_)
            | DavPath::Message(..)
            | DavPath::Outbox(_)
            | DavPath::Object(..) => Vec::new(),
        })
    }
}

impl From<Event> for Resource {
    fn from(event: Event) -> Self {
        Self { target: event.target(), content: Content::Event(Box::new(event)) }
    }
}

impl Resource {
    /// The JSCalendar Group of a calendar.
    pub(crate) fn calendar(&self) -> Option<&Object> {
        if let Content::Calendar(about) = &self.content { Some(about) } else { None }
    }

    pub(crate) fn bookable(&self) -> Option<&ResourceView> {
        if let Content::Bookable(resource) = &self.content { Some(resource) } else { None }
    }

    pub(crate) fn event(&self) -> Option<&Event> {
        if let Content::Event(event) = &self.content { Some(event) } else { None }
    }

    /// Without quotes; only events have one.
    pub(crate) fn etag(&self) -> Option<&str> {
        match &self.content {
            Content::Listed(head) => Some(&head.etag),
            Content::Event(event) => Some(&event.etag),
            _ => None,
        }
    }

    pub(crate) fn kind(&self) -> Option<Kind> {
        match &self.content {
            Content::Listed(head) => Some(head.kind),
            Content::Event(event) => Some(event.kind()),
            _ => None,
        }
    }
}
