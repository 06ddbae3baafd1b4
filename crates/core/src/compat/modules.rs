//! The released modules whose items are in the lower crates. Each lists its items, so that nothing else is released.

pub use fasti_replication::log::read::row;

/// The released items of [`fasti_events::address`].
pub mod address {
    pub use fasti_events::address::{
        in_uri, is_of_network, is_of_resource, of_account, of_person, of_resource, participants,
        shared_by,
    };
}

/// The released items of [`fasti_events::attachments`].
pub mod attachments {
    pub use fasti_events::attachments::{restore_copy, shorten_copy, shorten_icalendar};
}

/// The released items of [`fasti_events::collection`].
pub mod collection {
    pub use fasti_events::collection::{
        COMPONENTS, CalendarObject, DEFAULT_CALENDAR, NAME_BYTES_MAX, ObjectError, Place, ZONE,
        content, is_calendar, is_name, uid_beside,
    };
}

/// The released items of [`fasti_base::disk`].
pub mod disk {
    pub use fasti_base::disk::{Disk, DiskError, Each, Memory, Scratch, Table, Viewer, Write};
}

/// The released items of [`fasti_replication::log::entry`].
pub mod entry {
    pub use fasti_replication::log::entry::{
        About, BODY_BYTES_MAX, BUNDLE_BYTES_MAX, Body, Bundle, COUNTER_STEP_MAX, ENTRIES_MAX,
        Ed25519, Entry, Erased, LARGE_BODY_BYTES_MAX, LARGE_COUNTER_STEP_MAX, Link, PARENTS_MAX,
        PERSON_BYTES_MAX, RULES, Run, Signature, Signer, Verifier, first_prev, is_person,
    };
}

/// The released items of [`fasti_events::event`].
pub mod event {
    pub use fasti_events::event::{
        EVENT_BYTES_MAX, FIELDS_MAX, FieldEdits, Flat, ICALENDAR_BYTES_MAX, Leaf, PATH_BYTES_MAX,
        UID_BYTES_MAX, canonical, carried_over, etag, flatten, is_uid, keys, local_span,
        merge_patch, replace, replace_members, unflatten, validate,
    };
}

/// The released items of [`fasti_base::ids`].
pub mod ids {
    pub use fasti_base::ids::{
        Digest, DocumentHash, EntryHash, Incarnation, LogId, NetworkId, OfficeId, ParseIdError,
        ResourceId, TicketId,
    };
}

/// The released items of [`fasti_replication::membership::join`].
pub mod join {
    pub use fasti_replication::membership::join::{Admitted, JoinAnswer, JoinRequest};
}

/// The released items of [`fasti_base::level`].
pub mod level {
    pub use fasti_base::level::{Activate, Feature, Level, LevelView, OfficeLevel};
}

/// The released items of [`fasti_replication::log`].
pub mod log {
    pub use fasti_replication::log::{
        CHUNK_BYTES_MAX, Chunks, Entries, Wanted, bundle, count, serve,
    };

    pub use super::{entry, row};
}

/// The released items of [`fasti_replication::gossip::message`].
pub mod message {
    pub use fasti_replication::gossip::message::{
        FrameError, LINES_PER_FRAME, Line, Message, Part, Route, WIRE, Witnesses,
    };
}

/// The released items of [`fasti_replication::notice`].
pub mod notice {
    pub use fasti_replication::notice::{
        ACK_HEADS_MAX, Acknowledgement, NOTICE_BYTES_MAX, Presence, SignedNotice, Topic, Users,
    };
}

/// The released items of [`fasti_replication::gossip::overlay`].
pub mod overlay {
    pub use fasti_replication::gossip::overlay::{MESH_MAX, Overlay, RINGS};
}

/// The released items of [`fasti_policy`].
pub mod policy {
    #[doc(hidden)]
    pub use fasti_policy::{
        CANCELED_MARK, TERMS, Term, UNADOPTED_MARK, cell_digests, current_meeting, fields,
        lists_office, part_family, path_label, published_amendments, published_fields,
        skip_meetings,
    };
    pub use fasti_policy::{
        ChangedParagraph, DutyState, EffectKind, Effects, FieldOutcome, OutcomeKind, POLICIES,
        PolicyEffect, PolicyEvent, PolicyKind, Standing, StandingWords, differences,
    };

    /// The released items of [`fasti_policy::documents`].
    pub mod documents {
        pub use fasti_policy::documents::{DOCUMENT_BYTES_MAX, Document, DocumentHash};
    }
}

/// The released items of [`fasti_replication::bodies::receipts`].
pub mod receipts {
    pub use fasti_replication::bodies::receipts::{
        NOTE_BYTES_MAX, RECEIPT_ENTRIES_MAX, Receipt, SIGN_OFF_ENTRIES_MAX, SignOff,
    };
}

/// The released items of [`fasti_replication::bodies::resource`].
pub mod resource {
    pub use fasti_replication::bodies::resource::{
        Assign, BUFFER_MAX, Book, CAPACITY_MAX, CLAIMS_MAX, ClaimId, Define, Describe, Description,
        GRANTS_MAX, Grant, OCCURRENCE_BYTES_MAX, Reservation, ResourceKind, SPAN_MAX, Slot, Terms,
    };
}

/// The released items of [`fasti_replication::bodies::retention`].
pub mod retention {
    pub use fasti_replication::bodies::retention::{HashedNames, Keep, Kept};

    /// The released items of [`fasti_replication::bodies::retention::cleanup`].
    pub mod cleanup {
        pub use fasti_replication::bodies::retention::cleanup::{
            Cleanup, Completion, HashedNames, PERSON_ERASURE,
        };
    }
}

/// The released items of [`fasti_replication::log::row`](mod@fasti_replication::log::row).
pub mod row {
    pub use fasti_replication::log::row::{Rejection, Row, Verdict};
}

/// The released items of [`fasti_replication::statement`].
pub mod statement {
    pub use fasti_replication::statement::{
        Admit, Amend, EDIT, ERASED_MAX, Erase, EventEdit, Found, Invite, KeyRequest, RECEIPT,
        Remove, Replace, Review, Role, SIGN_OFF, Setting, Statement, Succeed, Unreadable,
    };
}

/// The released items of [`fasti_replication::membership::ticket`].
pub mod ticket {
    pub use fasti_replication::membership::ticket::{Ticket, TicketError};
}

/// The released items of [`fasti_base::time`].
pub mod time {
    pub use fasti_base::time::{Instant, MILLISECOND, Now, SECOND};
}

/// Deliberate faults for tests to find.
#[cfg(feature = "mutations")]
pub mod mutation {
    pub use fasti_base::mutation::{Mutation, make};

    pub use crate::state::caching::{is_caching, set_caching};
}
