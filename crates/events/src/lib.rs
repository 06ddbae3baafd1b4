//! Calendar events as conflict-free replicated data types (CRDTs), and the merge of their values.
//!
//! Each office appends its edits to a signed log. An event is a JSCalendar object (RFC 8984), which [`event`] flattens
//! into fields such as `locations/1/name`. A [`document::Document`] applies the edits, and keeps all concurrent values
//! of a field. [`merge`] then combines concurrent texts, lists and sets, given the value of their common ancestor.
//!
//! Invariants:
//!
//! - The live values of a field depend only on the set of edits, in whichever causal order they are applied.
//! - No bytes from a peer reach Automerge. Each node derives the Automerge changes from the field edits.
//! - The results of [`merge`] are part of the protocol, so every node must compute the same ones.
//!   `docs/protocol.md` specifies them, and the network's feature level selects between them.
//! - The crate has no clock, thread or storage, and does not read the log. The caller supplies ancestry, and chooses
//!   the value that users see in a conflict.
//!
//! This crate is internal to Fasti: only the items that a released crate re-exports keep their paths and signatures.
//!
//! | Module | Job |
//! |---|---|
//! | [`event`], [`property`] | Flatten, patch and validate events |
//! | [`document`] | The live values of each field, in Automerge |
//! | [`merge`] | The three-way merge of texts, lists and sets, from feature level 4 on |
//! | [`merge::stored`] | The text merges of levels 2 to 4, for the entries that were written then |
//! | [`overwrite`] | Marks a write over a value that its author had not seen |
//! | [`undecided`] | Marks an edit that leaves a text's conflict open |
//! | [`parsed`], [`schedule`], [`status`], [`policy_terms`] | Typed views of an event |
//! | [`time_fields`], [`timing`], [`schedule_input`] | Name, compare and normalize the fields of a schedule |
//! | [`overrides`], [`series_edit`], [`series_move`] | Changes to single occurrences, and how they follow their series |
//! | [`participant`], [`meeting`], [`address`] | Organizers, attendees and their addresses |
//! | [`responses`] | Attendees' responses, and their reset when a meeting moves |
//! | [`origin`] | Marks of meetings that another calendar system organizes |
//! | [`personal`], [`privacy`] | One user's own fields, and the fields that other offices see |
//! | [`guest_part`] | The occurrences of a series to which one guest is invited |
//! | [`people`] | Finds and removes a person, for erasure |
//! | [`place`], [`collection`], [`calendar_object`], [`scheduling`] | CalDAV's names, request bodies and scheduling |
//! | [`attachments`], [`edit_note`], [`room_label`] | Notes and labels that calendar apps show in place of warnings |
//!
//! # Example
//!
//! During a network partition, two offices edit different sentences of a description. Both edits survive:
//!
//! ```
//! use fasti_events::document::{Document, Edit};
//! use fasti_events::event::Leaf;
//! use fasti_events::merge::{BLOCKS_LEVEL, Shape, merge_at};
//! use serde_json::json;
//!
//! // An edit's author is the ID of its log entry.
//! let (created, austin, boston) = ([1; 16], [2; 16], [3; 16]);
//! let base = "Meals are $50. Submit by May.";
//! let mut document = Document::new();
//! for (by, counter, text) in [
//!     (created, 1, base),
//!     (austin, 2, "Meals are $60. Submit by May."),
//!     (boston, 2, "Meals are $50. Submit by June."),
//! ] {
//!     let fields = [("description".to_owned(), Some(Leaf::Text(text.into())))];
//!     // Each office's only ancestor is the edit that created the event.
//!     document.edit(&Edit { by, counter, fields: &fields }, |entry| *entry == created)?;
//! }
//!
//! // The edits are concurrent, so both values are live.
//! let live = Vec::from_iter(document.values("description").iter().map(|value| value.leaf.to_json()));
//! assert_eq!(live.len(), 2);
//!
//! // The merge has one variant for each side. Equal variants mean that there is no conflict.
//! let merged = json!("Meals are $60. Submit by June.");
//! let variants = merge_at(BLOCKS_LEVEL, Shape::Text, &json!(base), &[&live[1], &live[0]]);
//! assert_eq!(variants, Some(vec![merged.clone(), merged]));
//! # Ok::<(), fasti_events::document::Broken>(())
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod address;
pub mod attachments;
pub mod calendar_object;
pub mod collection;
pub mod document;
pub mod edit_note;
pub mod event;
pub mod guest_part;
pub mod meeting;
pub mod merge;
pub mod origin;
pub mod overrides;
pub mod overwrite;
pub mod parsed;
pub mod participant;
pub mod people;
pub mod personal;
pub mod place;
pub mod policy_terms;
pub mod privacy;
pub mod property;
pub mod responses;
pub mod room_label;
pub mod schedule;
pub mod schedule_input;
pub mod scheduling;
pub mod series_edit;
pub mod series_move;
pub mod status;
pub mod time_fields;
pub mod timing;
pub mod undecided;
