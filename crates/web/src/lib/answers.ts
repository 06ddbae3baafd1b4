// Generated from the OpenAPI description by `npm run types`.

export type paths = Record<string, never>;
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        /**
         * @description An action that the caller may take.
         *
         *     - `propose`: Request approval.
         *     - `approve`: Approve the current version.
         *     - `withdraw`: Retract a proposal, or revoke the policy.
         *     - `reject`: Reject a proposal or a pending change.
         *     - `sign-off`: Record that this office has implemented the policy.
         *     - `edit`: Change its properties.
         *     - `assign`: Change its owner.
         *     - `book`: Book it.
         *     - `cancel`: Cancel it.
         *     - `remove`: Remove it from the network.
         * @enum {string}
         */
        Action: "propose" | "approve" | "withdraw" | "reject" | "sign-off" | "edit" | "assign" | "book" | "cancel" | "remove";
        ActivateLevelBody: {
            level: components["schemas"]["Level"];
            /**
             * @description Proceed without outdated offices. They see no later work, including removals of members, until they upgrade.
             * @default false
             */
            force: boolean;
        };
        AddFeedBody: {
            /** @description The calendar's ID or title, such as `default` or `policies`. */
            calendar: string;
        };
        AddPasswordBody: {
            /** @description The app or device that will use it. */
            label: string;
        };
        /** @description A new resource. By default it is a room with capacity 1 and no buffers, owned by this office. */
        AddResourceBody: {
            /** @description 1 to 200 bytes without control characters. */
            name: string;
            kind?: components["schemas"]["ResourceKind"] | null;
            /**
             * Format: int64
             * @description The maximum number of simultaneous bookings.
             */
            capacity?: number | null;
            /**
             * Format: int64
             * @description The buffer before each booking, in seconds.
             */
            before_s?: number | null;
            /**
             * Format: int64
             * @description The buffer after each booking, in seconds.
             */
            after_s?: number | null;
            /** @description The office that grants its bookings. */
            owner?: components["schemas"]["Id"] | null;
        };
        AddTokenBody: {
            /** @description ASCII letters, digits, `-` and `_`. All offices see it in the history of the token's edits. */
            name: string;
            scope: components["schemas"]["TokenScope"];
            /**
             * Format: int64
             * @description The number of seconds until the token expires. By default it never does.
             */
            ttl_s?: number | null;
        };
        AddUserBody: {
            name: string;
            /** @default staff */
            role: components["schemas"]["PersonRole"];
            /** @description The user's mail addresses. The first is the primary one. */
            addresses?: string[];
            /**
             * @description Accept addresses that another user has or had. The meetings at those addresses, including private ones, pass to this user.
             * @default false
             */
            reuse_addresses: boolean;
            /**
             * Format: int64
             * @description The time at which the user is disabled automatically (Unix milliseconds). The default is never.
             */
            expires?: number | null;
        };
        /** @description A new feed, with its secret path. */
        AddedFeed: {
            id: string;
            calendar: string;
            /** @description The path and query, including the secret: `/feeds/policies.ics?token=...`. */
            path: string;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
        };
        /** @description Credentials for HTTP Basic authentication. */
        AddedPassword: {
            name: string;
            password: string;
        };
        /** @description A named API token. */
        AddedToken: {
            name: string;
            scope: components["schemas"]["TokenScope"];
            /**
             * Format: int64
             * @description The creation time (Unix milliseconds).
             */
            added: number;
            /**
             * Format: int64
             * @description The expiration time (Unix milliseconds). Null if it never expires.
             */
            expires: number | null;
            expired: boolean;
            /**
             * Format: int64
             * @description The time of the last request (Unix milliseconds). Null if none was recorded.
             */
            last_used: number | null;
            /** @description The secret for `Authorization: Bearer`. */
            token: string;
        };
        /** @description A user with a new password. */
        AddedUser: {
            id: string;
            name: string;
            role: components["schemas"]["PersonRole"];
            password: string;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
        };
        /**
         * @description How a policy's terms were adopted.
         *
         *     - `approved`: An approver signed them.
         *     - `published`: They took effect without an approval.
         *     - `proposed`: They were never adopted.
         * @enum {string}
         */
        AdoptionBasis: "approved" | "published" | "proposed";
        AffectedPolicy: {
            /** @description The policy's ID. */
            policy: string;
            /** @description Its title today. */
            title: string;
        };
        /** @description The events in a time range, and their occurrences. */
        Agenda: {
            /** @description Each event once, sorted by UID. */
            events: components["schemas"]["EventView"][];
            /** @description Sorted by start. */
            occurrences: components["schemas"]["Occurrence"][];
            /** @description Whether occurrences may have been omitted. If so, each event gets a fair share. */
            more: boolean;
            /** @description Only for staff: the UIDs of the events that they may change. */
            editable?: string[] | null;
            /** @description The taken rooms and required meetings that future occurrences collide with, by event UID. Absent if there are none. */
            collisions?: components["schemas"]["Collision"][];
        };
        /** @description A version of a policy, and its signatures. */
        Approval: {
            /** @description A digest of `content`. */
            version: string;
            /** @description The signed content, without derived properties. */
            content: components["schemas"]["Event"];
            /** @description The signatures, oldest first. */
            by: components["schemas"]["Signature"][];
        };
        /** @description A summary of an event's approval. */
        ApprovalStatus: {
            /** @description The approval state. */
            state: components["schemas"]["PolicyState"];
            /** @description Whether a change awaits approval. */
            changed: boolean;
            /** @description Whether approvers made conflicting concurrent decisions. */
            disputed: boolean;
        };
        ApprovePolicyBody: {
            /** @description The policies that this one replaces. */
            supersedes?: string[] | null;
            /** @description Approve only these of the `pending_changes`, by name or by an amendment's day. The default is the whole working copy. */
            only?: string[] | null;
            /** @description The reason, in up to 2,000 bytes. All offices can read it. */
            reason?: string | null;
        };
        ApproveSideBody: {
            /** @description The `keep` value or the `name` of one of the conflict's choices. */
            keep: unknown;
            /** @description The `etag` of the conflict's card. The request fails if the policy has changed since. */
            etag?: string | null;
            /**
             * @description Also approve the terms without which the side cannot be approved. Requires `etag`, except in a dry run.
             * @default false
             */
            with_others: boolean;
            /** @description The reason, in up to 2,000 bytes. All offices can read it, and the other side's author gets it. */
            reason?: string | null;
        };
        /** @description A policy after a decision, or before it in a dry run. */
        ApprovedPolicy: {
            /** @description The publisher's policy ID, or the event's UID. */
            policy: string;
            /** @description The event's UID. */
            uid: string;
            /** @description The current title. */
            title: string;
            /** @description The event's current entity tag. */
            etag: string;
            /** @description The content that an approval would sign now, without derived properties. */
            content: components["schemas"]["Event"];
            /** @description A digest of `content`. */
            version: string;
            /** @description The approval state. */
            state: components["schemas"]["PolicyState"];
            /** @description Whether a change to the adopted version awaits approval. */
            changed: boolean;
            /** @description Whether approvers made conflicting concurrent decisions. Approve or revoke again to settle it. */
            disputed: boolean;
            /** @description The approved version. There are several only in a dispute. */
            approved: components["schemas"]["Approval"][];
            /** @description The versions that await a decision. */
            proposed: components["schemas"]["Approval"][];
            /** @description The authors of the pending change, each with their last edit, oldest first. Absent if there is none. */
            changed_by?: components["schemas"]["Signature"][];
            /** @description The rejections since the last other decision, oldest first. Absent if there are none. */
            rejected?: components["schemas"]["Rejection"][];
            /** @description The policy that replaced this one. */
            superseded_by: string | null;
            /** @description The actions that the caller may take now. Absent if the request has no user. */
            may?: components["schemas"]["Action"][];
            /** @description What approvers have decided. */
            stage: components["schemas"]["PolicyStage"];
            /** @description Whether a change to a published, approved or revoked policy awaits a decision. Absent if false. */
            change_pending?: boolean;
            /** @description Null for an event without a first day. */
            terms: components["schemas"]["PolicyTerms"] | null;
            /**
             * @description The version that applies while a change is pending, unless `approved` has it. For a revoked policy with
             *     changes, the version that last applied.
             */
            adopted?: components["schemas"]["Approval"];
            /** @description The approval of a superseded or revoked version, which `approved` no longer has. Absent otherwise. */
            former_approval?: components["schemas"]["Signature"];
            /** @description `content` with the amendments that apply today. Absent if there are none. */
            content_today?: components["schemas"]["Event"];
            /** @description The proposed changes that were discarded without a decision, until the next change. Absent if there are none. */
            discarded?: components["schemas"]["Approval"][];
            /** @description The day of an amendment that conflicts with an earlier period or with its rejection, which prevents approval. Absent if there is none. */
            outdated_amendment?: string;
            /** @description The pending changes that a decision can name in `only`. Empty without an adopted version, and in a dispute. */
            pending_changes: components["schemas"]["PendingChange"][];
            /** @description The terms in which the working copy differs from the adopted version. Absent if there are none. */
            changed_terms?: components["schemas"]["ChangedTerm"][];
            /** @description The terms in which the working copy differs from the closest open proposal. Absent if there are none. */
            changed_since_proposal?: components["schemas"]["ChangedTerm"][];
            /**
             * @description The reasons for the pending changes, the open proposals, the decisions in effect and the latest entry, oldest first.
             *     Absent in a list of policies, and if there are none.
             */
            reasons?: components["schemas"]["Reason"][];
            /**
             * @description The taken rooms and required meetings that it would collide with after an approval. Only the request for one policy
             *     has them. Absent if there are none.
             */
            collisions?: string[];
            /** @description The current name of the office that created it, which can suspend it like an approver office. Absent in a list of policies. */
            created_by?: string;
            /** @description Who retracted the request for a change that is still pending. Absent otherwise. */
            retracted_by?: components["schemas"]["Signature"];
            /** @description What the caller takes over by proposing with `If-Match`. Absent in a list of policies, and if there is nothing. */
            take_over?: components["schemas"]["TakeOver"];
            /**
             * @description Like `etag`, but it also changes with each proposal and decision. The routes under this policy accept it in `If-Match`.
             *     Absent in a list of policies.
             */
            revision?: string;
            /** @description What the caller may do. Absent in a list of policies, and if the request has no user. */
            rights?: components["schemas"]["PolicyRights"];
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
            /** @description Whether nothing was changed. */
            dry_run?: boolean;
        };
        /** @description The point in history that a report covers. */
        AsOf: "now" | {
            /** Format: int64 */
            time: number;
        } | {
            entries: components["schemas"]["Id"][];
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        AttemptList: {
            /** @description Newest first. */
            attempts: components["schemas"]["DeliveryAttempt"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description The result of an attempt.
         *
         *     - `confirmed`: The system accepted the delivery.
         *     - `flagged`: A webhook responded with 2xx and a web page, or with an error that `accept_errors` allows. The delivery counts as confirmed and is not retried.
         *     - `failed`: The delivery stays unconfirmed.
         * @enum {string}
         */
        AttemptStatus: "confirmed" | "flagged" | "failed";
        /**
         * @description How the document relates to the node's log.
         *
         *     - `current`: It reflects every entry.
         *     - `updating`: The node has yet to read its newest entries, which usually takes under a second.
         *     - `held_back`: Some changes wait for a receipt or for an entry's body. Clients get the state before them.
         *     - `building`: The node is deriving it from the log, and serves nothing yet.
         *     - `unavailable`: The node cannot serve it.
         * @enum {string}
         */
        AutomergeState: "current" | "updating" | "held_back" | "building" | "unavailable";
        /**
         * @description The network's Automerge document at this node. Nodes with the same frontier and `format` have the same `document` and
         *     `heads` once their `state` is `current`.
         */
        AutomergeStatus: {
            /** @description Whether the heads reflect the whole log. */
            state: components["schemas"]["AutomergeState"];
            /** @description The document's `automerge:` URL. Null while it has none. */
            document: string | null;
            /** @description The hashes of the last changes that clients get, in hex and sorted. Empty while they get none. */
            heads: string[];
            /**
             * Format: int64
             * @description The version of the rules by which the document is derived.
             */
            format: number;
            /**
             * Format: int64
             * @description The number of the log's entries that the node has read for it.
             */
            entries: number;
            /** @description Why it is being built, held back or unavailable. Null otherwise. */
            reason: string | null;
        };
        /** @description A new URL for Automerge clients. */
        AutomergeUrl: {
            /** @description The ID by which to revoke it. */
            id: string;
            /** @description The WebSocket's path and query, including the secret: `/automerge?token=...`. */
            path: string;
            /** @description The current document's `automerge:` URL. */
            document: string;
            /** @description The WebSocket's URL, with the host of this request. */
            websocket: string;
            /** @description With `edit`: the URL to which drafts are posted, with the host of this request. */
            submit?: string | null;
            /** @description What anyone with the URL can read. */
            reveals: string;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
        };
        /** @description Whether an event can have a resource. */
        Availability: {
            /** @description The resource's ID. */
            resource: components["schemas"]["Id"];
            /** @description Whether the event has already booked it for its next occurrence. */
            booked: boolean;
            /**
             * Format: int64
             * @description The number of upcoming occurrences for which it is taken.
             */
            taken_count: number;
            /** @description The first five of those. */
            taken: components["schemas"]["TakenTime"][];
            /** @description The next start in UTC at which the first of those would fit. Null if there is none within three months. */
            next_free: string | null;
        };
        AvailabilityBody: {
            /** @description The event. Only its times and its recurrence matter. */
            event: components["schemas"]["Event"];
            /** @description Its UID, if it exists. Its own use of a resource is then no obstacle. */
            uid?: string | null;
            /** @description Only this resource, by name or ID. The default is all. */
            resource?: string | null;
        };
        AvailabilityList: {
            /** @description This office's first, and then by owner and name. */
            resources: components["schemas"]["Availability"][];
        };
        /** @description The status of scheduled backups. */
        BackupStatus: {
            /**
             * Format: int64
             * @description The time of the last successful backup (Unix milliseconds).
             */
            last: number | null;
            /**
             * Format: int64
             * @description The interval in seconds.
             */
            every_s: number;
            /**
             * Format: int64
             * @description The number of failed attempts since startup.
             */
            failures: number;
            /** @description The error, if the last attempt failed. */
            problem: string | null;
        };
        /** @description The result that the item would have had in a request of its own. */
        BatchItem: components["schemas"]["BatchWritten"] | components["schemas"]["Problem"];
        /** @description The result of a successful batch item. */
        BatchWritten: {
            /** @description The event's UID. */
            uid: string;
            /** @description The entry that holds the change, or the event's latest entry if nothing changed. */
            entry: components["schemas"]["Id"];
            /** @description The event's new entity tag, without quotes. */
            etag: string;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
            /** @description Whether the event is approved and now differs from that version. Calendars show the change once it is approved. */
            pending?: boolean;
            /** @description Whether this is the result of an earlier request with the same idempotency key. */
            replayed?: boolean;
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description The result for each field of a saved event, a write-back, an outdated resend, or a publication with a time or an ETag. Absent for other writes. */
            outcomes?: components["schemas"]["FieldOutcome"][];
            /** @description Whether nothing was changed. Then `entry` is all zeros, and `etag` is the current one or empty. */
            dry_run?: boolean;
            /**
             * Format: int64
             * @description Always 201.
             */
            status: number;
        };
        BookBody: {
            /** @description The resource's name or ID. */
            resource: string;
            /** @description The event's UID. Without `event`, the event must exist. For a policy's meeting, the policy's ID or UID. */
            uid?: string | null;
            /** @description An event to write before booking. */
            event?: components["schemas"]["Event"] | null;
            /**
             * @description The time zone for an all-day or floating event. The default is that of the event's first booking, or else the
             *     resource's `time_zone`. Without any, a new booking is refused.
             */
            zone?: string | null;
        };
        /** @description A booking of a resource for one occurrence. */
        Booking: {
            /** @description The booking's ID, which is the same on every node. */
            id: string;
            /** @description The resource's ID. */
            resource: components["schemas"]["Id"];
            /** @description The resource's name. */
            resource_name: string;
            /** @description The event's UID. */
            uid: string;
            /** @description The event's title. */
            title: string;
            /** @description The occurrence's recurrence ID. Empty if the event does not recur. */
            occurrence: string;
            /**
             * Format: date-time
             * @description The start in UTC.
             */
            start: string;
            /**
             * Format: date-time
             * @description The end in UTC.
             */
            end: string;
            /** @description The office that made the booking. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The entry that made the booking. */
            entry: components["schemas"]["Id"];
            /** @description The current state. */
            state: components["schemas"]["BookingState"];
            /** @description The resource's owner, until it grants the booking. */
            waits_for: components["schemas"]["Owner"] | null;
            /** @description If displaced, the bookings that hold the time. */
            displaced_by: components["schemas"]["DisplacingBooking"][];
            /** @description If displaced, the explanation. Otherwise empty. */
            reason: string;
            /** @description If displaced, the next times at which it would fit. */
            next_free: components["schemas"]["Free"][];
            /** @description The actions that the caller may take now. Absent if the request has no user. */
            may?: components["schemas"]["Action"][];
        };
        /** @description An event's bookings after a change. */
        BookingList: {
            bookings: components["schemas"]["Booking"][];
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
            /** @description Whether nothing was changed. Then the IDs of new bookings mean nothing. */
            dry_run?: boolean;
        };
        BookingPage: {
            /** @description Sorted by resource and time. */
            bookings: components["schemas"]["Booking"][];
            /** @description Whether the limit cut off further bookings. */
            more: boolean;
            /** @description With `more`: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description The state of a booking at this node.
         *
         *     - `tentative`: Waiting for the resource's owner to grant it.
         *     - `settled`: Granted.
         *     - `displaced`: Another booking holds the time, or a former owner granted it.
         *     - `cancelled`: Released.
         * @enum {string}
         */
        BookingState: "tentative" | "settled" | "displaced" | "cancelled";
        BusyPeriod: {
            /** @description RFC 3339. */
            start: string;
            /** @description RFC 3339. */
            end: string;
            tentative: boolean;
        };
        /** @description A calendar's shared properties. */
        Calendar: {
            /** @description The value of `fasti:calendar` in its events. */
            id: string;
            /** @description The display name. It defaults to the ID. */
            title: string;
            color: string | null;
            description: string | null;
            privacy: components["schemas"]["Privacy"];
            /** @description Whether the caller has hidden it from their calendar apps. */
            hidden: boolean;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        CalendarList: {
            /** @description Sorted by ID. Events without a calendar are in `default`. */
            calendars: components["schemas"]["Calendar"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description A JSON Merge Patch (RFC 7396) for a calendar. Null removes a property. */
        CalendarPatch: {
            title?: string | null;
            /** @description A CSS color, such as `#1a73e8`. */
            color?: string | null;
            description?: string | null;
            privacy?: components["schemas"]["Privacy"] | null;
            /** @description A precondition on these properties. A calendar that does not exist has its ID as its title. */
            seen?: components["schemas"]["SeenFields"];
        };
        CalendarVisibility: {
            id: string;
            hidden: boolean;
        };
        /** @description A choice and its result. */
        CardChoice: {
            /** @description The value to send as `keep`. */
            keep: unknown;
            /** @description For whole days: a readable name that is accepted in place of `keep`, such as `2027-10-01` or `2027-10-01..2027-12-31`. */
            name?: string;
            /** @description Whether the caller may choose it. */
            may: boolean;
            /** @description The author of this version. Omitted if no one wrote it, as for a combination or a free time. */
            by?: components["schemas"]["Signature"];
            /** @description The other users who have since added a sentence or an item that choosing another side would drop. */
            continued_by?: components["schemas"]["Signature"][];
            /** @description Whether the working copy has this result now. Among a policy's versions, whether it is the adopted one. At most one choice is shown. */
            shown: boolean;
            /** @description Whether a policy's adopted version has this result. */
            adopted?: boolean;
            /** @description The first day of the amendment in which its author wrote it. Omitted for the original terms. */
            from?: string;
            /** @description Whether its author rejected a change, which the other choices may contain. */
            rejection?: boolean;
            /** @description Whether choosing it counts as writing under the four-eyes rule. */
            makes_author: boolean;
            /** @description The result in English. Prefer `time` and `days` if they are present. */
            text: string;
            /** @description The field's resulting value, if the choice sets one. Null if it clears the field. */
            value?: unknown;
            /** @description The resulting time. */
            time?: components["schemas"]["CardTime"];
            /** @description A policy's resulting days. */
            days?: components["schemas"]["CardDays"];
        };
        /** @description Another conflict of the same policy. */
        CardConflict: {
            /** @description Its ID. */
            id: string;
            /** @description Its subject in English. */
            label: string;
        };
        /** @description The days on which a policy is in effect. */
        CardDays: {
            /** @description The first day. */
            first: string;
            /** @description The last day, if it has one. */
            last?: string;
        };
        /** @description When an event or an occurrence takes place. */
        CardTime: {
            /** @description The local start. */
            start: string;
            /** @description The local end, which is exclusive. Omitted without a duration. */
            end?: string;
            /** @description The IANA zone of both times. Without one, they must not be converted to the reader's zone. */
            zone?: string;
            /** @description Whether it covers whole days. */
            all_day: boolean;
            /** @description The rest of the result in English, such as a recurrence rule. */
            note?: string;
        };
        CatchUpSkipped: {
            /** @description False if the node was not waiting. */
            skipped: boolean;
        };
        /** @description A log entry and the events that it changed. */
        Change: {
            /**
             * Format: int64
             * @description The sequence number at this node.
             */
            number: number;
            entry: components["schemas"]["Id"];
            office: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The UIDs of the changed events. */
            uids: string[];
            /** @description The user, if the office recorded one. */
            person?: string;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        ChangeList: {
            /** @description Oldest first. */
            changes: components["schemas"]["Change"][];
            /**
             * Format: int64
             * @description The number of this node's latest change.
             */
            last: number;
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        ChangePasswordBody: {
            /** @description The password with which the user signs in to the web UI. */
            current: string;
            new: string;
        };
        /**
         * @description The choice for a row that an earlier import stored under another ID.
         *
         *     - `keep`: Update the stored item, which keeps its ID.
         *     - `new`: Add another item.
         * @enum {string}
         */
        ChangedIds: "keep" | "new";
        /** @description A paragraph that only one of two texts has at its position. A reworded paragraph is removed and added. */
        ChangedParagraph: {
            /** @description False if it was removed. */
            added: boolean;
            /** @description The nearest Markdown heading above it. */
            heading: string | null;
            /** @description The paragraph. */
            text: string;
        };
        /** @description A term that has another value in the working copy, for display. */
        ChangedTerm: {
            /** @description Its name in English, with the days if the values differ only on some. */
            label: string;
            /** @description Its payload field, as in an effect, or `status`. */
            field?: string;
            /** @description The first day on which the values differ. Absent if there is no limit. */
            from?: string;
            /** @description The last day on which they differ. Absent if there is no limit. */
            until?: string;
            /** @description The earlier value. Of a policy's text, only the paragraphs that differ. */
            before: string;
            /** @description The working copy's value. */
            after: string;
        };
        CheckResult: {
            /** @description Whether every step succeeded. */
            passed: boolean;
            steps: components["schemas"]["CheckStep"][];
        };
        CheckStep: {
            step: string;
            /** @description The error. Null if the step succeeded. */
            problem: string | null;
        };
        /** @description A possible resolution of a conflict. */
        Choice: {
            /** @description The value to send as `keep` when resolving the conflict. */
            keep: unknown;
            /** @description A one-sentence explanation of the effect. */
            does: string;
            /** @description Whether the caller may choose it. */
            may: boolean;
        };
        /** @description A node's clock compared with its peers' clocks. */
        Clock: {
            /**
             * Format: int64
             * @description The offset from the peers' median in milliseconds. Negative if this clock is behind.
             */
            ahead: number;
            /**
             * Format: int64
             * @description The number of offices compared, directly or through a hub.
             */
            offices: number;
            /** @description Whether the offset exceeds five minutes. */
            off: boolean;
            /** @description Whether writes are refused until the clock is corrected. This takes three peers, or a hub that agrees with three others. */
            stops: boolean;
        };
        /** @description A CloudEvent 1.0. Additional attributes are ignored. */
        CloudEvent: {
            /** @constant */
            specversion: "1.0";
            id: string;
            source: string;
            type: components["schemas"]["PolicyType"];
            data: components["schemas"]["PolicyPayload"];
            /** @description A delivery's `base`, which may also be `fasti:base` in the payload. Only fields that differ from that delivery are written. */
            base?: string | null;
            /** @description When the sender made the change, in RFC 3339. It replaces no newer value that the sender had not seen. */
            time?: string | null;
            /** @description Why the policy changes, in up to 2,000 bytes. All offices can read it. It is not a term. */
            reason?: string | null;
        };
        /** @description A user at any office. */
        Colleague: {
            /** @description The address by which meetings invite the user. */
            address: string;
            /** @description The user name. Null for a user at another office, because offices share only addresses. */
            name: string | null;
            /** @description The office's name. Null if the user is at another office and has only email addresses. */
            office: string | null;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        ColleagueList: {
            /** @description Sorted by address. */
            people: components["schemas"]["Colleague"][];
            /** @description Whether more people match. */
            more: boolean;
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description A reason that an occurrence may be unable to take place as planned. */
        Collision: {
            /** @description The event's UID. */
            uid: string;
            /** @description The occurrence's original local start. Null if the event does not recur. */
            recurrence_id: string | null;
            /** @description What it collides with. */
            kind: components["schemas"]["CollisionKind"];
            /** @description The room's name, or the ID of the policy that requires the meeting. */
            name: string;
        };
        /**
         * @description What an occurrence collides with.
         *
         *     - `room`: Other events fill a room that the event books or names as its location.
         *     - `meeting`: A policy in force requires a meeting of the event's office.
         * @enum {string}
         */
        CollisionKind: "room" | "meeting";
        /** @description Where a policy binds on a report's day, and what each office owes. */
        Compliance: {
            /** @description The report's day. */
            day: string;
            /** @description The time zone in which days begin. */
            time_zone: string;
            /** @description The policy's title on that day. */
            title: string;
            /** @description What approvers have decided. Absent in a bundle from release 0.6 or earlier. */
            stage?: components["schemas"]["PolicyStage"];
            /** @description Whether a change to a published, approved or revoked policy awaits a decision. Absent if false. */
            change_pending?: boolean;
            /** @description The standing at the office that it binds most. */
            standing: components["schemas"]["Standing"];
            /** @description How its terms were adopted, even if it has been revoked since. Absent in a bundle from release 0.5 or earlier. */
            basis?: components["schemas"]["AdoptionBasis"];
            /** @description The digest of the version that was last adopted. Absent for a first proposal. */
            adopted_version?: string;
            /** @description The withdrawal that revoked it. The policy's `holders` then have this entry. Absent unless it is revoked. */
            revoked?: components["schemas"]["Signature"];
            /** @description The terms on that day. Empty in an overview. */
            fields: components["schemas"]["PolicyField"][];
            /** @description The periods, each with the most binding standing among the offices. Empty in an overview. */
            timeline: components["schemas"]["Period"][];
            /** @description The number of each of the policy's `versions`, in the same order. Empty in an overview. */
            version_numbers: number[];
            /** @description The effects of each version on its day, in the same order. Absent in an overview, and in a bundle from release 0.3. */
            version_effects?: components["schemas"]["Effects"][];
            /** @description The members that it applies to on any day, or that have signed it off, sorted by name. */
            offices: components["schemas"]["OfficeDuties"][];
            /** @description The same for the offices that had closed by the report's day. Absent in an overview, and if there are none. */
            former_offices?: components["schemas"]["OfficeDuties"][];
            /**
             * @description Whether each office's systems took the adopted terms, each amendment and each ending so far. Absent if there are none, and
             *     in a bundle from release 0.7 or earlier.
             */
            confirmations?: components["schemas"]["PeriodConfirmation"][];
            /** @description The names of the offices whose last confirmation is of unapproved values. Absent if there are none. */
            unapproved_at?: string[];
            /** @description The edits that an auditor should review, oldest first. */
            flags: components["schemas"]["Flag"][];
            /** @description The labels of the fields whose concurrent values await a decision. */
            conflicts: string[];
            /** @description The keys that admins gave to offices in place of stolen or lost ones, oldest first. Absent if there are none. */
            key_replacements?: components["schemas"]["KeyReplacement"][];
            /**
             * @description The key that signed an entry in `holders`, `confirmations` or a version's evidence, by the entry's hash. Only for entries
             *     that were not signed with the listed office's key. Absent if there are none.
             */
            evidence_keys?: {
                [key: string]: components["schemas"]["Id"];
            };
            /** @description The approvals that were given while the four-eyes rule was off, oldest first. Absent in an overview, and if there are none. */
            without_four_eyes?: components["schemas"]["UncheckedApproval"][];
            /**
             * @description The proposals by which users took over others' rejected edits as their own, by each edit's hash. The four-eyes rule then
             *     lets the edit's writer approve. Absent in an overview, and if there are none.
             */
            taken_over?: {
                [key: string]: components["schemas"]["Signature"];
            };
            /** @description All withdrawals and rejections by approvers, oldest first. Absent in an overview, and if there are none. */
            refusals?: components["schemas"]["PolicyRefusal"][];
            /**
             * @description The reasons in the latest 1,000 edits and decisions other than rejections, oldest first. Absent in an overview, and if
             *     there are none.
             */
            reasons?: components["schemas"]["Reason"][];
        };
        /**
         * @description What the log shows about an office's systems in one period. The best state sorts first.
         *
         *     - `confirmed`: The office signed that its systems took it.
         *     - `not_recorded`: The office may have run release 0.7 or earlier, which signs only for whole versions.
         *     - `unconfirmed`: The office signed no receipt for it in time, or has no system.
         * @enum {string}
         */
        ConfirmationState: "confirmed" | "not_recorded" | "unconfirmed";
        /** @description A conflict, which stays open at every office until one of them resolves it. */
        Conflict: {
            /** @description The conflict's ID, which is the same on every node while it is open. */
            id: string;
            /** @description The cause. */
            kind: components["schemas"]["ConflictKind"];
            /** @description A one-sentence explanation. */
            problem: string;
            /** @description The event's UID. Omitted for a fork. */
            uid?: string;
            /** @description The event's title, or the office's name for a fork. */
            title: string;
            /** @description The affected field, as a JSON Pointer without the leading slash (`locations/1/name`). */
            path?: string;
            /** @description The resource's name, for a booking conflict. */
            resource?: string;
            /** @description The competing values. The first applies everywhere until the conflict is resolved. */
            values: components["schemas"]["ConflictValue"][];
            /** @description The possible resolutions. A field conflict also accepts any other value. */
            choices: components["schemas"]["Choice"][];
            /**
             * @description The places where a field's texts or lists differ, in order. There are at most 50, and the last one covers any further
             *     differences. Omitted for other values, and if the values have nothing in common or are too large to compare.
             */
            passages?: components["schemas"]["Passage"][];
            /** @description The description to display. Omitted if the conflict ended during the request. */
            card?: components["schemas"]["ConflictCard"];
        };
        /** @description A conflict's subject, and the author and the result of each choice. */
        ConflictCard: {
            /** @description The subject in English, such as `Text from 2027-03-01`, `budget` or a room's name. */
            label: string;
            /** @description A code for the common subjects: `title`, `description`, `location`, `status`, `time`, or a policy's `dates`. */
            subject?: string;
            /** @description For a policy's field: its name in a payload. */
            field?: string;
            /** @description The first day of the amendment that has the conflict. */
            amendment?: string;
            /** @description The recurrence ID of the occurrence that has the conflict. Omitted if it concerns the whole event. */
            recurrence_id?: string;
            /** @description A one-sentence explanation. */
            problem: string;
            /** @description Whether an approval that includes the subject is refused until the conflict is resolved. */
            blocks_approval: boolean;
            /** @description Whether an approver can settle it by approving one side. */
            awaits_approval?: boolean;
            /** @description Whether the caller may do that. The four-eyes rule bars the authors of all sides. */
            may_approve?: boolean;
            /** @description With `awaits_approval`: the ETag of the working copy that the card describes. */
            etag?: string;
            /** @description Whether an amendment had this conflict when the policy's history was erased. The choice `earlier` then takes a whole value. */
            outlasted_erasure?: boolean;
            /** @description Whether one side is a plain value and another is an object. */
            value_and_object?: boolean;
            /** @description For a pending change: the policy's open conflicts, of which the working copy shows only one side. */
            conflicts?: components["schemas"]["CardConflict"][];
            /** @description For a pending change: whether all of its parts are in `conflicts`. */
            only_conflicts?: boolean;
            /** @description For a pending change: its authors, without those whose values the working copy does not show. */
            authors?: components["schemas"]["Signature"][];
            /** @description The places where the choices' texts or lists differ. Their values are in the order of `choices`. */
            passages?: components["schemas"]["Passage"][];
            /** @description In the order of the conflict's choices. */
            choices: components["schemas"]["CardChoice"][];
        };
        /**
         * @description The cause of a conflict.
         *
         *     - `field`: A field was edited concurrently.
         *     - `time`: An event was moved and resized concurrently.
         *     - `cancelled`: An event was canceled and edited concurrently.
         *     - `occurrence`: An occurrence was edited while a concurrent move of the series removed it.
         *     - `booking`: A booking is displaced.
         *     - `moved`: An event was moved by an office that cannot move its bookings.
         *     - `approval`: A policy was edited after its approval.
         *     - `dispute`: Approvers made conflicting concurrent decisions.
         *     - `fork`: An office signed two histories.
         * @enum {string}
         */
        ConflictKind: "field" | "time" | "cancelled" | "occurrence" | "booking" | "moved" | "approval" | "dispute" | "fork";
        ConflictPage: {
            /** @description Grouped by kind. */
            conflicts: components["schemas"]["Conflict"][];
            /** @description The `after` value for the next page. Absent on the last page. */
            next?: string;
        };
        /** @description One side of a conflict. */
        ConflictValue: {
            /** @description The field's value, or an object if several fields are involved. Null if the field is unset. */
            value: unknown;
            /** @description A short label. */
            what: string;
            /** @description The approver's decision, if this side is one. */
            decision?: components["schemas"]["Decision"];
            /** @description The office that wrote it. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description When its author made the edit, if that differs from `time` (Unix milliseconds). Concurrent values rank by it.
             */
            changed?: number;
        };
        /** @description The data of a `conflicts` message in `/v1/stream`. */
        ConflictsMessage: {
            /** @description The IDs of up to 200 conflicts that the caller may resolve. */
            open: string[];
            /** @description Those that are new or modified since the previous message. */
            changed: components["schemas"]["Conflict"][];
        };
        /** @description A policy's standings over time, and the deadlines that apply. */
        Course: {
            /** @description From the policy's first day on. An amendment also begins a period. */
            periods: components["schemas"]["StandingPeriod"][];
            /** @description The days of the deadlines that calendars show, by name. A stay, a successor or a cancellation removes some. */
            deadlines: {
                [key: string]: string;
            };
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        CredentialList: {
            credentials: components["schemas"]["UserCredential"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description A user's name and password, the node's token, or the code from a `fasti login` link. */
        Credentials: {
            name: string;
            password: string;
        } | {
            token: string;
        } | {
            code: string;
        };
        /**
         * @description The order of the numbers in a date.
         *
         *     - `dmy`: Day, month, year.
         *     - `mdy`: Month, day, year.
         *     - `ymd`: Year, month, day.
         * @enum {string}
         */
        DateOrder: "dmy" | "mdy" | "ymd";
        /** @description A system with a dead delivery. */
        DeadSystem: {
            /** @description Its office's public key. */
            office: components["schemas"]["Id"];
            /** @description The system's name. */
            system: string;
            /** @description False if the dead delivery may be another event's, because other offices report only counts. */
            certain: boolean;
        };
        /**
         * @description A decision about a policy.
         *
         *     - `proposed`: Approval was requested.
         *     - `approved`: The version at that time was approved.
         *     - `withdrawn`: The proposal or approval was withdrawn.
         *     - `replaced`: Another policy superseded it.
         *     - `rejected`: The proposal or pending change was rejected.
         * @enum {string}
         */
        Decision: "proposed" | "approved" | "withdrawn" | "replaced" | "rejected";
        /** @description The delivery of an event to an external system. */
        Delivery: {
            /** @description The subscription's ID. */
            subscription: string;
            /** @description The subscription's name. */
            system: string;
            /** @description The event's UID. */
            uid: string;
            /**
             * Format: int64
             * @description A number that increases with every state of the event.
             */
            version: number;
            /** @description The type of change, such as `policy_start`. */
            type: string;
            /** @description The delivery's status. */
            status: components["schemas"]["DeliveryStatus"];
            /** @description The finality of the delivered state. */
            state: components["schemas"]["DeliveryState"];
            /**
             * Format: int64
             * @description The number of attempts.
             */
            attempts: number;
            /**
             * Format: int64
             * @description The time at which it was queued (Unix milliseconds). Null once it is confirmed.
             */
            since: number | null;
            /**
             * Format: int64
             * @description The time of the next attempt (Unix milliseconds).
             */
            next: number | null;
            /**
             * Format: int64
             * @description The time of confirmation (Unix milliseconds).
             */
            confirmed_at: number | null;
            /** @description The version that the system reports as applied. */
            applied: string | null;
            /** @description Why the last attempt failed. */
            problem: string | null;
            /** @description The event's title, or its UID if it has none. */
            title: string;
        };
        /** @description One attempt to deliver an event. */
        DeliveryAttempt: {
            /** @description The event's UID. Null if the event no longer exists or is hidden from the caller. */
            uid: string | null;
            /** @description The event's current title, or its UID if it has none. Null if `uid` is. */
            title: string | null;
            /**
             * Format: int64
             * @description The time at which it ended (Unix milliseconds).
             */
            time: number;
            /**
             * Format: int64
             * @description The version that was sent.
             */
            version: number;
            /** @description The type of change, such as `policy_start`. */
            type: string;
            /** @description The result. */
            status: components["schemas"]["AttemptStatus"];
            /**
             * Format: int64
             * @description The status code of a webhook's response, or of a calendar's error.
             */
            http_status: number | null;
            /**
             * Format: int64
             * @description The duration in milliseconds, including connection setup.
             */
            duration_ms: number;
            /** @description The kind of error. It never quotes the event or the response. */
            error: string | null;
            /** @description Whether it had an error, and the system has since confirmed the event without one. */
            resolved: boolean;
        };
        /** @description The numbers of unconfirmed deliveries. */
        DeliveryCounts: {
            /**
             * Format: int64
             * @description Queued or being retried.
             */
            pending: number;
            /**
             * Format: int64
             * @description Failing for five days, and still retried.
             */
            dead: number;
        };
        /**
         * @description The body format of a webhook.
         *
         *     - `cloudevents`: A CloudEvent, sent for each change and again when the change settles.
         *     - `plain`: `{"type", "payload"}`, sent once for each change.
         * @enum {string}
         */
        DeliveryFormat: "cloudevents" | "plain";
        DeliveryPage: {
            /** @description Sorted by subscription and event. */
            deliveries: components["schemas"]["Delivery"][];
            /** @description The `after` value for the next page. Null on the last page. */
            next: string | null;
        };
        /** @description A delivery and the message that its next attempt would send. */
        DeliveryPreview: {
            /** @description The subscription's ID. */
            subscription: string;
            /** @description The subscription's name. */
            system: string;
            /** @description The event's UID. */
            uid: string;
            /**
             * Format: int64
             * @description A number that increases with every state of the event.
             */
            version: number;
            /** @description The type of change, such as `policy_start`. */
            type: string;
            /** @description The delivery's status. */
            status: components["schemas"]["DeliveryStatus"];
            /** @description The finality of the delivered state. */
            state: components["schemas"]["DeliveryState"];
            /**
             * Format: int64
             * @description The number of attempts.
             */
            attempts: number;
            /**
             * Format: int64
             * @description The time at which it was queued (Unix milliseconds). Null once it is confirmed.
             */
            since: number | null;
            /**
             * Format: int64
             * @description The time of the next attempt (Unix milliseconds).
             */
            next: number | null;
            /**
             * Format: int64
             * @description The time of confirmation (Unix milliseconds).
             */
            confirmed_at: number | null;
            /** @description The version that the system reports as applied. */
            applied: string | null;
            /** @description Why the last attempt failed. */
            problem: string | null;
            /** @description The event's title, or its UID if it has none. */
            title: string;
            content_type: string;
            /** @description The message, such as a CloudEvent or an iCalendar object. */
            body: string;
        };
        /**
         * @description The finality of an event's state.
         *
         *     - `tentative`: Some offices may not hold it yet, or some of its bookings are not settled.
         *     - `settled`: All offices hold it, and all its bookings are settled.
         *     - `displaced`: One of its bookings is displaced.
         *     - `cancelled`: The event is canceled.
         * @enum {string}
         */
        DeliveryState: "tentative" | "settled" | "displaced" | "cancelled";
        /**
         * @description The status of a delivery.
         *
         *     - `pending`: Queued or being retried.
         *     - `confirmed`: The system confirmed it.
         *     - `dead`: Failing for five days, and still retried.
         *     - `behind`: The system holds an older version. It reported that and is being retried, or it was not sent a change, as with a filter.
         * @enum {string}
         */
        DeliveryStatus: "pending" | "confirmed" | "dead" | "behind";
        Diagnosis: {
            checks: components["schemas"]["DoctorCheck"][];
        };
        /**
         * @description The direction in which events flow, seen from this node.
         * @enum {string}
         */
        Direction: "send" | "receive" | "both";
        DiscardChangesBody: {
            /**
             * @description Discard other users' changes too.
             * @default false
             */
            all: boolean;
            /** @description The reason, in up to 2,000 bytes. All offices can read it. */
            reason?: string | null;
        };
        /** @description A booking that displaces another. */
        DisplacingBooking: {
            /** @description The event's UID. */
            uid: string;
            /** @description The office that made the booking. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The entry that made the booking. */
            entry: components["schemas"]["Id"];
            /**
             * Format: date-time
             * @description The start in UTC, including the resource's buffer.
             */
            start: string;
            /**
             * Format: date-time
             * @description The end in UTC, including the resource's buffer.
             */
            end: string;
        };
        /** @description An office that follows a revoked key, and rejects the admin that revoked it. */
        Dispute: {
            /** @description The office's key. If this node does not know that key, the key that admitted it. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The key that is revoked here. */
            revoked_key: components["schemas"]["Id"];
            /** @description The name of that key's office. */
            revoked_name: string;
            /** @description The key that revoked it. */
            rejected_key: components["schemas"]["Id"];
            /** @description The name of that key's office. */
            rejected_name: string;
        };
        /** @description The result of one check. */
        DoctorCheck: {
            /** @description A stable identifier, such as `single_admin`. */
            id: string;
            /** @description The severity. */
            status: components["schemas"]["DoctorStatus"];
            /** @description The finding. */
            summary: string;
            /** @description What to do about it. Null if the status is `ok`. */
            remedy: string | null;
        };
        /**
         * @description The severity of a finding.
         *
         *     - `ok`: No action is needed.
         *     - `warning`: The node works, but is at risk.
         *     - `error`: Something does not work now.
         * @enum {string}
         */
        DoctorStatus: "ok" | "warning" | "error";
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        DocumentList: {
            /** @description In the order in which this office learned of them. */
            documents: components["schemas"]["ListedDocument"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description The documents of all policy versions. */
        DocumentStatus: {
            /**
             * Format: int64
             * @description The number that this office has.
             */
            stored: number;
            /**
             * Format: int64
             * @description Their total size.
             */
            bytes: number;
            /**
             * Format: int64
             * @description The number that the office lacks.
             */
            missing: number;
            /** @description The newest 20 of them, if the caller may see their policies. */
            missing_documents: components["schemas"]["MissingDocument"][];
            /**
             * Format: int64
             * @description The total size of the documents that this office lacks.
             */
            missing_bytes: number;
            /**
             * Format: int64
             * @description The part of that which has arrived.
             */
            received_bytes: number;
            /** @description Whether one of them is arriving now. */
            receiving: boolean;
            /** @description The other offices that lacked documents when they last reported to this node. */
            offices: components["schemas"]["OfficeShortfall"][];
        };
        /** @description What became of one value in a draft. */
        DraftOutcome: {
            /** @description The policy ID, unless the value is outside the policies. */
            policy?: string | null;
            /**
             * @description The path in the policy, such as `terms/limits/meals`, `amendments/2027-01-01/title` or `status`. Absent with
             *     `already_written`.
             */
            field?: string | null;
            /** @description What happened to it. */
            outcome: components["schemas"]["DraftOutcomeKind"];
            /** @description Why the result may differ from the user's intent. */
            reason?: string | null;
            /** @description The entry that has the value. Absent if it was not applied, or the policy had it already. */
            entry?: components["schemas"]["Id"] | null;
            /** @description Whether the value awaits approval, also in a conflict. */
            pending?: boolean;
        };
        /**
         * @description What happened to a value in a draft.
         *
         *     - `applied`: The policy has it.
         *     - `pending`: It awaits approval.
         *     - `conflict`: It clashes with a change that its author had not seen. The newer of the two shows, and the other is on offer.
         *     - `not_applied`: It was not written.
         *     - `already_written`: An earlier submit wrote the draft's changes to this policy.
         * @enum {string}
         */
        DraftOutcomeKind: "applied" | "pending" | "conflict" | "not_applied" | "already_written";
        /** @description A policy that only editors see until it is approved. */
        DraftSummary: {
            /** @description The policy ID. */
            policy: string;
            /** @description The title. */
            title: string;
            /** @description The approval state. */
            state: components["schemas"]["PolicyState"];
            /** @description What approvers have decided. */
            stage: components["schemas"]["PolicyStage"];
        };
        /** @description A sign-off request to this office. */
        DueSignOff: {
            /** @description The policy ID. */
            policy: string;
            /** @description The adopted title today. */
            title: string;
            /** @description `original`, or the day of the amendment that it is for. */
            request: string;
            /** @description This office's last day for signing off. */
            due: string;
            /** @description The state on the report's day. */
            state: components["schemas"]["DutyState"];
            /** @description The day of the first sign-off that answers it. */
            signed: string | null;
        };
        /** @description The state of one sign-off request at one office. */
        Duty: {
            /** @description `original`, or the day of the amendment that it is for. */
            request: string;
            /** @description This office's last day for signing off. */
            due: string;
            /** @description The state on the report's day. */
            state: components["schemas"]["DutyState"];
            /** @description The day of the first sign-off that answers it. */
            signed: string | null;
        };
        /**
         * @description The action that a duty asks for.
         *
         *     - `approve`: Approve or reject a proposal or a pending change.
         *     - `revise`: Revise rejected or overruled work, reinstate retracted or discarded work, or dismiss the duty.
         *     - `sign_off`: Record that this office has implemented a policy.
         *     - `resolve`: Resolve a conflict.
         *     - `repair`: Fix a failing integration, or replace an API token that expires.
         * @enum {string}
         */
        DutyKind: "approve" | "revise" | "sign_off" | "resolve" | "repair";
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        DutyList: {
            /** @description Sign-offs come first, by due date. */
            duties: components["schemas"]["UserDuty"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description The state of a sign-off request at an office. The worst sorts first.
         *
         *     - `overdue`: The due date has passed.
         *     - `missed`: It was overdue when the policy stopped binding the office.
         *     - `open`: The office still has time.
         *     - `late`: The office signed off after the due date.
         *     - `signed`: The office signed off in time.
         *     - `not_required`: The policy does not bind the office.
         * @enum {string}
         */
        DutyState: "overdue" | "missed" | "open" | "late" | "signed" | "not_required";
        /** @description A log entry and the fields that it wrote. */
        Edit: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
            /** @description The fields that it set, as JSON Pointers without the leading slash. Removed fields are not listed. */
            fields: string[];
            /** @description The policy decision, if the entry is one. */
            decision?: components["schemas"]["Decision"];
        };
        EditEventBody: {
            /**
             * @description The original local start of the chosen occurrence. Without it, the request is about this one event as a whole.
             * @example 2024-04-08T09:00:00
             */
            recurrence_id?: string | null;
            /**
             * @description The occurrences that change with the chosen one. The default is none.
             * @default one
             */
            scope: components["schemas"]["EditScope"];
            /** @description A JSON Merge Patch of the chosen occurrence. Its `start` is that occurrence's new start, in the series' time zone. */
            patch?: {
                [key: string]: unknown;
            };
            /**
             * @description Delete the occurrences instead.
             * @default false
             */
            delete: boolean;
            /**
             * @description Bring back this canceled event instead, with the parts of its series that were deleted with it, and their rooms.
             * @default false
             */
            restore: boolean;
            /** @description The other parts of a split series as you saw them, by UID. The response is 412 if one in the scope is missing or outdated. */
            parts?: {
                [key: string]: components["schemas"]["SeenPart"];
            } | null;
            /** @description The name or ID of a resource to book. */
            book?: string | null;
            /** @description The name or ID of a resource to release. The response is 412 if the chosen occurrence does not have it. */
            release?: string | null;
            /** @description For a policy: the reason, in up to 2,000 bytes. All offices can read it. */
            reason?: string | null;
        };
        EditMeBody: {
            sync_only_mine: boolean;
        };
        EditPolicySettingsBody: {
            /** @description The IANA time zone in which policies' days begin. */
            time_zone?: string | null;
            /** @description Whether every later policy edit awaits approval. */
            require_approval?: boolean | null;
            /** @description Whether users are barred from approving policies that they wrote or proposed. */
            four_eyes?: boolean | null;
        };
        /** @description Changes to a resource. Absent fields keep their values. */
        EditResourceBody: {
            /** @description 1 to 200 bytes without control characters. */
            name?: string | null;
            kind?: components["schemas"]["ResourceKind"] | null;
            /**
             * Format: int64
             * @description The maximum number of simultaneous bookings.
             */
            capacity?: number | null;
            /**
             * Format: int64
             * @description The buffer before each booking, in seconds.
             */
            before_s?: number | null;
            /**
             * Format: int64
             * @description The buffer after each booking, in seconds.
             */
            after_s?: number | null;
            /** @description The office that grants its bookings. */
            owner?: components["schemas"]["Id"] | null;
            /** @description Whether it is out of use. It then keeps its bookings, and grants no more. */
            retired?: boolean | null;
        };
        /** @description The result of an edit or of its undo. */
        EditResult: {
            /** @description The UID of the event that has it. */
            uid: string;
            /** @description Its recurrence ID. Null if that event does not recur. */
            recurrence_id: string | null;
            /** @description Whether the change awaits approval. */
            pending: boolean;
            /** @description The ID with which the edit can be undone. Null for a policy's meeting, and after an undo. */
            undo: string | null;
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
        };
        /**
         * @description The occurrences that an edit covers, in all parts of a split series.
         *
         *     - `one`: Only the chosen one.
         *     - `following`: The chosen one and all later ones.
         *     - `all`: All.
         * @enum {string}
         */
        EditScope: "one" | "following" | "all";
        /** @description Changes to a subscription. Absent fields keep their values. See `NewSubscription` for their meanings. */
        EditSubscriptionBody: {
            name?: string | null;
            callback_url?: string | null;
            kind?: components["schemas"]["SubscriptionKind"] | null;
            direction?: components["schemas"]["Direction"] | null;
            /** @description Changes these options and keeps the others, also within `headers`. Null removes an option or a header. */
            options?: {
                [key: string]: unknown;
            } | null;
            /** @description Like `options`, but a key can be a path such as `oauth/client_secret`, and a value for `headers` replaces all of them. */
            set_options?: {
                [key: string]: unknown;
            } | null;
            types?: string[] | null;
            calendars?: string[] | null;
            offices?: components["schemas"]["Id"][] | null;
            approved?: boolean | null;
            format?: components["schemas"]["DeliveryFormat"] | null;
            /** @description The existing events to deliver, if the edit has another recipient, filter or version of policies. */
            start?: string | null;
            /** @description Changes stay queued while delivery is paused. */
            paused?: boolean | null;
            /** @description A precondition on the subscription's fields as a `GET` returns them, and on `paused`. */
            seen?: components["schemas"]["SeenFields"];
        };
        /** @description An operator's change to a user. Absent fields stay as they are. */
        EditUserBody: {
            role?: components["schemas"]["PersonRole"] | null;
            /** @description The new name for signing in. The user keeps their events, passwords and earlier addresses. */
            name?: string | null;
            /** @description Replaces the user's mail addresses. The first is the primary one. */
            addresses?: string[] | null;
            /**
             * @description Accept addresses that another user has or had. The meetings at those addresses, including private ones, pass to this user.
             * @default false
             */
            reuse_addresses: boolean;
            /** @description Disabling revokes all of the user's credentials and refuses single sign-on. Enabling restores no credentials. */
            disabled?: boolean | null;
            /**
             * Format: int64
             * @description The time at which the user is disabled automatically (Unix milliseconds). Null removes it.
             */
            expires?: number | null;
            /** @description Whether the user is responsible for the office's sign-offs. Requires at least the role editor. */
            responsible?: boolean | null;
            /** @description A precondition on these fields. */
            seen?: components["schemas"]["SeenFields"];
        };
        /** @description An office after an edit. */
        EditedMember: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The office's roles. */
            roles: components["schemas"]["Role"][];
            /** @description Whether it is this node. */
            self: boolean;
            /** @description Whether it is reachable, directly or through other offices. True for this node. */
            connected: boolean;
            /** @description Whether the direct link with it keeps breaking. This stays true while `connected` alternates. */
            stalled: boolean;
            /**
             * @description Whether it is reachable and has acknowledged every entry. An unreachable office may have changes that this node lacks.
             *     For this node: whether it has a working link, and no reachable office is `ahead`.
             */
            up_to_date: boolean;
            /** @description Whether it has acknowledged every entry that this node holds. */
            acknowledged: boolean;
            /**
             * Format: int64
             * @description The number of entries that it is known not to have acknowledged. It is 0 if this node must catch up to tell.
             */
            behind: number;
            /** @description Whether it has entries that this node lacks. */
            ahead: boolean;
            /**
             * Format: int64
             * @description The time of the last direct or indirect contact (Unix milliseconds). Null if none is recorded. After a restart,
             *     it can be a minute too early.
             */
            last_seen: number | null;
            /** @description Whether two running nodes use this key. Only those nodes and the offices that they link to can tell. */
            duplicate: boolean;
            /** @description Whether this is an office's new key, which its node uses from the next restart. */
            unused_key: boolean;
            /** @description Its advertised addresses. */
            addresses: string[];
            /** @description Its advertised program version. */
            version: string | null;
            /** @description The version of its time zone database, such as `2025b`. Null if it does not report one. */
            tzdb: string | null;
            /**
             * Format: int64
             * @description How far its clock is ahead of this node's, in milliseconds. Null unless it is a direct peer and that exceeds five minutes.
             */
            clock_ahead: number | null;
            /** @description Whether another office joined with the same ticket during a partition. An admin should check both. */
            shared_ticket: boolean;
            /** @description The actions that the caller may take now. Absent if the request has no user. */
            may?: components["schemas"]["Action"][];
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
        };
        /** @description A user of this node. */
        EditedUser: {
            /** @description The user's permanent ID at this office. Routes accept it in place of the name. */
            id: string;
            name: string;
            /** @description The name in the user's new changes. It has a number if another user has or had a similar name. */
            author: string;
            /** @description Every author name that the user has had, oldest first. */
            authors: string[];
            /** @description The assigned mail addresses, starting with the primary one. */
            addresses: string[];
            /** @description All addresses by which meetings can name the user, starting with the primary one. */
            calendar_addresses: string[];
            /** @description Whether the user shares an address with another user, because an earlier release confused their names. */
            ambiguous: boolean;
            /** @description Whether an operator disabled the user, or the account has expired. */
            disabled: boolean;
            /**
             * Format: int64
             * @description The time at which the account expires (Unix milliseconds). Null if it never does.
             */
            expires: number | null;
            /**
             * Format: int64
             * @description The time of the user's last request (Unix milliseconds). Null if none was recorded.
             */
            last_used: number | null;
            /** @description Whether the user is responsible for the office's sign-offs. */
            responsible: boolean;
            /**
             * Format: int64
             * @description The time of removal (Unix milliseconds). Null for a current user.
             */
            removed: number | null;
            role: components["schemas"]["PersonRole"];
            /**
             * Format: int64
             * @description The creation time (Unix milliseconds).
             */
            added: number;
            /**
             * Format: int64
             * @description The number of app passwords.
             */
            passwords: number;
            /**
             * Format: int64
             * @description The time of the last single sign-on, to the hour (Unix milliseconds). Null for users that an operator added.
             */
            signed_on: number | null;
            revoked: components["schemas"]["UserCredential"][];
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
            /** @description After disabling or removal: the API tokens that the user created, which have now expired. */
            expired_tokens: string[];
            /** @description After disabling or removal: the subscriptions that the user set up, which are now paused, and the users, who keep their access. */
            set_up: components["schemas"]["SetUp"][];
        };
        /** @description A change to one term, standing or duty of a policy. */
        Effect: {
            /** @description The policy ID. */
            policy: string;
            /** @description The kind of change. */
            kind: components["schemas"]["EffectKind"];
            /** @description A term's payload field, such as `title` or `fasti:deadlines/Inspect`; `standing`; or a sign-off request's name. */
            field: string;
            /** @description The offices' names. Null for all offices. */
            offices: string[] | null;
            /** @description The first day that it affects. Null if there is no limit. */
            from: string | null;
            /** @description The last day that it affects. Null if there is no limit. */
            until: string | null;
            /** @description The old value as text, shortened if it is long. Null if there was none. */
            before: string | null;
            /** @description The new value. Null if it was removed. */
            after: string | null;
            /** @description Only for a standing: the old and the new one, such as `in_force`. An approver's `cancelled` is `revoked` or `rejected`. */
            codes?: (string | null)[];
            /** @description Whether it applies only after an approval. */
            pending: boolean;
            /** @description The effect in one line, such as `Erie, from 2027-03-01: suspended -> in force`. */
            text: string;
            /**
             * @description Only on request, and for up to 4 MiB in a list: the whole old and new value. A term has its form in a payload, and a
             *     duty has `state`, `due` and `signed`.
             */
            values?: unknown[] | null;
        };
        /**
         * @description The part of a policy that an effect changes.
         *
         *     - `term`: A field.
         *     - `standing`: Whether the policy binds an office.
         *     - `duty`: The state of a sign-off request at an office.
         * @enum {string}
         */
        EffectKind: "term" | "standing" | "duty";
        /** @description A bounded list of effects. */
        Effects: {
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
        };
        /**
         * @description How another user ended a draft, a proposal or a pending change without a decision.
         *
         *     - `retracted`: The content remains, but is no longer proposed.
         *     - `draft_discarded`: The draft was canceled.
         *     - `change_discarded`: The pending change was reverted.
         * @enum {string}
         */
        Ended: "retracted" | "draft_discarded" | "change_discarded";
        EraseEventsBody: {
            /** @description The UIDs of 1 to 256 events. */
            events: string[];
            /**
             * @description Erase only the history and the approvals, and keep the current state.
             * @default false
             */
            keep_present: boolean;
            /**
             * @description Return the plan and change nothing.
             * @default false
             */
            dry_run: boolean;
        };
        ErasePersonBody: {
            /** @description A full name, an email address or a user's ID. Erasing an account at another office requires an address. */
            person: string;
            /** @description The UIDs of events that may lose their approvals. Other events with approvals are kept. */
            void_approvals?: string[];
            /**
             * @description Return the plan and change nothing.
             * @default false
             */
            dry_run: boolean;
        };
        /** @description An erasure in a report. */
        Erased: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
            /**
             * Format: int64
             * @description The number of events.
             */
            events: number;
        };
        /** @description An erasure and its progress. */
        Erasure: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
            /**
             * Format: int64
             * @description The number of events.
             */
            events: number;
            /** @description The progress. */
            state: components["schemas"]["ErasureState"];
            /** @description The offices that have not acknowledged the erasure. Until they do, the data is hidden but not destroyed. */
            waits_for: string[];
            /**
             * Format: int64
             * @description The number of its events that this node does not destroy because of a legal hold.
             */
            held: number;
        };
        /**
         * @description What a plan does to an event.
         *
         *     - `erase`: The event is destroyed with its history.
         *     - `erase_history`: The event remains, without its history.
         *     - `erase_person`: The event remains, without the person and its history.
         *     - `keep`: Nothing is erased.
         * @enum {string}
         */
        ErasureAction: "erase" | "erase_history" | "erase_person" | "keep";
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        ErasureList: {
            /** @description Erasures of events, oldest first. */
            erasures: components["schemas"]["ListedErasure"][];
            /** @description Erasures of people. All of them are on the first page; `/v1/erasures/people` pages them. */
            people: components["schemas"]["ListedPersonErasure"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description An erasure or its plan. */
        ErasurePlanWithWarnings: {
            /** @description Events that lose data. */
            erased: components["schemas"]["EventSample"];
            /** @description The UID of every such event that has a proposal, an approval or a sign-off, which is erased too. */
            approvals: string[];
            /**
             * @description Events that are kept, by reason: `held`, `in_effect`, `moved`, `conflict`, `supersedes`, `private`,
             *     `expires_soon`, `approved`, `text` or `unavailable`.
             */
            kept: {
                [key: string]: components["schemas"]["EventSample"];
            };
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
        };
        /**
         * @description The progress of an erasure.
         *
         *     - `pending`: The data is hidden, and is destroyed once all offices have acknowledged the erasure.
         *     - `done`: The data is deleted from the database. The next compaction removes it from the file.
         *     - `void`: The requesting office was removed concurrently, so the data remains.
         * @enum {string}
         */
        ErasureState: "pending" | "done" | "void";
        /** @description An erasure or its plan. */
        ErasureWithWarnings: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
            /**
             * Format: int64
             * @description The number of events.
             */
            events: number;
            /** @description The progress. */
            state: components["schemas"]["ErasureState"];
            /** @description The offices that have not acknowledged the erasure. Until they do, the data is hidden but not destroyed. */
            waits_for: string[];
            /**
             * Format: int64
             * @description The number of its events that this node does not destroy because of a legal hold.
             */
            held: number;
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
        };
        /** @description An event or task in JSCalendar (RFC 8984). Only common properties are listed. Custom properties need a prefix, as in `example.org:budget`. */
        Event: {
            /** @enum {string} */
            "@type"?: "Event" | "Task" | "fasti:Journal";
            uid?: string;
            title?: string;
            description?: string;
            /**
             * @description A local date-time. Optional for tasks.
             * @example 2024-04-01T09:00:00
             */
            start?: string;
            /** @example PT1H */
            duration?: string;
            /** @description A task's local due date-time. */
            due?: string;
            /** @example America/Denver */
            timeZone?: string | null;
            /** @description Whether it is an all-day event. */
            showWithoutTime?: boolean;
            /** @enum {string} */
            status?: "confirmed" | "cancelled" | "tentative";
            locations?: {
                [key: string]: {
                    name?: string;
                } & {
                    [key: string]: unknown;
                };
            };
            recurrenceRules?: {
                [key: string]: unknown;
            }[];
            /** @description Patches by recurrence ID. */
            recurrenceOverrides?: {
                [key: string]: {
                    [key: string]: unknown;
                };
            };
            /** @description The calendar's ID, or `default` if absent. A write may give its title. */
            "fasti:calendar"?: string;
            /** @description The policy that sets this meeting or deadline. Such events are read-only. */
            "fasti:partOf"?: {
                uid?: string;
                policy?: string;
            } & {
                [key: string]: unknown;
            };
            /** @description The published fields of a policy. */
            "fasti:policy"?: {
                id?: string;
                /** Format: date */
                start?: string;
                /** Format: date */
                end?: string;
                offices?: components["schemas"]["PolicyOffice"][];
                meetings?: components["schemas"]["PolicyMeeting"][];
                deadlines?: {
                    [key: string]: string;
                };
                /** Format: date */
                implementBy?: string;
                documents?: components["schemas"]["PolicyDocument"][];
                suspended?: boolean | components["schemas"]["PolicyOffice"][];
                movedMeetings?: {
                    [key: string]: string;
                };
                replaces?: string;
                amendments?: {
                    [key: string]: {
                        [key: string]: unknown;
                    };
                };
                type?: components["schemas"]["PolicyType"];
                payload?: {
                    [key: string]: unknown;
                };
            } & {
                [key: string]: unknown;
            };
        } & {
            [key: string]: unknown;
        };
        /** @description A number of events. */
        EventCount: {
            /** Format: int64 */
            count: number;
            /** @description Whether there may be more, because the node stopped counting. */
            more: boolean;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        EventHistory: {
            /** @description The accepted edits, ordered by their authors' clocks. */
            edits: components["schemas"]["HistoryEntry"][];
            /** @description Whether there are earlier edits. */
            more: boolean;
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description The data of an `event` message in `/v1/stream`. */
        EventMessage: {
            uid: string;
            etag: string;
            /** @description The entry that changed the event. */
            entry: components["schemas"]["Id"];
            event: components["schemas"]["Event"];
        };
        EventPage: {
            /** @description Sorted by UID. */
            events: components["schemas"]["EventView"][];
            /** @description The `after` value for the next page. Null on the last page. */
            next: string | null;
            /** @description Only with `omit_private=false`: the UIDs of this page's private and confidential events. Absent if there are none. */
            private?: string[];
            /** @description Only with `export`: the number of private and confidential events that this page leaves out, by calendar ID. */
            omitted_private?: {
                [key: string]: number;
            };
        };
        /** @description A JSON Merge Patch (RFC 7396) for an event. Null removes a property. */
        EventPatch: {
            [key: string]: unknown;
        };
        /** @description A number of events, with the first few as examples. */
        EventSample: {
            /**
             * Format: int64
             * @description The total.
             */
            count: number;
            /** @description Up to 20 titles, by UID. */
            examples: {
                [key: string]: string;
            };
        };
        /**
         * @description A version of a policy. Other events are the same in both.
         *
         *     - `working`: The working copy, which includes unapproved edits.
         *     - `effective`: The version that this office's calendars show.
         * @enum {string}
         */
        EventVersion: "working" | "effective";
        /** @description The current state of an event at this node. */
        EventView: {
            /** @description The event's UID. */
            uid: string;
            /** @description The entity tag, without quotes. It is equal on all nodes that show the same event. */
            etag: string;
            /** @description The office that created the event. Absent until a new node has verified the event. */
            office?: components["schemas"]["Id"];
            /** @description The approval state. Absent unless the event was proposed or decided on. */
            approval?: components["schemas"]["ApprovalStatus"];
            /** @description Only with `Prefer: omit-labels`: the labels that calendars show before the title. Absent if there are none. */
            labels?: components["schemas"]["Labels"];
            /** @description The event in JSCalendar format. */
            event: components["schemas"]["Event"];
        };
        /** @description A signed statement in a report. */
        Evidence: {
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. Null for an acknowledgment from an office that could not write receipts. */
            entry: components["schemas"]["Id"] | null;
            /** @description Whether the office's removal voided the entry. */
            cut_off: boolean;
            /** @description Sign-offs only: the user, if the office recorded one. */
            person?: string;
            /** @description Sign-offs only: the note, if there is one. */
            note?: string;
        };
        /** @description The upgrade state of a network, as one node knows it. */
        FeatureLevel: {
            /** @description The network's level. */
            active: components["schemas"]["Level"];
            /** @description The highest level that this node supports. */
            supported: components["schemas"]["Level"];
            /** @description Members that are not known to support that level, sorted by name. */
            waiting_for: components["schemas"]["OfficeLevel"][];
        };
        /** @description A read-only feed, without its secret. */
        Feed: {
            id: string;
            /** @description The calendar's ID, or `/automerge` for a URL for Automerge clients. */
            calendar: string;
            /**
             * Format: int64
             * @description The creation time (Unix milliseconds).
             */
            added: number;
            /** @description For a personal feed: the user whose events it has. For an Automerge URL: its creator. */
            user?: string | null;
            /** @description For an Automerge URL: whether its clients can edit. */
            edit?: boolean;
            /** @description For an Automerge URL: true if it works. Any other was for the office's own document, and can only be removed. */
            network?: boolean;
            /** @description For an Automerge URL: the device or app that it is for. */
            name?: string | null;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        FeedList: {
            feeds: components["schemas"]["Feed"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description The result of a change to one field. */
        FieldOutcome: {
            /** @description Its path in the payload or the event, such as `limits/meals`. `fasti:status` stands for a cancellation or reinstatement. */
            field: string;
            /** @description What happened to the change. */
            outcome: components["schemas"]["OutcomeKind"];
            /** @description Why the result may differ from the sender's intent. It is also a warning. */
            reason?: string | null;
        };
        /** @description An edit that took effect without an approval, and that an auditor should review. */
        Flag: {
            /** @description The edit. */
            by: components["schemas"]["Signature"];
            /** @description The labels of the fields in question. */
            fields: string[];
            /**
             * @description True if it is concurrent with the admin's decision to require approval. Otherwise, its office neither created the
             *     policy nor approves policies.
             */
            concurrent: boolean;
        };
        /** @description An office that left or was removed. */
        FormerMember: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The roles that it had. */
            roles: components["schemas"]["Role"][];
            /** @description The office that removed it, or its own key if it left. */
            removed_by: components["schemas"]["Id"];
            /** @description That office's name. */
            removed_by_name: string;
            /**
             * Format: int64
             * @description The time of removal, by that office's clock (Unix milliseconds).
             */
            removed: number;
            /**
             * Format: int64
             * @description The number of its entries that are rejected because the removing office had not received them.
             */
            cut: number;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        FormerMemberList: {
            members: components["schemas"]["FormerMember"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description The four-eyes rule, which bars users from approving policies that they wrote or proposed. A new setting replaces the
         *     previous one.
         */
        FourEyes: {
            /** @description Whether the rule applies. */
            on: boolean;
        };
        /** @description An interval in which a resource can take another booking. */
        Free: {
            /**
             * Format: date-time
             * @description The start in UTC.
             */
            start: string;
            /**
             * Format: date-time
             * @description The end in UTC.
             */
            end: string;
        };
        FreeBusy: {
            /** @description Addresses that belong to no user are left out. */
            people: components["schemas"]["PersonBusy"][];
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        FreeTimes: {
            resource: components["schemas"]["Id"];
            free: components["schemas"]["Free"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        HandOverBody: {
            /** @description The new organizer: a user's name or ID, or the address of a user at any office. */
            to: string;
            /** @description The default is `keep`. */
            private?: components["schemas"]["PrivateHandOver"] | null;
            /**
             * @description List the events and change nothing.
             * @default false
             */
            dry_run: boolean;
        };
        /**
         * @description The effect of a hand-over on an event.
         *
         *     - `transferred`: It has the new organizer or owner.
         *     - `canceled`: It is canceled.
         *     - `kept`: It is unchanged.
         * @enum {string}
         */
        HandOverOutcome: "transferred" | "canceled" | "kept";
        /** @description The result of a hand-over for one event. */
        HandedEvent: {
            /** @description The UID of the event or calendar. */
            uid: string;
            /** @description The title, as the caller sees it. */
            title: string;
            /** @description The action that was taken. */
            outcome: components["schemas"]["HandOverOutcome"];
            /** @description Why the event was kept. */
            reason: string | null;
        };
        /** @description The result of handing over a user's events. */
        HandedOver: {
            /** @description The new organizer's address. */
            to: string;
            /** @description Sorted by UID. */
            events: components["schemas"]["HandedEvent"][];
            /** @description After a dry run: the `If-Match` value with which the request hands over exactly these events, or none. */
            etag: string;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
        };
        HeldChanges: {
            /** @description The UIDs of the events that were held. */
            uids: string[];
        };
        HideCalendarBody: {
            hidden: boolean;
        };
        /** @description An entry in an event's history. */
        HistoryEntry: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
            /** @description The fields that it set, as JSON Pointers without the leading slash. Removed fields are not listed. */
            fields: string[];
            /** @description The policy decision, if the entry is one. */
            decision?: components["schemas"]["Decision"];
            /** @description For the decision `withdrawn`: which act it was. */
            withdrawal?: components["schemas"]["Withdrawal"];
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /**
             * Format: int64
             * @description When its author made the change, if the entry states that (Unix milliseconds). `time` is when it was recorded.
             */
            changed?: number;
            /** @description The author's reason, if there is one. Of the entries that one request wrote, only one has it. */
            reason?: string;
            /** @description For a policy: the other users' values that lost a conflict which this edit ended. Only editors get them. */
            overruled?: components["schemas"]["OverruledValue"][];
        };
        /** @description Evidence that an office held a version of a policy. */
        Holder: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /**
             * Format: int64
             * @description The latest time at which it can have received the version, by its own clock (Unix milliseconds). Null without
             *     evidence.
             */
            since: number | null;
            /** @description The office's first descendant entry. Null if the only proof is a signed acknowledgment. */
            entry: components["schemas"]["Id"] | null;
        };
        Id: string;
        /** @description A message's problem and remedy, for a program that has its own controls. */
        ImportAdvice: {
            /** @description The message without its remedy. */
            cause: string;
            /**
             * @description The choice that settles it: `column`, `forget_column`, `status`, `ignore_status`, `hidden`, `sheet`, `same_list`, `source`,
             *     `id_prefix`, `overwrite`, `calendar`, `amend` or `reinstate`.
             */
            remedy: string;
            /** @description For `forget_column`: the column's name. */
            column?: string | null;
        };
        /** @description How one column was read. */
        ImportColumn: {
            /** @description Its position, such as `C`. */
            letter: string;
            /** @description Its header. */
            name: string;
            /** @description A field, `text` for a custom field without effect, or `skip`. */
            meaning: string;
            /** @description Whether the workbook hides it. */
            hidden: boolean;
        };
        /** @description The source that a file continues. */
        ImportContinued: {
            /** @description Its name. Null if the release that last imported it kept no names. */
            source: string | null;
            /** @description Whether only its columns and rows matched. Then it lends its choices, and none of its rows counts as missing. */
            by_content: boolean;
        };
        ImportFinish: {
            /** @description The choices for the source to remember. */
            mapping?: {
                /** @description Meanings by column name or letter: a field, `text`, `skip` or `auto`. */
                columns?: {
                    [key: string]: string;
                };
                /** @description Whether to read each sheet. If any is `true`, unlisted sheets are skipped. */
                sheets?: {
                    [key: string]: boolean;
                };
                /** @description The order of ambiguous dates. */
                date_order?: components["schemas"]["DateOrder"] | null;
                /** @description The IANA zone of times without one. */
                time_zone?: string | null;
                /**
                 * Format: int64
                 * @description The number of the header row, or 0 for none. A source finds its header again by the column names.
                 */
                header_row?: number | null;
                /** @description The text to put before each policy's ID. An empty one removes a remembered prefix. */
                id_prefix?: string | null;
                /** @description The meanings of the values in a status column. */
                statuses?: {
                    [key: string]: "current" | "draft" | "ended" | "skip";
                };
                /** @description The source's name. Imports set it. */
                name?: string | null;
                /** @description The calendar of a source of events. Imports set it. */
                calendar?: string | null;
                /** @description The first source of a list that was recognized under this name, or an empty text if that has none. Imports set it. */
                lender?: string | null;
                /**
                 * Format: int64
                 * @description Highest for the owner's latest import. Imports set it.
                 */
                sequence?: number | null;
                /** @description Hashes of some of the source's rows. The node sets it. */
                sample?: string[];
                /** @description The source's private events that have no UID. The node sets it. */
                private_rows?: {
                    /** @description The event's UID. */
                    uid: string;
                    /** @description Hashes of the row's key, title and start. */
                    hashes: string;
                    /** @description Its generated key, and hashes of its location, description and other details. */
                    traits: string;
                }[];
                /** @description The meanings of the columns that the last import read, by the fingerprint of each sheet. Imports set it. */
                last_read?: {
                    [key: string]: {
                        [key: string]: string;
                    };
                };
                /** @description The owner's other sources. The node sets it. */
                other_sources?: {
                    /** @description Its skipped columns. */
                    columns?: {
                        [key: string]: string;
                    };
                    /** @description Whether it reads each sheet. */
                    sheets?: {
                        [key: string]: boolean;
                    };
                    /** @description The columns that its last import read. */
                    last_read?: {
                        [key: string]: {
                            [key: string]: string;
                        };
                    };
                    /** @description Its whole mapping, as JSON. */
                    mapping?: string;
                    /** @description Hashes of some of its rows. */
                    sample?: string[];
                    /** @description Its private events that have no UID. */
                    private_rows?: {
                        /** @description The event's UID. */
                        uid: string;
                        /** @description Hashes of the row's key, title and start. */
                        hashes: string;
                        /** @description Its generated key, and hashes of its location, description and other details. */
                        traits: string;
                    }[];
                }[];
            } | null;
            /** @description The keys of the source's rows that the file no longer has. An exported row is the JSON `[policy ID, day or null]`. */
            missing?: string[];
            /**
             * Format: int64
             * @description The number of items that the file has. Canceling many in comparison needs a confirmation.
             * @default 0
             */
            found: number;
        };
        /** @description One event or policy from a file. */
        ImportItem: {
            /** @description A JSCalendar object with its `uid`, or a policy's payload. A `privacy` of null states that an event is not private. */
            content: {
                [key: string]: unknown;
            };
            /**
             * Format: int64
             * @description Its line or row, for messages.
             * @default 0
             */
            line: number;
            /** @description Its file in an archive or its sheet in a workbook, for messages. */
            source?: string | null;
            /** @description The iCalendar METHOD, such as `CANCEL`. */
            method?: string | null;
            /**
             * Format: int64
             * @description The Unix time in seconds at which the file's author last changed the event.
             */
            modified?: number | null;
            /** @description For an event that had no UID, the one that release 0.1 gave it. */
            former_uid?: string | null;
            /** @description The ID without its cell's number format, under which release 0.2 would have stored the row. */
            former_id?: string | null;
            /** @description The policy fields whose cells are empty. */
            empty?: string[];
            /** @description The policy fields that would hold the links of cells that have none, or a day of repeal. */
            unlinked?: string[];
            /** @description The text of cells that set a term, by the custom field in which release 0.2 stored it. */
            former_fields?: {
                [key: string]: string;
            };
            /** @description The text of dates that the payload has in ISO 8601, by their custom fields. A policy that has that text keeps it. */
            written_dates?: {
                [key: string]: string;
            };
            /** @description Whether the row comes from a status export, and so cannot create a policy. */
            update_only?: boolean;
            /** @description For a row of an exported workbook: the export's ID, and hashes of the values that it had. */
            exported?: string | null;
            /** @description The status of a policy's row, if the file has one. */
            status?: components["schemas"]["ImportRowStatus"] | null;
            /** @description Whether a later row is about the same policy, and counts toward the standings instead. */
            is_followed?: boolean;
            /**
             * Format: int64
             * @description Tells apart files that share a source's name and no row. Absent for the first.
             */
            list?: number | null;
            /** @description For a list that was recognized under a new name: its first source, whose rows are the base of each edition. */
            first_source?: string | null;
            /**
             * @description The file's other items with this title and start: the first 8 hex digits of the SHA-256 of each UID or ID.
             *     If present, the node looks for an earlier import of this item under another ID.
             */
            namesakes?: string[] | null;
            /**
             * @description The UIDs of the private events that had this title, start, description or location, and whose rows the file no longer has.
             *     If the item is a new event and states no privacy, it gets theirs.
             */
            may_revise?: string[];
        };
        /** @description A message about a place in a file. */
        ImportMessage: {
            /** @description The file in an archive, or the sheet in a workbook. */
            source?: string | null;
            /**
             * Format: int64
             * @description The line or row, counted from 1, or 0 for the file as a whole.
             */
            line: number;
            /** @description The event's title or the policy's ID, if known. */
            item?: string | null;
            /** @description The message. */
            reason: string;
            /** @description For a warning: its code, as in `warning_codes`. */
            code?: components["schemas"]["WarningCode"] | null;
            /** @description For a problem: the invalid field, if the node names one. */
            path?: string | null;
            /** @description Present if `reason` recommends command-line options. */
            advice?: components["schemas"]["ImportAdvice"] | null;
        };
        /** @description The result of an import. A dry run predicts it. */
        ImportResult: {
            /**
             * Format: int64
             * @description The number of items that were read.
             */
            found: number;
            /**
             * Format: int64
             * @description New items.
             */
            created: number;
            /**
             * Format: int64
             * @description Items that existed before, whether or not they changed.
             */
            updated: number;
            /**
             * Format: int64
             * @description Items that existed before and changed.
             */
            changed: number;
            /**
             * Format: int64
             * @description Outdated, repeated and expired items, and messages that do not apply.
             */
            skipped: number;
            /**
             * Format: int64
             * @description Items whose later edits were kept, and which `overwrite` would replace.
             */
            kept: number;
            /** @description Data that was left out or has no effect. Each list stops after about 10,000 messages. */
            problems: components["schemas"]["ImportMessage"][];
            /** @description Guesses and decisions to check. */
            warnings: components["schemas"]["ImportMessage"][];
            /** @description The effects that need a confirmation. A preview counts their items as if they were confirmed. */
            unconfirmed?: components["schemas"]["ImportMessage"][];
            /** @description The changed fields of existing items. */
            changes: components["schemas"]["ImportMessage"][];
            /** @description The items from the same source that the file no longer has. */
            missing: components["schemas"]["ImportMessage"][];
            /** @description The source's keys of the rows that the file has under other IDs. They are not missing. */
            former_keys?: string[];
            /**
             * Format: int64
             * @description The number of missing items that were canceled.
             * @default 0
             */
            canceled: number;
            /**
             * Format: int64
             * @description The number of missing policies whose cancellation awaits approval.
             * @default 0
             */
            pending_cancellations: number;
            /** @description How each sheet of a spreadsheet was read. */
            sheets: components["schemas"]["ImportSheet"][];
            /** @description The source that the file continues. Absent for a new list. */
            continues?: components["schemas"]["ImportContinued"] | null;
            /** @description The number of the file's policies with each standing today, such as `in_force`, after the import. */
            standings?: {
                [key: string]: number;
            };
            /**
             * Format: int64
             * @description The number of existing policies that go into force today.
             * @default 0
             */
            into_force: number;
            /**
             * Format: int64
             * @description The number of policies that go out of force today.
             * @default 0
             */
            out_of_force: number;
            /**
             * Format: int64
             * @description The number of rows whose change awaits approval.
             * @default 0
             */
            pending: number;
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description Present if the node failed partway. */
            stopped?: components["schemas"]["ImportStop"];
            /** @description For a preview. With it in `If-Match`, the import gets 412 if its result would differ, or an event that it changes was edited since. */
            etag?: string;
        };
        /**
         * @description The status of a policy's row.
         *
         *     - `current`: Its dates decide whether it is in force.
         *     - `draft`: It has not been adopted.
         *     - `ended`: It was repealed, or has expired.
         * @enum {string}
         */
        ImportRowStatus: "current" | "draft" | "ended";
        /** @description How one sheet, or a CSV file, was read. */
        ImportSheet: {
            /** @description The sheet's name. Empty for CSV. */
            name: string;
            /** @description The reason that the sheet is not imported. */
            skipped: string | null;
            /**
             * @description Whether the user's choice of sheets leaves it out, in this import or an earlier one.
             * @default false
             */
            deselected: boolean;
            /** @description Up to 100 statuses for which rows are refused until the mapping says what they mean. */
            undecided_statuses: string[];
            /** @description The names of such columns. */
            undecided_columns: string[];
            /** @description The named columns. */
            columns: components["schemas"]["ImportColumn"][];
            /** @description The meanings that a column can be given. */
            meanings: string[];
            /** @description The order of day and month, if any date depends on it. */
            date_order: components["schemas"]["DateOrder"] | null;
            /** @description For events, the zone of rows that name none. */
            time_zone: string | null;
            /** @description The first five rows as they are imported, with values shortened to text. */
            preview: {
                [key: string]: unknown;
            }[];
        };
        ImportSourcePage: {
            /** @description The remembered choices. The first page adds samples of this source and of the others. */
            mapping: {
                /** @description Meanings by column name or letter: a field, `text`, `skip` or `auto`. */
                columns: {
                    [key: string]: string;
                };
                /** @description Whether to read each sheet. If any is `true`, unlisted sheets are skipped. */
                sheets: {
                    [key: string]: boolean;
                };
                /** @description The order of ambiguous dates. */
                date_order?: components["schemas"]["DateOrder"] | null;
                /** @description The IANA zone of times without one. */
                time_zone?: string | null;
                /**
                 * Format: int64
                 * @description The number of the header row, or 0 for none. A source finds its header again by the column names.
                 */
                header_row?: number | null;
                /** @description The text to put before each policy's ID. An empty one removes a remembered prefix. */
                id_prefix?: string | null;
                /** @description The meanings of the values in a status column. */
                statuses?: {
                    [key: string]: "current" | "draft" | "ended" | "skip";
                };
                /** @description The source's name. Imports set it. */
                name?: string | null;
                /** @description The calendar of a source of events. Imports set it. */
                calendar?: string | null;
                /** @description The first source of a list that was recognized under this name, or an empty text if that has none. Imports set it. */
                lender?: string | null;
                /**
                 * Format: int64
                 * @description Highest for the owner's latest import. Imports set it.
                 */
                sequence?: number | null;
                /** @description Hashes of some of the source's rows. The node sets it. */
                sample?: string[];
                /** @description The source's private events that have no UID. The node sets it. */
                private_rows?: {
                    /** @description The event's UID. */
                    uid: string;
                    /** @description Hashes of the row's key, title and start. */
                    hashes: string;
                    /** @description Its generated key, and hashes of its location, description and other details. */
                    traits: string;
                }[];
                /** @description The meanings of the columns that the last import read, by the fingerprint of each sheet. Imports set it. */
                last_read?: {
                    [key: string]: {
                        [key: string]: string;
                    };
                };
                /** @description The owner's other sources. The node sets it. */
                other_sources?: {
                    /** @description Its skipped columns. */
                    columns: {
                        [key: string]: string;
                    };
                    /** @description Whether it reads each sheet. */
                    sheets: {
                        [key: string]: boolean;
                    };
                    /** @description The columns that its last import read. */
                    last_read: {
                        [key: string]: {
                            [key: string]: string;
                        };
                    };
                    /** @description Its whole mapping, as JSON. */
                    mapping: string;
                    /** @description Hashes of some of its rows. */
                    sample: string[];
                    /** @description Its private events that have no UID. */
                    private_rows?: {
                        /** @description The event's UID. */
                        uid: string;
                        /** @description Hashes of the row's key, title and start. */
                        hashes: string;
                        /** @description Its generated key, and hashes of its location, description and other details. */
                        traits: string;
                    }[];
                }[];
            };
            /** @description Each row's UID or policy ID, and its sheet, as the first 20 hex digits of their SHA-256. A third text identifies an event without a UID. */
            rows: string[][];
            /** @description The start of the next page. */
            next: string | null;
        };
        ImportStop: {
            /**
             * Format: int64
             * @description The line or row of the first item that failed.
             */
            line: number;
            problem: components["schemas"]["Problem"];
        };
        /**
         * @description The kind of data in a file.
         *
         *     - `events`: Events, tasks and journal entries.
         *     - `policies`: Policies.
         * @enum {string}
         */
        ImportSubject: "events" | "policies";
        /** @description A ticket with which an office can join. */
        Invitation: {
            /** @description The argument for `fasti join`. */
            ticket: string;
            /**
             * Format: int64
             * @description The expiration time (Unix milliseconds).
             */
            expires: number;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
        };
        InviteBody: {
            /** @description The new office's name: 1 to 200 bytes without control characters. */
            name: string;
            /** @description The default is `office`. */
            roles?: components["schemas"]["Role"][];
            /**
             * Format: int64
             * @description The number of seconds until the ticket expires.
             * @default 86400
             */
            ttl_s: number;
        };
        /** @description A change to the retention of a calendar or an event. Absent fields keep their values. */
        KeepBody: {
            /** @description The calendar's ID or title. Give either this or `event`. */
            calendar?: string | null;
            /** @description The event's UID, or a policy ID. An event can have a hold, but no period. */
            event?: string | null;
            /**
             * Format: int64
             * @description The retention period after the end of each event. Null means unlimited, which is the initial setting.
             */
            months?: number | null;
            /** @description The reason of a legal hold to add. Null releases all holds. */
            hold?: string | null;
            /** @description The reason of the one legal hold to release. Excludes `months` and `hold`. */
            release?: string | null;
            /**
             * @description Return the plan and change nothing.
             * @default false
             */
            dry_run: boolean;
        };
        /** @description The retention rule for a calendar or an event. */
        Kept: {
            /** @description The calendar's ID. Null if the rule is for an event. */
            calendar: string | null;
            /** @description The event's UID. Null if the rule is for a calendar. */
            event: string | null;
            /**
             * Format: int64
             * @description The retention period after the end of each event. Null means unlimited.
             */
            months: number | null;
            /** @description The reasons of the active legal holds. */
            holds: string[];
            /**
             * Format: int64
             * @description The number of events that expire within a month.
             */
            going: number;
            /**
             * Format: int64
             * @description The next expiration time (Unix milliseconds).
             */
            next: number | null;
        };
        /** @description A field and its last author. */
        KeptField: {
            /** @description A JSON Pointer without the leading slash. */
            field: string;
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
        };
        /** @description An admin's replacement of an office's key. */
        KeyReplacement: {
            /** @description The office's permanent ID. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The new key. */
            key: components["schemas"]["Id"];
            /** @description The admin, and the time. */
            by: components["schemas"]["Signature"];
        };
        /** @description The facts that calendars show as labels before an event's title. */
        Labels: {
            /** @description The label of a policy, which its meetings and deadlines have too. */
            review?: components["schemas"]["ReviewLabel"];
            /** @description Present if the event lacks its room. */
            room?: components["schemas"]["RoomLabel"];
        };
        /**
         * Format: int64
         * @description A numbered set of features. Each level includes the lower ones. A released level never changes.
         */
        Level: number;
        /** @description A file that is part of a policy. */
        ListedDocument: {
            /** @description The file name: 1 to 255 bytes, without slashes, control characters or direction overrides. */
            name: string;
            /** @description The SHA-256 of the content. */
            sha256: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description The size in bytes.
             */
            size: number;
            /** @description Whether this office has the content. */
            available: boolean;
        };
        /** @description An erasure and its progress. */
        ListedErasure: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
            /**
             * Format: int64
             * @description The number of events.
             */
            events: number;
            /** @description The progress. */
            state: components["schemas"]["ErasureState"];
            /** @description The offices that have not acknowledged the erasure. Until they do, the data is hidden but not destroyed. */
            waits_for: string[];
            /**
             * Format: int64
             * @description The number of its events that this node does not destroy because of a legal hold.
             */
            held: number;
            /**
             * Format: int64
             * @description The number of shared events that remain, and lost only their history.
             */
            history_only: number;
            /** @description Whether this node has deleted the data, but not yet rewritten its database file without it. */
            awaits_compaction: boolean;
        };
        /** @description An erasure and its progress. */
        ListedPersonErasure: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
            /** @description The offices that have not reported a result. */
            pending: string[];
            /** @description The number of private events that still mention the person, for each office that has any. */
            remaining: {
                [key: string]: number;
            };
            /**
             * Format: int64
             * @description The number of shared events that remain, and lost only their history.
             */
            history_only: number;
            /** @description Whether this node has deleted the data, but not yet rewritten its database file without it. */
            awaits_compaction: boolean;
        };
        LoginLink: {
            /** @description Append this to the node's URL. */
            path: string;
            /**
             * Format: int64
             * @description The number of seconds until the link expires.
             */
            ttl_s: number;
        };
        /**
         * @description How the caller was authenticated.
         *
         *     - `token`: The node's token or a named token.
         *     - `password`: An app password or a chosen password.
         *     - `sign-on`: An identity provider.
         *     - `proxy`: A trusted reverse proxy.
         * @enum {string}
         */
        LoginMethod: "token" | "password" | "sign-on" | "proxy";
        /** @description The calling user. */
        Me: {
            /** @description The user's permanent ID at this office. */
            id: string;
            name: string;
            /** @description The name in the user's new changes. */
            author: string;
            /** @description All addresses by which meetings can name the user, starting with `address`. */
            addresses: string[];
            /** @description The address by which meetings invite the user. */
            address: string;
            /** @description Whether the user's calendar apps get only their own events and the office's policies. */
            sync_only_mine: boolean;
            /** @description Whether the user has a personal feed. */
            has_feed: boolean;
            /** @description Whether the user has chosen a password for the web UI. */
            has_chosen_password: boolean;
        };
        /** @description A member office, as seen from this node. */
        Member: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The office's roles. */
            roles: components["schemas"]["Role"][];
            /** @description Whether it is this node. */
            self: boolean;
            /** @description Whether it is reachable, directly or through other offices. True for this node. */
            connected: boolean;
            /** @description Whether the direct link with it keeps breaking. This stays true while `connected` alternates. */
            stalled: boolean;
            /**
             * @description Whether it is reachable and has acknowledged every entry. An unreachable office may have changes that this node lacks.
             *     For this node: whether it has a working link, and no reachable office is `ahead`.
             */
            up_to_date: boolean;
            /** @description Whether it has acknowledged every entry that this node holds. */
            acknowledged: boolean;
            /**
             * Format: int64
             * @description The number of entries that it is known not to have acknowledged. It is 0 if this node must catch up to tell.
             */
            behind: number;
            /** @description Whether it has entries that this node lacks. */
            ahead: boolean;
            /**
             * Format: int64
             * @description The time of the last direct or indirect contact (Unix milliseconds). Null if none is recorded. After a restart,
             *     it can be a minute too early.
             */
            last_seen: number | null;
            /** @description Whether two running nodes use this key. Only those nodes and the offices that they link to can tell. */
            duplicate: boolean;
            /** @description Whether this is an office's new key, which its node uses from the next restart. */
            unused_key: boolean;
            /** @description Its advertised addresses. */
            addresses: string[];
            /** @description Its advertised program version. */
            version: string | null;
            /** @description The version of its time zone database, such as `2025b`. Null if it does not report one. */
            tzdb: string | null;
            /**
             * Format: int64
             * @description How far its clock is ahead of this node's, in milliseconds. Null unless it is a direct peer and that exceeds five minutes.
             */
            clock_ahead: number | null;
            /** @description Whether another office joined with the same ticket during a partition. An admin should check both. */
            shared_ticket: boolean;
            /** @description The actions that the caller may take now. Absent if the request has no user. */
            may?: components["schemas"]["Action"][];
        };
        /** @description The addresses that this node dials in addition to those that the office announces. */
        MemberAddresses: {
            /** @description Set through this API. */
            addresses: string[];
            /** @description From the node's `peer-address` option. */
            configured: string[];
        };
        MemberAddressesBody: {
            /** @description Each is `HOST:PORT` or a multiaddress. An empty list removes the stored addresses. */
            addresses: string[];
        };
        MemberChange: {
            /** @description The new name: 1 to 200 bytes without control characters. */
            name?: string | null;
            /**
             * @description `admin` and `office` leave the approver role as it is, and `auditor` removes it. `approver` is short for `office`
             *     with `approver` set.
             */
            role?: components["schemas"]["Role"] | null;
            /** @description Whether the office approves policies. */
            approver?: boolean | null;
            /** @description A precondition on these fields. The current `role` is `admin`, `office` or `auditor`. */
            seen?: components["schemas"]["SeenFields"];
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        MemberList: {
            members: components["schemas"]["Member"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        MergeBody: {
            /** @description The field's name in a policy's payload, such as `description` or `fasti:documents`. */
            field: string;
            /** @description The value from which the sides started, as the policy's event stores it. Null if the field was absent. */
            base: unknown;
            /** @description Two to eight edited values, newest first. */
            sides: unknown[];
        };
        /** @description The result of a three-way merge. */
        MergedValues: {
            /** @description For each side, the merge in which it wins every clash. If the values cannot be merged, these are the sides. */
            variants: unknown[];
            /** @description Whether the variants differ. */
            clashes: boolean;
            /**
             * @description The places where they differ, with values in the order of `variants`. Empty unless they are texts or lists with
             *     something in common.
             */
            passages: components["schemas"]["Passage"][];
        };
        /** @description A file that is part of a policy. */
        MissingDocument: {
            /** @description The file name: 1 to 255 bytes, without slashes, control characters or direction overrides. */
            name: string;
            /** @description The SHA-256 of the content. */
            sha256: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description The size in bytes.
             */
            size: number;
            /** @description The UID of a policy that names it. */
            uid: string;
        };
        /** @description A policy that a system lacks. */
        MissingPolicy: {
            /** @description The policy ID. */
            policy: string;
            /** @description The event to replay: the policy, its meeting or a deadline. */
            uid: string;
        };
        /**
         * @description Who lacks a role that both a user and their office need.
         *
         *     - `office`: This office.
         *     - `user`: Only the user.
         * @enum {string}
         */
        MissingRole: "office" | "user";
        NewSubscription: {
            name: string;
            /** @description A webhook's URL, or another target from docs/systems.md. Credentials in it are never returned. */
            callback_url: string;
            /** @description If omitted, an HTTP URL is a webhook, unless its path ends in `.ics`. Any other feed needs `feed`, or it is sent events. */
            kind?: components["schemas"]["SubscriptionKind"] | null;
            /** @description For a synced calendar. `send` imports nothing, and `receive` never writes to the calendar. The default is `both`. */
            direction?: components["schemas"]["Direction"] | null;
            /**
             * @description Options for the target. Webhooks accept `timeout_s` (15 by default), `ca` (PEM certificates that replace the
             *     system's), `headers`, `client_cert` and `client_key` (PEM text), `oauth`, and `accept_errors` (a 2xx response confirms even
             *     if its body reports an error or is a web page). Webhooks and brokers get adopted terms only. `proposals: true` adds first
             *     proposals, and `effective: false` every edit, approved or not.
             */
            options?: {
                [key: string]: unknown;
            };
            /**
             * @description Only these types of change: `policy_start`, `policy_update`, `policy_end`, `policy_cancel`, `event_update` or
             *     `event_cancel`.
             */
            types?: string[];
            /** @description Only events in these calendars, by ID or title. */
            calendars?: string[];
            /** @description Only changes by these offices. */
            offices?: components["schemas"]["Id"][];
            /**
             * @description Only approved versions of policies.
             * @default false
             */
            approved: boolean;
            /** @description The default is `cloudevents`. `plain` sends only policies, unless `types` names other changes. */
            format?: components["schemas"]["DeliveryFormat"] | null;
            /**
             * @description The name or ID of a resource whose calendar this system is. It receives the resource's bookings, and its own events
             *     book the resource.
             */
            room?: string | null;
            /**
             * @description The existing events to deliver: none (`now`), all (`beginning`), or those changed since a day or an RFC 3339 time. The default
             *     is all that have not ended, and `now` for mail.
             */
            start?: string | null;
            /** @description The signing secret: `whsec_` and 24 to 64 bytes in Base64. The default is random. */
            secret?: string | null;
        };
        /** @description One version of a policy. */
        NumberedVersion: {
            /**
             * Format: int64
             * @description Its position in the policy's history, from 1.
             */
            number: number;
            /** @description A digest of `content`. */
            version: string;
            /** @description The content, with its amendments and documents. */
            content: components["schemas"]["Event"];
        };
        /** @description One occurrence of an event. */
        Occurrence: {
            /** @description The event's UID. */
            uid: string;
            /** @description The occurrence's original local start. Null if the event does not recur. */
            recurrence_id: string | null;
            /** @description The local start in the requested time zone. All-day events are not converted. */
            start: string;
            /** @description The local end. */
            end: string;
            /**
             * Format: date-time
             * @description The start in UTC.
             */
            starts_at: string;
            /**
             * Format: date-time
             * @description The end in UTC.
             */
            ends_at: string;
            /**
             * @description Whether this release lacks the event's time zone. The times are then the event's local ones, as if it were floating, and
             *     are probably wrong. Absent if false.
             */
            unknown_zone?: boolean;
            /** @description The event with this occurrence's overrides applied. Absent if there are none. */
            event?: components["schemas"]["Event"];
        };
        /** @description An office, which keeps its identity when its key changes. */
        Office: {
            /** @description The office's permanent ID, which is its first key. */
            id: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description Its newest key. */
            key: components["schemas"]["Id"];
            /** @description False if it left or was removed. */
            member: boolean;
            /** @description All its keys, oldest first. */
            keys: components["schemas"]["OfficeKey"][];
        };
        /** @description A policy's course at some offices. */
        OfficeCourse: {
            /** @description Indexes into the page's `offices`. */
            offices: number[];
            /** @description From the policy's first day on. An amendment also begins a period. */
            periods: components["schemas"]["StandingPeriod"][];
            /** @description The days of the deadlines that calendars show, by name. A stay, a successor or a cancellation removes some. */
            deadlines: {
                [key: string]: string;
            };
            /** @description The due dates of their sign-off requests. */
            sign_off_days: string[];
        };
        /** @description One office's standing and duties under a policy. */
        OfficeDuties: {
            /** @description The office's newest public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description Whether it is an auditor, which does not sign off. */
            auditor: boolean;
            /** @description Whether it joined the network after the report's day. Absent if it did not. */
            joined_later?: boolean;
            /** @description Its standing on the report's day. */
            standing: components["schemas"]["Standing"];
            /** @description Its own periods, without `changes`, if they differ from the policy's. Empty in an overview. */
            timeline: components["schemas"]["Period"][];
            /** @description One item for each sign-off request. Empty for an auditor. */
            duties: components["schemas"]["Duty"][];
            /** @description All its sign-offs, oldest first, including retracted ones. */
            sign_offs: components["schemas"]["SignOffRecord"][];
        };
        /** @description One office's evidence for a policy version. */
        OfficeEvidence: {
            /** @description The office's newest public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description Whether it is an auditor, which cannot sign off and is never overdue. */
            auditor: boolean;
            /** @description Whether it is a former member. Those are listed only if they received the version, or were removed after it. */
            removed: boolean;
            /** @description When its node had stored the version. */
            received: components["schemas"]["Evidence"] | null;
            /** @description When every system that was sent the version had confirmed it. Null for an office without such systems. */
            confirmed: components["schemas"]["Evidence"] | null;
            /** @description Its first sign-off of this wording, unless retracted. */
            signed_off: components["schemas"]["Evidence"] | null;
            /** @description Whether the version is current, and the office has an overdue sign-off request. */
            overdue: boolean;
        };
        /** @description One key of an office. */
        OfficeKey: {
            /** @description The public key. */
            key: components["schemas"]["Id"];
            /** @description The entry that admitted it: a sponsor's, the previous key's, or the replacing admin's. */
            by: components["schemas"]["Signature"];
            /** @description Whether an admin put it in place of the office's earlier keys. */
            replacement: boolean;
            /** @description Whether it is no longer valid. */
            revoked: boolean;
        };
        /** @description The level that a member is known to support. */
        OfficeLevel: {
            /** @description The member's key. */
            office: components["schemas"]["Id"];
            /** @description The member's name. */
            name: string;
            /** @description The highest level that it is known to support. */
            supported: components["schemas"]["Level"];
            /** @description Its program version, if it has advertised one. */
            version: string | null;
        };
        /** @description The offices with which one office has a direct link. */
        OfficeLinks: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The other ends of its links. */
            peers: components["schemas"]["Id"][];
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        OfficeList: {
            offices: components["schemas"]["Office"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description The status of a policy at one office. */
        OfficeReach: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description Whether the office is read-only. */
            auditor: boolean;
            /** @description Whether the office is known to hold the policy. */
            holds: boolean;
            /** @description The office's external systems that subscribe to the policy. */
            systems: components["schemas"]["SystemReach"][];
            /**
             * Format: int64
             * @description The number of further systems, for which the office reports no details.
             */
            more_systems: number;
        };
        OfficeShortfall: {
            office: components["schemas"]["Id"];
            name: string;
            /**
             * Format: int64
             * @description The number that the office lacks.
             */
            missing: number;
            /** @description The newest 20 of them, if the caller may see their policies. */
            missing_documents: components["schemas"]["MissingDocument"][];
        };
        /**
         * @description What happened to a change.
         *
         *     - `applied`: The policy or event has the value.
         *     - `pending`: The value awaits approval.
         *     - `conflict`: The value replaced a change that its sender had not seen.
         *     - `not_applied`: The value was not written.
         * @enum {string}
         */
        OutcomeKind: "applied" | "pending" | "conflict" | "not_applied";
        /** @description A value that lost a conflict, or that another user replaced while it awaited approval. */
        OverruledValue: {
            /** @description The field in English, such as `Text from 2027-03-01`. */
            label: string;
            /** @description For a policy's field: its name in a payload. */
            field?: string;
            /** @description The first day of the amendment that had the value. */
            amendment?: string;
            /** @description The value's author. */
            by: components["schemas"]["Signature"];
            /** @description The value as text, shortened if it is long. Of a policy's text, only the passages that differ. */
            value: string;
            /** @description The value that took its place, in the same form. */
            kept: string;
        };
        Overview: {
            /** @description The offices that this page's policies apply to on any day. */
            offices: components["schemas"]["OverviewOffice"][];
            /**
             * @description Only for the past: the names of the offices that the node has not heard from since then. Their entries could still
             *     change the rows. Absent if there are none.
             */
            unheard?: string[];
            /** @description Sorted by UID. */
            policies: components["schemas"]["OverviewPolicy"][];
            /** @description Only for editors. Drafts count toward the limit. Absent if there are none. */
            drafts?: components["schemas"]["DraftSummary"][];
            /** @description The `after` value for the next page. Null on the last page. */
            next: string | null;
        };
        OverviewOffice: {
            office: components["schemas"]["Id"];
            name: string;
            /** @description Auditors do not sign off. */
            auditor: boolean;
        };
        /** @description A policy on the report's day. The lists of offices contain indexes into the page's `offices`. */
        OverviewPolicy: {
            policy: string;
            title: string;
            state: components["schemas"]["PolicyState"];
            /** @description Whether a proposal awaits a decision. */
            proposed: boolean;
            /** @description What approvers have decided. */
            stage: components["schemas"]["PolicyStage"];
            /** @description Like `changed`, but also true for a revoked policy that is proposed again. */
            change_pending: boolean;
            /** @description The standing at the office that the policy binds most. */
            standing: components["schemas"]["Standing"];
            /** @description Whether a change is pending. */
            changed: boolean;
            disputed: boolean;
            canceled: boolean;
            /** @description The effective date. */
            start: string | null;
            /** @description The last day. */
            end: string | null;
            /** @description The earliest due date of an unanswered sign-off request, or else that of the last request. */
            implement_by: string | null;
            /** @description Days by name. */
            deadlines: {
                [key: string]: string;
            };
            /** @description The day on which this version was adopted. Absent unless it follows the report's day. */
            adopted_later?: string;
            /** @description The days of the amendments. */
            amendments: string[];
            /** @description The due dates of all sign-off requests at the listed offices. */
            sign_off_days: string[];
            /** @description The most binding standing among all offices over time, and the deadlines that apply at any. */
            course: components["schemas"]["Course"];
            /** @description The same at each office that the policy applies to on any day. Offices with the same dates share an item. */
            office_courses: components["schemas"]["OfficeCourse"][];
            applies_to: number[];
            /** @description The offices that had the adopted version, or its revocation, by the report's day. See `adopted_later` for the exception. */
            received: number[];
            /**
             * @description The offices whose systems took the terms or the ending of the report's day. None has those that begin after today.
             *     Except in a report of the past, it omits an office while one of its systems awaits the policy or is missing it.
             */
            confirmed: number[];
            /** @description The names of the offices with a system that gets the policy only by a replay. Absent if there are none, and for the past. */
            missing_at?: string[];
            /** @description The names of the offices whose last confirmation is of unapproved values. Absent if there are none. */
            unapproved_at?: string[];
            /** @description The offices that have signed off and owe no further sign-off. */
            signed_off: number[];
            /** @description The names of those among them that signed off on another version. Absent if there are none. */
            signed_other_version?: string[];
            overdue: number[];
            /** @description The offices with an unanswered request that is not yet overdue. */
            open: number[];
            /** @description The offices that answered a request after its due date. */
            late: number[];
            /** @description The offices that were overdue when the policy stopped binding them. */
            missed: number[];
            /** @description The standing at each office of `applies_to`, in the same order. */
            standings: components["schemas"]["Standing"][];
            /** @description The day of the latest sign-off by each office of `applies_to`, in the same order. */
            signed_on: (string | null)[];
            /** @description The earliest unanswered due date at each office of `applies_to`, in the same order. */
            due_on: (string | null)[];
            /**
             * Format: int64
             * @description The number of edits that an auditor should review.
             */
            flags: number;
            /**
             * Format: int64
             * @description The number of fields whose concurrent values await a decision.
             */
            conflicts: number;
        };
        /** @description A sign-off that an office would owe after an approval. */
        OwedSignOff: {
            /** @description The office's name. */
            name: string;
            /** @description `original`, or the day of the amendment that it is for. */
            request: string;
            /** @description This office's last day for signing off. */
            due: string;
            /** @description Whether that day has passed. */
            overdue: boolean;
        };
        /** @description The office that owns a resource. */
        Owner: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description Whether it is a member. If not, requests wait until an admin takes the resource over. */
            member: boolean;
        };
        /** @description A place where the values of a conflict differ. */
        Passage: {
            /** @description The end of the preceding sentence or item, which all values share. Empty at the start. */
            before: string;
            /** @description The start of the following sentence or item, which all values share. Empty at the end. */
            after: string;
            /**
             * @description Each value's content at this place, in the order of the conflict's values: a string of whole sentences, or an array
             *     of items. It is empty if that value has nothing here.
             */
            values: (string | unknown[])[];
        };
        /** @description An app password, without its secret. */
        Password: {
            id: string;
            label: string;
            /**
             * Format: int64
             * @description The creation time (Unix milliseconds).
             */
            added: number;
            /**
             * Format: int64
             * @description The time of the last request (Unix milliseconds). Null if none was recorded.
             */
            last_used: number | null;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        PasswordList: {
            /** @description Oldest first. */
            passwords: components["schemas"]["Password"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description A pending change that can be approved or rejected separately. */
        PendingChange: {
            /** @description A field such as `limit`, or an amendment's field such as `2027-07-01/limit`. The day alone names the whole amendment. */
            name: string;
            /** @description Its name in English. */
            label: string;
            /** @description Its authors, each with their last edit, oldest first. */
            by: components["schemas"]["Signature"][];
            /** @description The pending changes to earlier periods that it builds on. It can be approved only with them, or after their decision. */
            after?: string[];
        };
        /** @description Consecutive days with the same terms and standing. */
        Period: {
            /** @description The first day. */
            from: string;
            /** @description The last day. Null for the last period. */
            until: string | null;
            /** @description The office's standing. */
            standing: components["schemas"]["Standing"];
            /** @description The successor that applies instead, if the standing is `superseded`. */
            superseded_by: string | null;
            /** @description The days of the amendments that take effect with this period. They can precede the policy's first day. */
            amendments: string[];
            /** @description The fields that those amendments set. */
            changes: components["schemas"]["PolicyField"][];
            /** @description The paragraphs of the text that those amendments remove and add. Absent if there are none. */
            paragraphs?: components["schemas"]["ChangedParagraph"][];
        };
        /** @description Whether one office's systems took what applied there on some consecutive days. */
        PeriodConfirmation: {
            /** @description The office's newest public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description What the systems had to take. */
            subject: components["schemas"]["PeriodSubject"];
            /** @description The first day. Null if the period begins with the policy. */
            from: string | null;
            /** @description The last day. Null if the period has not ended. */
            until: string | null;
            /** @description What the log shows. */
            state: components["schemas"]["ConfirmationState"];
            /** @description The office's first receipt for the period's terms, even under an earlier version. Null without one. */
            evidence: components["schemas"]["Evidence"] | null;
            /** @description Whether that receipt is from a later day than the period's first, the adoption of its terms and the office's admission. */
            late: boolean;
        };
        /**
         * @description What a policy's period means for an office's systems.
         *
         *     - `terms`: The original terms, or those of an amendment.
         *     - `stay`: The policy is suspended.
         *     - `supersession`: A successor applies instead.
         *     - `cancellation`: The policy is canceled or revoked.
         * @enum {string}
         */
        PeriodSubject: "terms" | "stay" | "supersession" | "cancellation";
        PersonBusy: {
            address: string;
            /** @description Sorted by start. Periods can overlap. */
            busy: components["schemas"]["BusyPeriod"][];
        };
        /** @description The progress of removing a person from every office's private events. */
        PersonErasure: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
            /** @description The offices that have not reported a result. */
            pending: string[];
            /** @description The number of private events that still mention the person, for each office that has any. */
            remaining: {
                [key: string]: number;
            };
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        PersonErasureList: {
            people: components["schemas"]["ListedPersonErasure"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description The plan or result of erasing a person. */
        PersonOutcome: {
            /** @description The name and addresses that were searched for. */
            names: string[];
            plan: components["schemas"]["UserErasurePlan"];
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /**
             * Format: int64
             * @description The number of records that cannot be erased, such as bookings.
             */
            other_records: number;
            /** @description The offices whose private events this node cannot search. */
            other_offices: string[];
            /** @description Describes the user of this office whom `person` matched, if any. */
            matched: string | null;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
            /** @description The request to the other offices. */
            request?: components["schemas"]["PersonErasure"];
            /** @description The last erasure of event history that this request started. */
            erasure?: components["schemas"]["Erasure"];
            /** @description An earlier request with this `Idempotency-Key` succeeded. Nothing was changed, and `plan` is that of a dry run. */
            replayed?: boolean;
        };
        /** @description A log record that mentions a person or was written by that person. */
        PersonRecord: {
            /**
             * Format: int64
             * @description The time by the author's clock (Unix milliseconds).
             */
            time: number;
            /** @description The office that wrote it. */
            office: components["schemas"]["Id"];
            /** @description The user who made the request. Empty if none was recorded. */
            person: string;
            /** @description The UID of the affected event. */
            event: string | null;
            /** @description The record's content, with other people's names redacted. */
            said: {
                [key: string]: unknown;
            };
        };
        /** @description A page of the records about a person. */
        PersonRecords: {
            /** @description Oldest first within a page. Pages follow the order of arrival at this node. */
            records: components["schemas"]["PersonRecord"][];
            /** @description Whether records were omitted. */
            more: boolean;
            /** @description The offices whose private events this node cannot search. */
            other_offices: string[];
            /** @description Describes the user of this office whom `person` matched, if any. */
            matched: string | null;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description A user's role. Each role includes the lower ones, within the limits of the office's roles.
         *
         *     - `reader`: Reads everything except drafts.
         *     - `staff`: Books resources, and manages their own events and meetings. A new user has this role.
         *     - `editor`: Edits any event, and publishes and proposes policies.
         *     - `approver`: Approves policies.
         *     - `operator`: Manages users, members and subscriptions.
         * @enum {string}
         */
        PersonRole: "reader" | "staff" | "editor" | "approver" | "operator";
        /**
         * @description The format of a plan.
         *
         *     - `json`: For programs.
         *     - `csv`: For spreadsheets.
         * @enum {string}
         */
        PlanFormat: "json" | "csv";
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        PlanPage: {
            /** @description Sorted by UID. */
            events: components["schemas"]["PlannedEvent"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description The kind of a planned change.
         *
         *     - `delete`: The calendar's copy is deleted or marked as canceled.
         *     - `update`: The two versions differ. A two-way sync merges them first, and may then write the result.
         *     - `create`: The event is added to the calendar.
         *     - `import`: The calendar's event is added to Fasti, or merged into Fasti's version.
         *     - `skip`: The event cannot be read or written.
         * @enum {string}
         */
        PlannedAction: "delete" | "update" | "create" | "import" | "skip";
        /** @description A change to one event. */
        PlannedChange: {
            /** @description What would happen. */
            action: components["schemas"]["PlannedAction"];
            /** @description The event's UID, or the calendar's own ID if it is unreadable. */
            uid: string;
            /** @description The event's title. */
            title: string;
            /** @description Whether the calendar organizes this meeting, so that its server may notify the attendees. */
            has_attendees: boolean;
            /** @description Why the event is skipped. */
            problem: string | null;
        };
        /** @description One event in a plan. */
        PlannedEvent: {
            /** @description The event's UID. */
            uid: string;
            /** @description The title, as the caller sees it. Empty for another user's confidential event. */
            title: string;
            /**
             * Format: date
             * @description The day on which it starts or is due, in its own time zone. For a series, that of the first occurrence.
             */
            date: string | null;
            /** @description The calendar's ID. Null for a calendar's own properties, a resource, or an event that cannot be read. */
            calendar: string | null;
            /** @description What happens to it. */
            action: components["schemas"]["ErasureAction"];
            /** @description Why it is kept, as in a plan's `kept`. With `erase_person`, it is `text` if the event still names the person. */
            reason: string | null;
        };
        /** @description A policy, its approval, and its terms for this office today, or for the office and day that a list names. */
        Policy: {
            /** @description The publisher's policy ID, or the event's UID. */
            policy: string;
            /** @description The event's UID. */
            uid: string;
            /** @description The current title. */
            title: string;
            /** @description The event's current entity tag. */
            etag: string;
            /** @description The content that an approval would sign now, without derived properties. */
            content: components["schemas"]["Event"];
            /** @description A digest of `content`. */
            version: string;
            /** @description The approval state. */
            state: components["schemas"]["PolicyState"];
            /** @description Whether a change to the adopted version awaits approval. */
            changed: boolean;
            /** @description Whether approvers made conflicting concurrent decisions. Approve or revoke again to settle it. */
            disputed: boolean;
            /** @description The approved version. There are several only in a dispute. */
            approved: components["schemas"]["Approval"][];
            /** @description The versions that await a decision. */
            proposed: components["schemas"]["Approval"][];
            /** @description The authors of the pending change, each with their last edit, oldest first. Absent if there is none. */
            changed_by?: components["schemas"]["Signature"][];
            /** @description The rejections since the last other decision, oldest first. Absent if there are none. */
            rejected?: components["schemas"]["Rejection"][];
            /** @description The policy that replaced this one. */
            superseded_by: string | null;
            /** @description The actions that the caller may take now. Absent if the request has no user. */
            may?: components["schemas"]["Action"][];
            /** @description What approvers have decided. */
            stage: components["schemas"]["PolicyStage"];
            /** @description Whether a change to a published, approved or revoked policy awaits a decision. Absent if false. */
            change_pending?: boolean;
            /** @description Null for an event without a first day. */
            terms: components["schemas"]["PolicyTerms"] | null;
            /**
             * @description The version that applies while a change is pending, unless `approved` has it. For a revoked policy with
             *     changes, the version that last applied.
             */
            adopted?: components["schemas"]["Approval"];
            /** @description The approval of a superseded or revoked version, which `approved` no longer has. Absent otherwise. */
            former_approval?: components["schemas"]["Signature"];
            /** @description `content` with the amendments that apply today. Absent if there are none. */
            content_today?: components["schemas"]["Event"];
            /** @description The proposed changes that were discarded without a decision, until the next change. Absent if there are none. */
            discarded?: components["schemas"]["Approval"][];
            /** @description The day of an amendment that conflicts with an earlier period or with its rejection, which prevents approval. Absent if there is none. */
            outdated_amendment?: string;
            /** @description The pending changes that a decision can name in `only`. Empty without an adopted version, and in a dispute. */
            pending_changes: components["schemas"]["PendingChange"][];
            /** @description The terms in which the working copy differs from the adopted version. Absent if there are none. */
            changed_terms?: components["schemas"]["ChangedTerm"][];
            /** @description The terms in which the working copy differs from the closest open proposal. Absent if there are none. */
            changed_since_proposal?: components["schemas"]["ChangedTerm"][];
            /**
             * @description The reasons for the pending changes, the open proposals, the decisions in effect and the latest entry, oldest first.
             *     Absent in a list of policies, and if there are none.
             */
            reasons?: components["schemas"]["Reason"][];
            /**
             * @description The taken rooms and required meetings that it would collide with after an approval. Only the request for one policy
             *     has them. Absent if there are none.
             */
            collisions?: string[];
            /** @description The current name of the office that created it, which can suspend it like an approver office. Absent in a list of policies. */
            created_by?: string;
            /** @description Who retracted the request for a change that is still pending. Absent otherwise. */
            retracted_by?: components["schemas"]["Signature"];
            /** @description What the caller takes over by proposing with `If-Match`. Absent in a list of policies, and if there is nothing. */
            take_over?: components["schemas"]["TakeOver"];
            /**
             * @description Like `etag`, but it also changes with each proposal and decision. The routes under this policy accept it in `If-Match`.
             *     Absent in a list of policies.
             */
            revision?: string;
            /** @description What the caller may do. Absent in a list of policies, and if the request has no user. */
            rights?: components["schemas"]["PolicyRights"];
        };
        /** @description A file that is part of a policy. */
        PolicyDocument: {
            /** @description The file name: 1 to 255 bytes, without slashes, control characters or direction overrides. */
            name: string;
            /** @description The SHA-256 of the content. */
            sha256: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description The size in bytes.
             */
            size: number;
        };
        PolicyEvent: components["schemas"]["Publication"] | components["schemas"]["CloudEvent"];
        /** @description A policy field for display. */
        PolicyField: {
            /** @description Its name in a payload. */
            name: string;
            /** @description Its name in English. */
            label: string;
            /** @description Its value as text. */
            text: string;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        PolicyList: {
            /** @description Sorted by event UID. */
            policies: components["schemas"]["Policy"][];
            /** @description Only with a range: whether policies may have been omitted because the range has too many occurrences. */
            more?: boolean;
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        PolicyMeeting: {
            /** @description The default is the policy's title. */
            title?: string;
            /** @example 09:00 */
            time: string;
            /** @example America/Denver */
            timeZone: string;
            /** @example PT1H */
            duration: string;
            /**
             * @description An RRULE (RFC 5545).
             * @example FREQ=WEEKLY;BYDAY=MO
             */
            rule: string;
            /** @description Days without a meeting. */
            except?: string[];
            /** @description The name or ID of a resource to book. Fasti stores the object form. */
            room?: string | {
                id: string;
                name?: string;
            };
        };
        /** @description An office's name or key. Fasti stores the object form. */
        PolicyOffice: string | {
            office: string;
            name?: string;
        };
        /** @description A policy's fields. Additional fields are stored unchanged. */
        PolicyPayload: {
            /**
             * @description At most 200 bytes, without control characters or surrounding spaces.
             * @example YSP-2024
             */
            policy_id: string;
            /**
             * Format: date
             * @description The first day. Required for `policy_start`.
             * @example 2024-04-01
             */
            start_date?: string | null;
            /** @description The last day. Required for `policy_end`. Null, an empty string or 9999-12-31 means no end. */
            end_date?: string | null;
            /** @description The title in calendars. Null restores the default, which is the ID. */
            title?: string | null;
            /** @description The offices that the policy applies to. Null or empty means all. */
            "fasti:offices"?: components["schemas"]["PolicyOffice"][] | null;
            /** @description A recurring meeting between the first and last day. Omitted members stay, and null removes one or the meeting. */
            "fasti:meeting"?: {
                /** @description The default is the policy's title. */
                title?: string | null;
                /** @example 09:00 */
                time?: string | null;
                /** @example America/Denver */
                timeZone?: string | null;
                /** @example PT1H */
                duration?: string | null;
                /**
                 * @description An RRULE (RFC 5545).
                 * @example FREQ=WEEKLY;BYDAY=MO
                 */
                rule?: string | null;
                except?: (string[] | null) | {
                    /** @description Days without a meeting. */
                    add: string[] | null;
                };
                room?: (string | {
                    id: string;
                    name?: string;
                }) | null;
            } | null;
            /** @description Days by name. Names that are not listed stay, and null removes one or all. */
            "fasti:deadlines"?: {
                [key: string]: string | null;
            } | null;
            /**
             * Format: date
             * @description The day by which offices must sign off.
             */
            "fasti:implement_by"?: string | null;
            /** @description All of the policy's documents, as `POST /v1/documents` returned them. Null or empty removes them. `{"add": [...], "remove": [NAME]}` keeps the others. */
            "fasti:documents"?: components["schemas"]["PolicyDocument"][] | {
                add?: components["schemas"]["PolicyDocument"][];
                remove?: string[];
            } | null;
            /** @description A stay for all offices or the listed ones, from today by default. `{"add": [...]}` keeps the offices that are suspended. False ends it. */
            "fasti:suspended"?: boolean | components["schemas"]["PolicyOffice"][] | {
                add: components["schemas"]["PolicyOffice"][];
            } | null;
            /** @description New local start times, by the meeting's regular day. Null moves one or all back. */
            "fasti:moved_meetings"?: {
                [key: string]: string | null;
            } | null;
            /** @description The ID of the policy that this one supersedes once it is approved. Requires `fasti:review`. */
            "fasti:replaces"?: string | null;
            /**
             * Format: date
             * @description Makes the publication an amendment that applies from this day.
             */
            "fasti:from"?: string | null;
            /** @description The fields of amendments, by day. Null removes that amendment. */
            "fasti:amendments"?: {
                [key: string]: {
                    [key: string]: unknown;
                } | null;
            } | null;
            /** @description Makes the publication await approval, as a new draft or as a proposal. */
            "fasti:review"?: string | null;
        };
        /** @description An approver's withdrawal of a policy, or rejection of a version. */
        PolicyRefusal: {
            /** @description The approver, and the time. */
            by: components["schemas"]["Signature"];
            /** @description The digest of the rejected version. Null for a withdrawal. */
            version: string | null;
            /** @description The reason for a rejection. Empty for a withdrawal, whose reason is in `reasons`. */
            reason: string;
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
        };
        /** @description A policy as of a report. */
        PolicyReport: {
            /** @description The publisher's policy ID, or the event's UID. */
            policy: string;
            /** @description The event's UID. */
            uid: string;
            /** @description The current title. */
            title: string;
            /** @description The event's current entity tag. */
            etag: string;
            /** @description The content that an approval would sign now, without derived properties. */
            content: components["schemas"]["Event"];
            /** @description A digest of `content`. */
            version: string;
            /** @description The approval state. */
            state: components["schemas"]["PolicyState"];
            /** @description Whether a change to the adopted version awaits approval. */
            changed: boolean;
            /** @description Whether approvers made conflicting concurrent decisions. Approve or revoke again to settle it. */
            disputed: boolean;
            /** @description The approved version. There are several only in a dispute. */
            approved: components["schemas"]["Approval"][];
            /** @description The versions that await a decision. */
            proposed: components["schemas"]["Approval"][];
            /** @description The authors of the pending change, each with their last edit, oldest first. Absent if there is none. */
            changed_by?: components["schemas"]["Signature"][];
            /** @description The rejections since the last other decision, oldest first. Absent if there are none. */
            rejected?: components["schemas"]["Rejection"][];
            /** @description The policy that replaced this one. */
            superseded_by: string | null;
            /** @description The actions that the caller may take now. Absent if the request has no user. */
            may?: components["schemas"]["Action"][];
            /** @description The edits that produced the version that was last adopted, or else the first proposal. */
            written: components["schemas"]["Edit"][];
            /**
             * @description The offices in that version's audience, and since when each has held it. For a revoked policy, since when each
             *     has held the revocation. An office that was removed later stays listed.
             */
            holders: components["schemas"]["Holder"][];
            /** @description The approved versions, and the published ones before the first approval, oldest first. */
            versions: components["schemas"]["VersionReport"][];
            /**
             * Format: int64
             * @description The number of older unapproved versions that are not listed. A report about an earlier time has them.
             */
            omitted_versions: number;
            /** @description Its standing and each office's duties. Absent in a bundle from release 0.1 or 0.2. */
            compliance?: components["schemas"]["Compliance"];
        };
        /** @description The effect of approving a policy's working copy today. */
        PolicyReview: {
            /** @description A digest of the working copy. */
            version: string;
            /** @description The sign-offs that offices would then owe, by request and office name. */
            sign_offs: components["schemas"]["OwedSignOff"][];
            /** @description The taken rooms and required meetings that it would then collide with. Absent if there are none. */
            collisions?: string[];
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
        };
        /** @description What the caller may do with a policy, beyond the actions in `may`. */
        PolicyRights: {
            /** @description Who lacks the approver role. Absent if the caller is an approver. */
            missing_role?: components["schemas"]["MissingRole"];
            /** @description Whether the caller can end an open proposal. */
            retract: boolean;
            /** @description Whether the policy was adopted, and the caller can revoke it. */
            revoke: boolean;
            /** @description Whether the caller can begin or end a stay. */
            suspend: boolean;
            /** @description The names of the `pending_changes` that the four-eyes rule lets the caller approve. */
            approvable_changes: string[];
            /** @description The names of the `pending_changes` that the caller discards as their own. */
            own_changes: string[];
        };
        /** @description The network's settings for policies. */
        PolicySettings: {
            /** @description The IANA time zone in which policies' days begin. */
            time_zone: string;
            /** @description The current day in that zone. */
            today: string;
            /** @description Whether every policy edit awaits approval. */
            require_approval: boolean;
            /**
             * @description Whether users are barred from approving policies that they wrote or proposed.
             * @default false
             */
            four_eyes: boolean;
            /** @description Identifies these settings, for `If-Match`. */
            etag: string;
        };
        /** @description Consecutive days on which a policy is in force at this office. */
        PolicySpan: {
            /** @description The policy ID. */
            policy: string;
            /** @description The adopted title today. */
            title: string;
            /** @description Whether approvers made conflicting decisions. */
            disputed: boolean;
            /** @description The first day. */
            from: string;
            /** @description The last day, if there is one. */
            until: string | null;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        PolicySpanList: {
            /** @description Those that begin or end in the range, and then the others. Each group has the latest first day first. */
            spans: components["schemas"]["PolicySpan"][];
            /**
             * Format: int64
             * @description The number of spans on all pages.
             */
            total: number;
            /** @description Up to 1,000 of this office's sign-offs that are due in the range, on every page. Absent if there are none. */
            sign_offs?: components["schemas"]["DueSignOff"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description What approvers have decided about a policy. It is the same at every office and on every day, unlike the standing.
         *
         *     - `draft`: It has not been proposed, or its first proposal was retracted.
         *     - `proposed`: Its first proposal awaits a decision.
         *     - `rejected`: An approver rejected its first proposal. Rejecting a change leaves the stage as it was.
         *     - `published`: It was adopted without an approval.
         *     - `approved`: An approver signed a version.
         *     - `revoked`: An approver revoked it.
         * @enum {string}
         */
        PolicyStage: "draft" | "proposed" | "rejected" | "published" | "approved" | "revoked";
        /**
         * @description Whether a policy is adopted, and how. A proposal or a rejection of a change to an adopted policy leaves it as it is.
         *
         *     - `draft`: Not adopted, and never proposed.
         *     - `proposed`: Waiting for approval.
         *     - `approved`: Signed by an approver.
         *     - `superseded`: A successor has started. The standing says at which offices it applies.
         *     - `withdrawn`: The policy was revoked, or its first proposal was retracted.
         *     - `rejected`: An approver rejected the first proposal.
         *     - `published`: Adopted by its publication, without approval.
         * @enum {string}
         */
        PolicyState: "draft" | "proposed" | "approved" | "superseded" | "withdrawn" | "rejected" | "published";
        /** @description The terms of a policy for one office on one day. */
        PolicyTerms: {
            /** @description The publisher's policy ID, or the event's UID. */
            policy: string;
            /** @description The office's name. */
            office: string;
            /** @description The day. */
            on: string;
            /** @description The time zone in which days begin. */
            time_zone: string;
            /** @description What approvers have decided. */
            stage: components["schemas"]["PolicyStage"];
            /** @description Whether the terms bind the office on that day. */
            standing: components["schemas"]["Standing"];
            /**
             * @description Whether approvers decided differently at the same time. The terms then lack changes that only the other decision
             *     has. Absent if false.
             */
            disputed?: boolean;
            /** @description The policy's fields on that day, or on its first day if that is later. */
            payload: {
                [key: string]: unknown;
            };
            /** @description The same fields for display, without the ID. */
            fields: components["schemas"]["PolicyField"][];
            /** @description The day on which this version was approved or published, if that is after `on`. Offices may have had other terms then. */
            adopted_later?: string;
            /** @description For a past day, says that the deadlines are today's, or that the version was adopted later. Absent if there are none. */
            notes?: string[];
            /** @description Each day on which the terms or this office's standing change, starting with the first day. */
            timeline: components["schemas"]["Period"][];
        };
        /** @enum {string} */
        PolicyType: "policy_start" | "policy_update" | "policy_end" | "policy_cancel";
        /**
         * @description How much other offices see of a calendar's events.
         *
         *     - `public`: Everything.
         *     - `private`: Only their times.
         *     - `secret`: Nothing.
         * @enum {string}
         */
        Privacy: "public" | "private" | "secret";
        PrivacyBody: {
            visibility: components["schemas"]["PrivateVisibility"];
        };
        /** @description A private or confidential event, without its text. */
        PrivateEvent: {
            uid: string;
            /** @description The local start of its first occurrence. Null for a task without a date. */
            start: string | null;
            /** @description The time zone of `start`. Null for an all-day or floating event. */
            time_zone: string | null;
            /** @description Whether it lasts whole days. */
            all_day: boolean;
            /** @description Whether it is a series. */
            recurs: boolean;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        PrivateEventList: {
            /** @description Sorted by `start`. */
            events: components["schemas"]["PrivateEvent"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description The action for a departing user's private events.
         *
         *     - `keep`: Leave them unchanged.
         *     - `transfer`: Give them, and the private calendars, to the new organizer, who can then read them.
         *     - `cancel`: Cancel those that have not ended.
         * @enum {string}
         */
        PrivateHandOver: "keep" | "transfer" | "cancel";
        /**
         * @description Who sees the details of a user's private events at their own office. The node's token can always ask for them.
         *
         *     - `office`: All users and subscriptions. Nodes that were upgraded from release 0.1 begin with this.
         *     - `user`: The user, and the users whom the event invites. New nodes begin with this.
         * @enum {string}
         */
        PrivateVisibility: "office" | "user";
        /** @description A problem document (RFC 9457). */
        Problem: {
            /** @description A stable identifier, such as `urn:fasti:problem:unknown-event`. */
            type: string;
            title: string;
            /**
             * Format: int64
             * @description The HTTP status.
             */
            status: number;
            /** @description The problem. */
            detail: string;
            /** @description The remedy, if `detail` does not include it. */
            hint?: string;
            /** @description For `invalid`: the field, as a JSON Pointer without the leading slash. */
            path?: string;
            /** @description For `precondition-failed`: the event's current entity tag. */
            etag?: string;
            /** @description For `needs-confirmation`: the effects that the request does not name. */
            warnings?: string[];
            /** @description The kind of each of them, in the same order. */
            warning_codes?: string[];
        };
        Publication: {
            type: components["schemas"]["PolicyType"];
            payload: components["schemas"]["PolicyPayload"];
            /** @description A delivery's `base`, which may also be `fasti:base` in the payload. Only fields that differ from that delivery are written. */
            base?: string | null;
            /** @description When the sender made the change, in RFC 3339. It replaces no newer value that the sender had not seen. */
            time?: string | null;
            /** @description Why the policy changes, in up to 2,000 bytes. All offices can read it. It is not a term. */
            reason?: string | null;
        };
        /** @description The offices and external systems that have the current version of a policy. */
        Reach: {
            /** @description The event's UID. */
            uid: string;
            /** @description The event's title. */
            title: string;
            /** @description The latest edit or decision. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description The number of offices known to hold that entry.
             */
            held_by: number;
            /**
             * Format: int64
             * @description The number of external systems known to have confirmed it.
             */
            confirmed_by: number;
            /**
             * Format: int64
             * @description The number of external systems that subscribe to it.
             */
            systems: number;
            /** @description All members. */
            offices: components["schemas"]["OfficeReach"][];
            /** @description Whether a change, a draft or a first proposal awaits approval. A system can then have confirmed without having those terms. */
            awaits_approval: boolean;
            /**
             * @description The unconfirmed systems whose delivery of the policy, its meeting or a deadline is or may be dead: it has failed for five
             *     days, and is still retried.
             */
            dead: components["schemas"]["DeadSystem"][];
            /** @description The systems that are not sent the policy, because they are registered at an office outside its audience. Absent if there are none. */
            skipped?: components["schemas"]["SkippedSystem"][];
            /** @description The systems that should have the policy, and need a replay to get it. They count in no total. Absent if there are none. */
            missing?: components["schemas"]["SystemToReplay"][];
        };
        /** @description The reason for a change or a decision. */
        Reason: {
            /** @description The entry, its author and its time. */
            by: components["schemas"]["Signature"];
            /** @description The decision. Absent for an edit. */
            decision?: components["schemas"]["Decision"];
            /** @description For the decision `withdrawn`: which act it was. */
            withdrawal?: components["schemas"]["Withdrawal"];
            /** @description The author's text. */
            reason: string;
        };
        /** @description An office's record that it has implemented a policy version. */
        RecordedSignOff: {
            /** @description The publisher's policy ID, or the event's UID. */
            policy: string;
            /** @description The event's UID. */
            uid: string;
            /** @description A digest of the version's content. */
            version: string;
            /** @description Who signed off, and when. */
            by: components["schemas"]["Signature"];
            /** @description The note, if there is one. */
            note: string | null;
            /** @description True if the office had already signed off this version. The response then describes the first sign-off. */
            repeated: boolean;
        };
        RejectPolicyBody: {
            /** @description The explanation for the change's authors. All offices can read it. */
            reason: string;
            /** @description Reject only these of the `pending_changes`, by name or by an amendment's day. The default is all of them. */
            only?: string[] | null;
        };
        /** @description A rejected version of a policy. */
        Rejection: {
            /** @description A digest of `content`. */
            version: string;
            /** @description The rejected content, without derived properties. */
            content: components["schemas"]["Event"];
            /** @description The approver's explanation. */
            reason: string;
            /** @description The approver. */
            by: components["schemas"]["Signature"];
        };
        /** @description What the removal of an office would affect. */
        RemovalPreview: {
            /** @description The office's name. */
            name: string;
            /** @description Whether it is reachable. Otherwise it may have entries that the removal would discard. */
            connected: boolean;
            /** @description The first 1,000 policies that are upcoming, in force or suspended there. */
            policies: components["schemas"]["AffectedPolicy"][];
            /**
             * Format: int64
             * @description The number of further policies.
             */
            more_policies: number;
            /**
             * Format: int64
             * @description The number of its sign-offs. They would not count for a new office with the same name.
             */
            sign_offs: number;
            /** @description The names of the resources that it owns. */
            resources: string[];
            /** @description The names of this node's subscriptions that filter by it. */
            subscriptions: string[];
        };
        RemovedFeed: {
            id: string;
            calendar: string;
        };
        RemovedPassword: {
            id: string;
        };
        RemovedToken: {
            name: string;
            /** @description The names of the subscriptions that the removal paused. */
            paused: string[];
        };
        /** @description The result of a change to a user. */
        RemovedUser: {
            name: string;
            id: string;
            revoked: components["schemas"]["UserCredential"][];
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
            /** @description After disabling or removal: the API tokens that the user created, which have now expired. */
            expired_tokens: string[];
            /** @description After disabling or removal: the subscriptions that the user set up, which are now paused, and the users, who keep their access. */
            set_up: components["schemas"]["SetUp"][];
        };
        ReplaceKeyBody: {
            /** @description The line that `fasti key replace` printed at the office. */
            request: string;
        };
        /** @description Selects deliveries by `uid` or by `since`. Without either, it retries the failed deliveries at once. */
        ReplayBody: {
            /** @description Replay this event. */
            uid?: string | null;
            /**
             * @description Send a cancellation of `uid`, which this node must not have. For an event that was lost in a restore.
             * @default false
             */
            cancel_unknown: boolean;
            /** @description Replay every event that changed or was delivered since this day or RFC 3339 time, or since the `beginning`. */
            since?: string | null;
            /** @description Only failed deliveries from this day or time on. */
            from?: string | null;
            /** @description Only failed deliveries before this day or time. */
            to?: string | null;
        };
        ReplayResult: {
            /**
             * Format: int64
             * @description The number of deliveries queued immediately. With `since`, they are queued gradually instead.
             */
            replayed: number;
            /** @description With `since`: the events that the replay sends. */
            events?: components["schemas"]["EventCount"];
        };
        /** @description The approved versions of policies, and the offices that held them. */
        Report: {
            /** @description The network's ID. */
            network: components["schemas"]["Id"];
            /** @description The office that generated the report. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /**
             * Format: int64
             * @description The generation time (Unix milliseconds).
             */
            made: number;
            /** @description The requested point in history. */
            as_of: components["schemas"]["AsOf"];
            /** @description The newest entries covered. Pass them as `as_of` to reproduce the report at any node. */
            heads: components["schemas"]["Id"][];
            /**
             * @description Only in a report about the past: the names of the offices that the node has not heard from since then. Their entries
             *     could still change the report. Absent if there are none.
             */
            unheard?: string[];
            /**
             * @description The names of the offices whose systems have never confirmed a policy version, such as those without a system. Absent if
             *     there are none, and in JSON for one policy.
             */
            never_confirmed?: string[];
            /** @description Sorted by event UID. */
            policies: components["schemas"]["PolicyReport"][];
            /** @description The erasures up to that point. */
            erased: components["schemas"]["Erased"][];
            /** @description Only if `limit` cut off further policies: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description The format of a report.
         *
         *     - `json`: For programs.
         *     - `csv`: For spreadsheets.
         *     - `text`: For terminals.
         *     - `html`: For printing.
         *     - `bundle`: The report with its signed entries and acknowledgments, which anyone can check with `fasti report verify`. Only one
         *     bundle is built at a time, and a failure truncates it.
         *     - `receipts`: A short proof that offices signed for one policy's current version, for `fasti report verify`. It proves neither
         *     completeness nor that the approval was valid. Needs `policy`.
         * @enum {string}
         */
        ReportFormat: "json" | "csv" | "text" | "html" | "bundle" | "receipts";
        ResolveConflictBody: {
            /** @description The `keep` value of one of the conflict's choices. A field conflict accepts any value, and null removes the field. */
            keep: unknown;
            /** @description A precondition on the conflict's card: the number of its `choices`, and the `values` of those with this `keep`. */
            seen?: components["schemas"]["SeenFields"];
            /** @description For a policy: the reason, in up to 2,000 bytes. All offices can read it. */
            reason?: string | null;
        };
        ResolveHeldChangesBody: {
            keep: components["schemas"]["Side"];
            /** @description Decide only on these events, such as those that a dry run listed. The default is all that are held. */
            uids?: string[] | null;
            /**
             * @description List the events and change nothing.
             * @default false
             */
            dry_run: boolean;
        };
        /** @description A room, person or vehicle that can be booked. */
        Resource: {
            /** @description The resource's ID. */
            id: components["schemas"]["Id"];
            /** @description The resource's name. */
            name: string;
            /** @description The resource's kind. */
            kind: components["schemas"]["ResourceKind"];
            /** @description The booking limits. Changes apply only to later bookings. */
            terms: components["schemas"]["Terms"];
            /** @description The address that calendar apps invite, such as `room-1@fasti.invalid`. */
            address: string;
            /** @description The office that grants its bookings. */
            owner: components["schemas"]["Owner"];
            /** @description Whether it is out of use. It then keeps its bookings, and grants no more. */
            retired?: boolean;
            /** @description The actions that the caller may take now. Absent if the request has no user. */
            may?: components["schemas"]["Action"][];
            /** @description Whether this office owns it. */
            local: boolean;
            /** @description The IANA time zone of its office, in which all-day and floating events book it. Absent if the office has announced none. */
            time_zone?: string;
            /** @description Its free times, if a range was requested. */
            free?: components["schemas"]["Free"][];
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
        };
        /**
         * @description The kind of a resource.
         *
         *     - `room`: A place.
         *     - `person`: A person's time.
         *     - `vehicle`: A vehicle.
         * @enum {string}
         */
        ResourceKind: "room" | "person" | "vehicle";
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        ResourceList: {
            /** @description This office's first, and then by owner and name. */
            resources: components["schemas"]["Resource"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        RestoreEventBody: {
            /**
             * @description The entry hash of an edit in the event's history, the end of the office's day, or an RFC 3339 time.
             * @example 2024-04-01T09:00:00Z
             */
            as_of: string;
            /**
             * @description The fields to restore, as JSON Pointers without the leading slash, such as
             *     `recurrenceOverrides/2024-04-08T09:00:00`. The default is all fields.
             */
            fields?: string[];
            /** @description For a policy: the reason, in up to 2,000 bytes. All offices can read it. */
            reason?: string | null;
        };
        /** @description The effect of changing a retention period or a legal hold. */
        RetentionPreview: {
            /** @description Events that lose data. */
            erased: components["schemas"]["EventSample"];
            /** @description The UID of every such event that has a proposal, an approval or a sign-off, which is erased too. */
            approvals: string[];
            /**
             * @description Events that are kept, by reason: `held`, `in_effect`, `moved`, `conflict`, `supersedes`, `private`,
             *     `expires_soon`, `approved`, `text` or `unavailable`.
             */
            kept: {
                [key: string]: components["schemas"]["EventSample"];
            };
            /** @description The calendar IDs or event UIDs that the name matched. */
            matched: string[];
            /**
             * Format: int64
             * @description For a legal hold that is placed or released: the number of this office's events that it covers.
             */
            held: number;
            /** @description The reasons of the legal holds that the change ends. */
            released: string[];
            /** @description Identifies all periods and holds before the change. With `If-Match`, the change applies only while they are the same. */
            etag: string;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
        };
        RetractSignOffBody: {
            /** @description The reason, up to 2,000 bytes. All offices can read it. */
            note?: string | null;
        };
        /**
         * @description Why a policy's title has a label.
         *
         *     - `proposed`: It is a first proposal.
         *     - `disputed`: Approvers made conflicting decisions.
         * @enum {string}
         */
        ReviewLabel: "proposed" | "disputed";
        /** @description The credentials that a request ended. */
        Revocations: {
            revoked: components["schemas"]["UserCredential"][];
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
        };
        /** @description A ticket that was revoked. */
        RevokedTicket: {
            /** @description The invited office's name. */
            name: string;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
        };
        /**
         * @description A role of a member office.
         *
         *     - `admin`: Invites and removes offices.
         *     - `approver`: Approves policies.
         *     - `office`: Publishes and edits.
         *     - `auditor`: Has read-only access.
         * @enum {string}
         */
        Role: "admin" | "approver" | "office" | "auditor";
        /** @description The days on which an event lacks its room. */
        RoomLabel: {
            /** @description True if another booking has the room, and false if it is not booked. */
            taken: boolean;
            /** @description The first three days. Empty if all occurrences lack the room. */
            days: string[];
            /** @description Whether there are further days. */
            more: boolean;
        };
        RsvpBody: {
            response: components["schemas"]["RsvpResponse"];
            /**
             * @description The original local start of one occurrence. The default is the whole series.
             * @example 2024-04-08T09:00:00
             */
            recurrence_id?: string | null;
            /**
             * @description The attendee's address. The node's token must give it, and a user can give only their own.
             * @example ann@example.org
             */
            attendee?: string | null;
        };
        /**
         * @description An attendee's response.
         * @enum {string}
         */
        RsvpResponse: "accepted" | "tentative" | "declined" | "needs-action";
        SavePolicyBody: {
            /** @description The type with which the terms are published. The default is `policy_start` for a new policy, and otherwise `policy_update`. */
            type?: string | null;
            /** @description The fields to publish, as in a payload. A new policy needs them. */
            terms?: {
                [key: string]: unknown;
            } | null;
            /** @description A JSON Merge Patch for the policy's event, which follows the terms. */
            patch?: {
                [key: string]: unknown;
            } | null;
            /** @description The step after the edits. By default, there is none. */
            then?: components["schemas"]["SaveStep"] | null;
            /** @description The reason, in up to 2,000 bytes. All offices can read it. `send_back` requires one. */
            reason?: string | null;
        };
        /**
         * @description What follows the edits of a save.
         *
         *     - `propose`: Request approval. The edits do not take effect before it.
         *     - `send_back`: Reject the open request, with the edits as an approver's correction.
         * @enum {string}
         */
        SaveStep: "propose" | "send_back";
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        SearchResults: {
            /** @description Title matches come first, and among them upcoming events. */
            events: components["schemas"]["EventView"][];
            /** @description Only with `zone`: each event's next occurrence, or its first if all are over. They have no `event`. */
            occurrences?: components["schemas"]["Occurrence"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description The values that the caller has read, by field. If one has changed since, the response is 412 and nothing is written. Null stands
         *     for an absent value, and of an object only the given members count.
         */
        SeenFields: {
            [key: string]: unknown;
        };
        /** @description A part of a split series, as a request's author saw it. */
        SeenPart: {
            /** @description Its ETag, without quotes. */
            etag: string;
            /** @description The IDs of its booked resources. The request replaces no other. */
            resources?: components["schemas"]["Id"][];
        };
        /** @description The two series that result from a split. */
        SeriesParts: {
            preceding: components["schemas"]["EventView"];
            following: components["schemas"]["EventView"];
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
        };
        /** @description The caller's identity. An anonymous caller gets only `role`, `office_name` and `sign_on`. */
        Session: {
            /** @description Null for an anonymous caller. */
            role: components["schemas"]["PersonRole"] | null;
            /** @description The user's name. Null for the node's token. */
            name?: string | null;
            /** @description This node's office. */
            office?: components["schemas"]["Id"];
            /** @description The name of this node's office. Empty until it has joined a network. */
            office_name: string;
            /** @description Whether the office may write. An auditor's node is read-only for every user. */
            writes?: boolean;
            /** @description The kinds of actions that the caller may take at this office. */
            may?: components["schemas"]["SessionAction"][];
            by?: components["schemas"]["LoginMethod"];
            /** @description Whether an anonymous caller can use single sign-on at `/sign-on`. */
            sign_on?: boolean;
        };
        /**
         * @description A kind of action that needs a role.
         *
         *     - `book`: Book rooms, and change the caller's own events.
         *     - `edit`: Change policies, calendars, rooms and other users' events.
         *     - `operate`: Manage this node's users, tokens, subscriptions and settings.
         * @enum {string}
         */
        SessionAction: "book" | "edit" | "operate";
        SetFaultsBody: {
            /** @description The offices to disconnect from. Replaces the previous list. */
            cut: components["schemas"]["Id"][];
            /**
             * @description Make the engine's next step panic.
             * @default false
             */
            panic: boolean;
        };
        /** @description A subscription or user that a departing user set up. */
        SetUp: {
            /** @description `subscription` or `user`. */
            kind: string;
            name: string;
            /** @description A subscription's destination or a user's role. */
            detail: string;
        };
        /**
         * @description The side whose versions are kept.
         *
         *     - `fasti`: Write Fasti's versions back to the calendar.
         *     - `remote`: Apply the calendar's changes at every office.
         * @enum {string}
         */
        Side: "fasti" | "remote";
        /** @description The result of approving a conflict's side. */
        SideApproval: {
            /** @description The policy's event. */
            uid: string;
            /** @description False if the side was already adopted, so that only the conflict ended. */
            approved: boolean;
            /** @description Whether the policy had no adopted version, so that all of it is approved. */
            whole: boolean;
            /** @description The terms that are approved with the side, because it cannot be approved without them. */
            others: components["schemas"]["ChangedTerm"][];
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
            /** @description Whether nothing was changed. */
            dry_run?: boolean;
        };
        /** @description A sign-off, and the requests that remain. */
        SignOff: {
            /** @description The publisher's policy ID, or the event's UID. */
            policy: string;
            /** @description The event's UID. */
            uid: string;
            /** @description A digest of the version's content. */
            version: string;
            /** @description Who signed off, and when. */
            by: components["schemas"]["Signature"];
            /** @description The note, if there is one. */
            note: string | null;
            /** @description True if the office had already signed off this version. The response then describes the first sign-off. */
            repeated: boolean;
            /** @description The requests that it answers. */
            answered: components["schemas"]["SignOffRequest"][];
            /** @description The requests that this office has not answered. */
            open: components["schemas"]["SignOffRequest"][];
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
            /** @description Whether nothing was changed. Then a new sign-off's `entry` is all zeros. */
            dry_run?: boolean;
        };
        SignOffPolicyBody: {
            /** @description The digest of the version that was implemented. The default is the version in force. */
            version?: string | null;
            /** @description Up to 2,000 bytes. All offices can read it. */
            note?: string | null;
            /**
             * @description The requests to answer: `original`, or the day of an amendment. The default is those whose period has begun or that
             *     are due within 30 days.
             */
            requests?: string[] | null;
        };
        /** @description A sign-off in a report. */
        SignOffRecord: {
            /** @description Who signed off, and when. */
            by: components["schemas"]["Signature"];
            /** @description The digest of the signed wording. Null if the report does not list that version. */
            version: string | null;
            /** @description The current requests that it answers. */
            requests: string[];
            /** @description The note, if there is one. */
            note: string | null;
            /** @description Who retracted it, and when. */
            retracted: components["schemas"]["Signature"] | null;
            /** @description The reason for the retraction, if one was given. */
            retraction_note: string | null;
        };
        /** @description A request that offices sign off. */
        SignOffRequest: {
            /** @description `original`, or the day of the amendment that it is for. */
            request: string;
            /** @description The last day for signing off. */
            due: string;
        };
        /** @description The author of a log entry. */
        Signature: {
            /** @description The office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The user, if the office recorded one. */
            person?: string;
            /**
             * Format: int64
             * @description The time by the office's clock (Unix milliseconds).
             */
            time: number;
            /** @description The entry's hash. */
            entry: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
             */
            not_before?: number;
            /** @description Reports only: true if other offices' entries contradict `time`. */
            impossible?: boolean;
        };
        /** @description A system that is not sent a policy, because its node's office is outside the audience. */
        SkippedSystem: {
            /** @description The public key of the office at whose node it is registered. */
            office: components["schemas"]["Id"];
            /** @description That office's name. */
            office_name: string;
            /** @description The system's name. */
            system: string;
        };
        SplitEventBody: {
            /**
             * @description The original local start of any occurrence except the first.
             * @example 2024-04-08T09:00:00
             */
            recurrence_id: string;
            /** @description The UID of the new series. The default is random. */
            uid?: string | null;
            /** @description A JSON Merge Patch for the new series. */
            patch?: {
                [key: string]: unknown;
            };
            /**
             * @description Return both series and change nothing.
             * @default false
             */
            dry_run: boolean;
        };
        /**
         * @description Whether a policy binds an office on a day. The most binding standing sorts first.
         *
         *     - `in_force`: Its terms apply.
         *     - `upcoming`: Its first day is still to come.
         *     - `suspended`: A stay applies.
         *     - `superseded`: A successor applies instead.
         *     - `ended`: Its last day has passed.
         *     - `cancelled`: It was canceled, revoked, or rejected as a first proposal.
         *     - `draft`: It is not adopted: a draft or a first proposal.
         *     - `not_applicable`: The office is outside its audience.
         * @enum {string}
         */
        Standing: "in_force" | "upcoming" | "suspended" | "superseded" | "ended" | "cancelled" | "draft" | "not_applicable";
        /** @description Consecutive days with the same standing and terms, without those terms. */
        StandingPeriod: {
            /** @description The first day. */
            from: string;
            /** @description The last day. Null for the last period. */
            until: string | null;
            /** @description The standing on these days. */
            standing: components["schemas"]["Standing"];
            /** @description The successor that applies instead, if the standing is `superseded`. */
            superseded_by?: string;
        };
        /** @description A summary of a node's state. */
        Status: {
            /** @description This office's public key. */
            office: components["schemas"]["Id"];
            /** @description The office's name. */
            name: string;
            /** @description The office's IANA time zone. Null if none is set, and the machine's is UTC or has no name. */
            time_zone: string | null;
            /** @description Whether the office has no time zone, so that its outputs are in UTC. */
            time_zone_unset: boolean;
            /** @description The time zones that policies need and this release lacks. Absent if there are none. */
            unknown_zones?: components["schemas"]["UnknownZone"][];
            /** @description The network's ID. */
            network: components["schemas"]["Id"];
            /** @description A digest that is equal on two nodes if and only if they hold the same entries. */
            frontier: components["schemas"]["Id"];
            /**
             * Format: int64
             * @description The number of events.
             */
            events: number;
            /**
             * Format: int64
             * @description The number of log entries.
             */
            entries: number;
            /**
             * Format: int64
             * @description The number of entries that are being fetched from peers.
             */
            awaited: number;
            /**
             * Format: int64
             * @description The number of events with stored entries that are not merged yet. Until it is 0, reads may lag the frontier.
             */
            merging: number;
            /**
             * Format: int64
             * @description The number of entries whose bodies are missing. They are fetched unless they were erased.
             */
            missing: number;
            /**
             * Format: int64
             * @description The number of read-only events that a new node shows before it has the entries that prove them.
             */
            unverified: number;
            /** @description Retention periods and legal holds. */
            kept: components["schemas"]["Kept"][];
            /** @description Whether users are barred from approving policies that they wrote or proposed. */
            four_eyes: boolean;
            /** @description Who sees the details of private events at this office. */
            private_visibility: components["schemas"]["PrivateVisibility"];
            /** @description The network's feature level, and the members that hold back an upgrade. */
            level: components["schemas"]["FeatureLevel"];
            /** @description This node's clock compared with its peers' clocks. Null without peers. */
            clock: components["schemas"]["Clock"] | null;
            /** @description The directly connected offices. */
            peers: components["schemas"]["Id"][];
            /** @description The offices whose direct links keep breaking. A new node has these before it has `members`. */
            stalled_peers: components["schemas"]["Id"][];
            /** @description Whether the network has other offices and none is reachable. This node's data may then be outdated. */
            isolated: boolean;
            /**
             * Format: int64
             * @description The time of the last contact with any other office (Unix milliseconds). Null if none is recorded.
             */
            last_contact: number | null;
            /** @description The offices that follow a key that is revoked here, as after a takeover with a stolen admin key. */
            disputes: components["schemas"]["Dispute"][];
            /** @description All members. */
            members: components["schemas"]["Member"][];
            /**
             * Format: int64
             * @description The number of open conflicts.
             */
            conflicts: number;
            /**
             * Format: int64
             * @description The number of open conflicts that the caller may resolve.
             */
            to_decide: number;
            /**
             * Format: int64
             * @description The number of entries from a newer version. If it is not 0, upgrade this node.
             */
            deferred: number;
            /**
             * Format: int64
             * @description The number of rejected entries.
             */
            rejected: number;
            /**
             * Format: int64
             * @description The number of logs whose authors signed two histories.
             */
            forks: number;
            /**
             * Format: int64
             * @description The number of entries that another node signed with this office's key since startup. If it is not 0, stop one of
             *     the two nodes permanently.
             */
            elsewhere: number;
            /** @description This node's deliveries to external systems. */
            deliveries: components["schemas"]["DeliveryCounts"];
            /** @description The external systems of all offices, as those offices report them. */
            systems: components["schemas"]["System"][];
            /** @description Why the members no longer admit this office, in which case writes are refused. Null while it is a member. */
            not_admitted: string | null;
            /** @description Why `/readyz` fails. Null if the node is ready. */
            not_ready: string | null;
            /** @description The node was restored, and suspends deliveries, imports, booking grants and retention until it has synced with a peer. */
            catching_up: boolean;
            /** @description Null if no backups are scheduled. */
            backups: components["schemas"]["BackupStatus"] | null;
            /** @description Absent if the disk cannot be read. */
            documents?: components["schemas"]["DocumentStatus"];
            /** @description The network's Automerge document. Absent if it is disabled. */
            automerge?: components["schemas"]["AutomergeStatus"];
            /** @description Present if the request names a policy. */
            policy?: components["schemas"]["Reach"];
            /** @description Present if the request asks for it. */
            topology?: components["schemas"]["Topology"];
            /** @description Present, and true, only on a node that `fasti demo` started. */
            demo?: boolean;
        };
        /** @description The result of submitting a draft. */
        Submitted: {
            /**
             * @description One for each changed value, one for a policy whose changes were already written, and one for each earlier change that
             *     the policy lacks.
             */
            outcomes: components["schemas"]["DraftOutcome"][];
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes: components["schemas"]["WarningCode"][];
            /**
             * @description The heads that this office serves after the write, in hex. A copy that contains them shows the result. Absent while
             *     changes are held back, or if the office cannot serve the document.
             */
            heads?: string[] | null;
        };
        /** @description A subscription and its delivery status. */
        Subscription: {
            /** @description The subscription's ID. */
            id: string;
            /** @description The subscription's name. */
            name: string;
            /** @description The target URL, without credentials. */
            url: string;
            /** @description Change types, such as `policy_start`. */
            types: string[];
            /** @description Calendar IDs. */
            calendars: string[];
            /** @description The offices that made the change, each by any of its current or earlier keys. */
            offices: components["schemas"]["Id"][];
            /**
             * @description Whether to deliver only approved versions of policies.
             * @default false
             */
            approved: boolean;
            /**
             * @description The resource whose calendar this system is. It receives the resource's bookings, and its own events book the
             *     resource.
             */
            room: components["schemas"]["Id"] | null;
            /** @description The target's health. */
            state: components["schemas"]["SystemState"];
            /** @description The last error of a delivery or a test. A success clears it. */
            problem: string | null;
            /**
             * Format: int64
             * @description The number of deliveries that are queued or being retried.
             */
            pending: number;
            /**
             * Format: int64
             * @description The number of deliveries that have failed for five days. They are still retried.
             */
            dead: number;
            /**
             * Format: int64
             * @description The time of the oldest unconfirmed delivery (Unix milliseconds).
             */
            unconfirmed_since: number | null;
            /** @description Whether events from before the subscription are still being queued. */
            backlog: boolean;
            /**
             * Format: int64
             * @description The creation time (Unix milliseconds).
             */
            created: number;
            /**
             * Format: int64
             * @description The number of confirmed attempts since startup.
             */
            confirmed: number;
            /**
             * Format: int64
             * @description The number of failed attempts since startup.
             */
            failed: number;
            /** @description The target's options, without secrets. */
            options: unknown;
            format: components["schemas"]["DeliveryFormat"];
            /** @description Null for targets other than webhooks and feeds, and for an HTTP URL that is paused until an edit gives it a kind. */
            kind: components["schemas"]["SubscriptionKind"] | null;
            direction: components["schemas"]["Direction"];
            /** @description Whether its last test or check failed, and nothing has succeeded since. */
            test_failed?: boolean;
            /** @description The signing secret. Returned only on creation and rotation. */
            secret?: string;
            /**
             * Format: int64
             * @description After a rotation: the expiration time of the previous secret (Unix milliseconds).
             */
            old_secret_until?: number;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
        };
        /**
         * @description The purpose of an HTTP URL.
         *
         *     - `webhook`: It receives this office's events.
         *     - `feed`: It serves a calendar to import.
         * @enum {string}
         */
        SubscriptionKind: "webhook" | "feed";
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        SubscriptionList: {
            /** @description Sorted by name. */
            subscriptions: components["schemas"]["Subscription"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        SucceedBody: {
            /** @description The new public key. */
            office: components["schemas"]["Id"];
            /** @description The new key's signature over the network ID and the old key, as specified in docs/protocol.md. */
            proof: string;
        };
        /** @description The changes that the first sync with a calendar would make. */
        SyncPreview: {
            /** @description The number of events for each action that occurs. */
            counts: {
                [key: string]: number;
            };
            /** @description Up to 1,000 events for each action. */
            changes: components["schemas"]["PlannedChange"][];
        };
        /** @description An external system, as the delivering office reports it. */
        System: {
            /** @description The delivering office. */
            office: components["schemas"]["Id"];
            /** @description That office's name. */
            office_name: string;
            /** @description The system's name. */
            name: string;
            /** @description The scheme of its URL. */
            kind: string;
            /** @description The system's health. */
            state: components["schemas"]["SystemState"];
            /**
             * Format: int64
             * @description The number of deliveries that are queued or being retried.
             */
            pending: number;
            /**
             * Format: int64
             * @description The number of deliveries that have failed for five days. They are still retried.
             */
            dead: number;
            /**
             * Format: int64
             * @description The time of the oldest unconfirmed delivery, by that office's clock (Unix milliseconds).
             */
            unconfirmed_since: number | null;
        };
        /**
         * @description The most important fact about a system. The first that applies is reported.
         *
         *     - `gone`: It reported that it no longer exists.
         *     - `paused`: Nothing is sent to it.
         *     - `failing`: Every attempt fails, or the last test failed.
         *     - `needs_attention`: It cannot be read, or holds changes for a decision. Only its own office knows this.
         *     - `dead`: A delivery has failed for five days.
         *     - `retrying`: A delivery has failed, and is retried. Only its own office knows this.
         *     - `late`: A delivery has been unconfirmed for 15 minutes.
         *     - `missing`: It lacks policies, and gets them only through a replay.
         *     - `unknown`: Its office is unreachable, so its last report may be outdated.
         *     - `sending`: Changes are on their way to it, or to its office.
         *     - `maybe_missing`: It was added after some policies, and only its own office knows whether it got them.
         *     - `up_to_date`: It has confirmed everything.
         * @enum {string}
         */
        SystemCondition: "gone" | "paused" | "failing" | "needs_attention" | "dead" | "retrying" | "late" | "missing" | "unknown" | "sending" | "maybe_missing" | "up_to_date";
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        SystemList: {
            /** @description Sorted by their offices' names, and then by their own. */
            systems: components["schemas"]["SystemSummary"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description The status of a policy at one external system. */
        SystemReach: {
            /** @description The system's name. */
            name: string;
            /** @description The scheme of its URL. */
            kind: string;
            /** @description The system's health. */
            state: components["schemas"]["SystemState"];
            /** @description Whether it confirmed the event. */
            status: components["schemas"]["SystemStatus"];
            /**
             * Format: int64
             * @description The time since which it is unconfirmed, by its office's clock (Unix milliseconds).
             */
            since: number | null;
        };
        /**
         * @description The health of an external system.
         *
         *     - `active`: Deliveries are being sent.
         *     - `failing`: Every attempt fails, or the last test failed.
         *     - `paused`: An operator paused delivery.
         *     - `gone`: The system reported that it no longer exists.
         * @enum {string}
         */
        SystemState: "active" | "failing" | "paused" | "gone";
        /**
         * @description Whether a system confirmed an event.
         *
         *     - `confirmed`: Its office reports a confirmation.
         *     - `pending`: Its office reports a pending delivery.
         *     - `unknown`: Its office has not reported on this event yet.
         * @enum {string}
         */
        SystemStatus: "confirmed" | "pending" | "unknown";
        /** @description An external system, and whether it is up to date. */
        SystemSummary: {
            /** @description The delivering office. */
            office: components["schemas"]["Id"];
            /** @description That office's name. */
            office_name: string;
            /** @description The system's name. */
            name: string;
            condition: components["schemas"]["SystemCondition"];
            /**
             * Format: int64
             * @description The number of deliveries that are queued or being retried.
             */
            pending: number;
            /**
             * Format: int64
             * @description The number of deliveries that have failed for five days.
             */
            dead: number;
            /**
             * Format: int64
             * @description The number of policies that it lacks or may lack, and gets only through a replay.
             */
            missing: number;
            /** @description The first ten of them. */
            missing_policies: components["schemas"]["MissingPolicy"][];
        };
        /** @description A system that is missing a policy. */
        SystemToReplay: {
            /** @description The public key of the office at whose node it is registered. */
            office: components["schemas"]["Id"];
            /** @description That office's name. */
            office_name: string;
            /** @description The system's name. */
            system: string;
            /** @description False for another office's system. Only that office knows whether it got the policy anyway. */
            certain: boolean;
            /**
             * @description The UID of the policy, or of its meeting or a deadline, if the system was not sent a change of it, as with a filter.
             *     Absent if its subscription, URL or filter is newer than the last change.
             */
            outdated?: string | null;
            /** @description The command to run at the system's office. */
            remedy: string;
        };
        /** @description Other users' work on a rejected policy. The user who takes it over replaces them as its author, so they can approve it. */
        TakeOver: {
            /** @description Those users, each with their last edit or proposal, oldest first. */
            authors: components["schemas"]["Signature"][];
            /** @description Whether one of them created the policy, so that `changes` has all of its terms. */
            whole: boolean;
            /** @description The terms that have changed since just before their first edit. */
            changes: components["schemas"]["ChangedTerm"][];
        };
        /** @description An occurrence for which a resource is taken. */
        TakenTime: {
            /**
             * Format: date-time
             * @description The occurrence's start in UTC.
             */
            start: string;
            /**
             * @description The name of the office whose booking ends last. Null if no booking is in the way, but a location or a series that is not
             *     yet booked that far ahead.
             */
            by: string | null;
            /** @description The end of that booking in UTC. */
            until: string | null;
        };
        /** @description The limits on a resource's bookings. */
        Terms: {
            /**
             * Format: int64
             * @description The maximum number of simultaneous bookings.
             */
            capacity: number;
            /**
             * Format: int64
             * @description The buffer before each booking, in seconds.
             */
            before: number;
            /**
             * Format: int64
             * @description The buffer after each booking, in seconds.
             */
            after: number;
        };
        TestResult: {
            /** @description Whether the test passed. */
            delivered: boolean;
            /** @description The system's response, if it did. */
            answer?: string;
            /** @description The error, if it did not. */
            problem?: string;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        TicketList: {
            tickets: components["schemas"]["TicketSummary"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description An unused ticket, without its secret. */
        TicketSummary: {
            id: string;
            /** @description The invited office's name. */
            name: string;
            roles: components["schemas"]["Role"][];
            /**
             * Format: int64
             * @description The expiration time (Unix milliseconds).
             */
            expires: number;
            /** @description The entry that issued it. */
            by: components["schemas"]["Signature"];
        };
        /** @description A named API token. */
        Token: {
            name: string;
            scope: components["schemas"]["TokenScope"];
            /**
             * Format: int64
             * @description The creation time (Unix milliseconds).
             */
            added: number;
            /**
             * Format: int64
             * @description The expiration time (Unix milliseconds). Null if it never expires.
             */
            expires: number | null;
            expired: boolean;
            /**
             * Format: int64
             * @description The time of the last request (Unix milliseconds). Null if none was recorded.
             */
            last_used: number | null;
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        TokenList: {
            /** @description Sorted by name. */
            tokens: components["schemas"]["Token"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /**
         * @description The purpose of a named token.
         *
         *     - `read`: Reads events, policies, reports and status.
         *     - `metrics`: Reads only `/metrics`.
         *     - `integration`: Reads, publishes, signs off, and manages its own webhook and broker subscriptions.
         *     - `publisher`: An integration whose publications are adopted without a second user.
         * @enum {string}
         */
        TokenScope: "read" | "metrics" | "integration" | "publisher";
        /** @description The links that this node knows of. */
        Topology: {
            /** @description The links of this office, and then those that its peers report. Links between two other offices are unknown. */
            links: components["schemas"]["OfficeLinks"][];
            /** @description The last dial error of each office that has not connected since, by public key. */
            dial_errors: {
                [key: string]: string;
            };
        };
        /** @description An approval that needed no second user, because the four-eyes rule was off. */
        UncheckedApproval: {
            /** @description The approval. */
            by: components["schemas"]["Signature"];
            /** @description The admin that had turned the rule off, and the time. */
            disabled_by: components["schemas"]["Signature"];
        };
        /** @description An unconfirmed delivery, as the delivering office reports it. */
        Unconfirmed: {
            /** @description The delivering office. */
            office: components["schemas"]["Id"];
            /** @description That office's name. */
            office_name: string;
            /** @description The system's name. */
            system: string;
            /** @description The system's health. */
            state: components["schemas"]["SystemState"];
            /** @description The event's UID. Null if this node does not hold the event. */
            uid: string | null;
            /**
             * Format: int64
             * @description The time at which it was queued, by that office's clock (Unix milliseconds).
             */
            since: number;
        };
        UnconfirmedList: {
            deliveries: components["schemas"]["Unconfirmed"][];
            /**
             * Format: int64
             * @description The number of further unconfirmed deliveries.
             */
            more: number;
        };
        UndoBody: {
            /**
             * @description The user whose edits to undo, or `token:NAME` for a named token. The default is the caller. An empty string means all API tokens and this office's
             *     external systems.
             */
            person?: string | null;
            /**
             * @description The start of the period, as an RFC 3339 time by this office's clock.
             * @example 2024-04-01T09:00:00Z
             */
            since: string;
            /** @description The end of the period. The default is now. */
            until?: string | null;
            /**
             * @description Return the result and change nothing.
             * @default false
             */
            preview: boolean;
            /** @description For policies: the reason, in up to 2,000 bytes. All offices can read it. */
            reason?: string | null;
        };
        /** @description The result of an undo, or its preview. */
        UndoResult: {
            events: components["schemas"]["Undone"][];
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
            /** @description If there was nothing to undo: the other offices at which the given `person` edited in the period. Absent if there are none. */
            other_offices?: string[];
        };
        /** @description The result of an undo for one event, with its effect on a policy. */
        Undone: {
            /** @description The event's UID. */
            uid: string;
            /** @description The title before the undo. */
            title: string;
            /** @description The reverted fields, as JSON Pointers without the leading slash. */
            fields: string[];
            /** @description Whether the user created the event, in which case it is canceled. */
            made: boolean;
            /** @description Whether the user's proposal or approval is withdrawn. */
            withdrawn: boolean;
            /** @description Fields that are kept because other users edited them later. */
            kept: components["schemas"]["KeptField"][];
            /** @description The error, if the undo failed for this event. */
            problem: string | null;
            /** @description The effect on the policy's proposals and approvals, in words. */
            effect: string | null;
        };
        /** @description A time zone that is not in this release's database. */
        UnknownZone: {
            /** @description Its IANA name. */
            zone: string;
            /** @description The ID of the policy whose meeting this office neither shows nor confirms. Null if the zone is the network's. */
            policy: string | null;
        };
        /** @description A user of this node. */
        User: {
            /** @description The user's permanent ID at this office. Routes accept it in place of the name. */
            id: string;
            name: string;
            /** @description The name in the user's new changes. It has a number if another user has or had a similar name. */
            author: string;
            /** @description Every author name that the user has had, oldest first. */
            authors: string[];
            /** @description The assigned mail addresses, starting with the primary one. */
            addresses: string[];
            /** @description All addresses by which meetings can name the user, starting with the primary one. */
            calendar_addresses: string[];
            /** @description Whether the user shares an address with another user, because an earlier release confused their names. */
            ambiguous: boolean;
            /** @description Whether an operator disabled the user, or the account has expired. */
            disabled: boolean;
            /**
             * Format: int64
             * @description The time at which the account expires (Unix milliseconds). Null if it never does.
             */
            expires: number | null;
            /**
             * Format: int64
             * @description The time of the user's last request (Unix milliseconds). Null if none was recorded.
             */
            last_used: number | null;
            /** @description Whether the user is responsible for the office's sign-offs. */
            responsible: boolean;
            /**
             * Format: int64
             * @description The time of removal (Unix milliseconds). Null for a current user.
             */
            removed: number | null;
            role: components["schemas"]["PersonRole"];
            /**
             * Format: int64
             * @description The creation time (Unix milliseconds).
             */
            added: number;
            /**
             * Format: int64
             * @description The number of app passwords.
             */
            passwords: number;
            /**
             * Format: int64
             * @description The time of the last single sign-on, to the hour (Unix milliseconds). Null for users that an operator added.
             */
            signed_on: number | null;
        };
        /** @description A user's means of access, without its secret. */
        UserCredential: {
            id: string;
            /** @description `password`, `web-password`, `session`, `stream`, `feed` or `ticket`. */
            kind: string;
            /** @description A password's device, a feed's calendar or a ticket's office. */
            label: string;
            /**
             * Format: int64
             * @description The creation time (Unix milliseconds), if it is known.
             */
            added: number | null;
            /**
             * Format: int64
             * @description For an app password: the time of its last use (Unix milliseconds), if one was recorded.
             */
            last_used: number | null;
        };
        /** @description Something that a user must act on. */
        UserDuty: {
            /** @description An opaque ID, which stays the same while the duty is open. */
            id: string;
            /** @description The requested action. */
            kind: components["schemas"]["DutyKind"];
            /** @description The policy ID, the conflict ID, the subscription's name or `token:NAME`. */
            subject: string;
            /** @description The title of the policy or event, or the name of the subscription or token. */
            title: string;
            /** @description An explanation in English. */
            summary: string;
            /** @description The item's URL in the web UI, relative to the node's address. */
            link: string;
            /** @description The user and office that proposed the policy, or rejected, overruled, retracted or discarded the work. */
            by: string | null;
            /** @description The reason for a rejection, or for overruling a value. Null if there is none. */
            reason: string | null;
            /** @description How the work ended without a decision. `POST /v1/policies/{id}/reinstate` undoes that. */
            ended: components["schemas"]["Ended"] | null;
            /** @description The user's values that lost a conflict, or that were replaced while they awaited approval. */
            overruled?: components["schemas"]["OverruledValue"][];
            /** @description For `approve`: whether every approver is an author, so that the request must be rejected and proposed again. Absent if false. */
            send_back?: boolean;
            /** @description The sign-off request: `original`, or the day of an amendment. */
            request: string | null;
            /** @description The last day for a sign-off. */
            due: string | null;
            /**
             * Format: int64
             * @description The days until `due` in the network's time zone. Negative if the sign-off is overdue.
             */
            days_left: number | null;
            /**
             * Format: int64
             * @description The number of deliveries that a failing subscription is retrying.
             */
            retrying: number | null;
            /**
             * Format: int64
             * @description When the API token expires or expired (Unix milliseconds). Absent for other duties.
             */
            expires?: number;
            /** @description The conflict or pending change. */
            conflict: components["schemas"]["Conflict"] | null;
        };
        /** @description The effect of erasing a person. `destroyed` and `edited` divide the events in `erased`. */
        UserErasurePlan: {
            /** @description Events that lose data. */
            erased: components["schemas"]["EventSample"];
            /** @description The UID of every such event that has a proposal, an approval or a sign-off, which is erased too. */
            approvals: string[];
            /**
             * @description Events that are kept, by reason: `held`, `in_effect`, `moved`, `conflict`, `supersedes`, `private`,
             *     `expires_soon`, `approved`, `text` or `unavailable`.
             */
            kept: {
                [key: string]: components["schemas"]["EventSample"];
            };
            /** @description The user's own private appointments, which are erased entirely. */
            destroyed: components["schemas"]["EventSample"];
            /** @description Events that remain, without the person and their history. */
            edited: components["schemas"]["EventSample"];
        };
        /** @description The `next` field of a list. Include it with `#[serde(flatten)]`. */
        UserList: {
            /** @description Sorted by name. */
            users: components["schemas"]["User"][];
            /** @description Only if the limit cut off further items: the value of `after` for the next page. */
            next?: string;
        };
        /** @description A policy version, and the evidence from each office in its audience. */
        VersionReport: {
            /** @description A digest of the content. */
            version: string;
            /** @description The version's title. */
            title: string;
            /** @description False if it was published without an approval. */
            approved: boolean;
            /** @description Whether it is the adopted version, and neither canceled nor superseded at every office. `compliance` has the standing. */
            current: boolean;
            /** @description The approval, or the last edit. */
            by: components["schemas"]["Signature"];
            /** @description The last day for signing off, which ends in the network's time zone. */
            implement_by: string | null;
            /** @description The sums over `offices`, without former members. */
            totals: components["schemas"]["VersionTotals"];
            /** @description Sorted by name. */
            offices: components["schemas"]["OfficeEvidence"][];
        };
        /** @description Numbers of offices. */
        VersionTotals: {
            /**
             * Format: int64
             * @description The members in the audience.
             */
            offices: number;
            /**
             * Format: int64
             * @description Those that received the version.
             */
            received: number;
            /**
             * Format: int64
             * @description Those whose systems confirmed it.
             */
            confirmed: number;
            /**
             * Format: int64
             * @description Those that signed it off.
             */
            signed_off: number;
            /**
             * Format: int64
             * @description Those whose sign-off is overdue.
             */
            overdue: number;
        };
        WarningCode: string;
        /**
         * @description The two acts that share the decision `withdrawn`.
         *
         *     - `revoked`: An approver ended the policy.
         *     - `retracted`: An author ended a proposal.
         * @enum {string}
         */
        Withdrawal: "revoked" | "retracted";
        /** @description The result of a write. */
        Written: {
            /** @description The event's UID. */
            uid: string;
            /** @description The entry that holds the change, or the event's latest entry if nothing changed. */
            entry: components["schemas"]["Id"];
            /** @description The event's new entity tag, without quotes. */
            etag: string;
            /** @description Remarks for people about the request, which did what it says. Their wording may change. */
            warnings?: string[];
            /** @description The code of each warning, in the same order. */
            warning_codes?: components["schemas"]["WarningCode"][];
            /** @description Whether the event is approved and now differs from that version. Calendars show the change once it is approved. */
            pending?: boolean;
            /** @description Whether this is the result of an earlier request with the same idempotency key. */
            replayed?: boolean;
            /** @description Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none. */
            effects?: components["schemas"]["Effect"][];
            /**
             * Format: int64
             * @description The number of further effects. Absent if the list is complete.
             */
            omitted_effects?: number;
            /** @description The result for each field of a saved event, a write-back, an outdated resend, or a publication with a time or an ETag. Absent for other writes. */
            outcomes?: components["schemas"]["FieldOutcome"][];
            /** @description Whether nothing was changed. Then `entry` is all zeros, and `etag` is the current one or empty. */
            dry_run?: boolean;
        };
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
export type Action = components['schemas']['Action'];
export type ActivateLevelBody = components['schemas']['ActivateLevelBody'];
export type AddFeedBody = components['schemas']['AddFeedBody'];
export type AddPasswordBody = components['schemas']['AddPasswordBody'];
export type AddResourceBody = components['schemas']['AddResourceBody'];
export type AddTokenBody = components['schemas']['AddTokenBody'];
export type AddUserBody = components['schemas']['AddUserBody'];
export type AddedFeed = components['schemas']['AddedFeed'];
export type AddedPassword = components['schemas']['AddedPassword'];
export type AddedToken = components['schemas']['AddedToken'];
export type AddedUser = components['schemas']['AddedUser'];
export type AdoptionBasis = components['schemas']['AdoptionBasis'];
export type AffectedPolicy = components['schemas']['AffectedPolicy'];
export type Agenda = components['schemas']['Agenda'];
export type Approval = components['schemas']['Approval'];
export type ApprovalStatus = components['schemas']['ApprovalStatus'];
export type ApprovePolicyBody = components['schemas']['ApprovePolicyBody'];
export type ApproveSideBody = components['schemas']['ApproveSideBody'];
export type ApprovedPolicy = components['schemas']['ApprovedPolicy'];
export type AsOf = components['schemas']['AsOf'];
export type AttemptList = components['schemas']['AttemptList'];
export type AttemptStatus = components['schemas']['AttemptStatus'];
export type AutomergeState = components['schemas']['AutomergeState'];
export type AutomergeStatus = components['schemas']['AutomergeStatus'];
export type AutomergeUrl = components['schemas']['AutomergeUrl'];
export type Availability = components['schemas']['Availability'];
export type AvailabilityBody = components['schemas']['AvailabilityBody'];
export type AvailabilityList = components['schemas']['AvailabilityList'];
export type BackupStatus = components['schemas']['BackupStatus'];
export type BatchItem = components['schemas']['BatchItem'];
export type BatchWritten = components['schemas']['BatchWritten'];
export type BookBody = components['schemas']['BookBody'];
export type Booking = components['schemas']['Booking'];
export type BookingList = components['schemas']['BookingList'];
export type BookingPage = components['schemas']['BookingPage'];
export type BookingState = components['schemas']['BookingState'];
export type BusyPeriod = components['schemas']['BusyPeriod'];
export type Calendar = components['schemas']['Calendar'];
export type CalendarList = components['schemas']['CalendarList'];
export type CalendarPatch = components['schemas']['CalendarPatch'];
export type CalendarVisibility = components['schemas']['CalendarVisibility'];
export type CardChoice = components['schemas']['CardChoice'];
export type CardConflict = components['schemas']['CardConflict'];
export type CardDays = components['schemas']['CardDays'];
export type CardTime = components['schemas']['CardTime'];
export type CatchUpSkipped = components['schemas']['CatchUpSkipped'];
export type Change = components['schemas']['Change'];
export type ChangeList = components['schemas']['ChangeList'];
export type ChangePasswordBody = components['schemas']['ChangePasswordBody'];
export type ChangedIds = components['schemas']['ChangedIds'];
export type ChangedParagraph = components['schemas']['ChangedParagraph'];
export type ChangedTerm = components['schemas']['ChangedTerm'];
export type CheckResult = components['schemas']['CheckResult'];
export type CheckStep = components['schemas']['CheckStep'];
export type Choice = components['schemas']['Choice'];
export type Clock = components['schemas']['Clock'];
export type CloudEvent = components['schemas']['CloudEvent'];
export type Colleague = components['schemas']['Colleague'];
export type ColleagueList = components['schemas']['ColleagueList'];
export type Collision = components['schemas']['Collision'];
export type CollisionKind = components['schemas']['CollisionKind'];
export type Compliance = components['schemas']['Compliance'];
export type ConfirmationState = components['schemas']['ConfirmationState'];
export type Conflict = components['schemas']['Conflict'];
export type ConflictCard = components['schemas']['ConflictCard'];
export type ConflictKind = components['schemas']['ConflictKind'];
export type ConflictPage = components['schemas']['ConflictPage'];
export type ConflictValue = components['schemas']['ConflictValue'];
export type ConflictsMessage = components['schemas']['ConflictsMessage'];
export type Course = components['schemas']['Course'];
export type CredentialList = components['schemas']['CredentialList'];
export type Credentials = components['schemas']['Credentials'];
export type DateOrder = components['schemas']['DateOrder'];
export type DeadSystem = components['schemas']['DeadSystem'];
export type Decision = components['schemas']['Decision'];
export type Delivery = components['schemas']['Delivery'];
export type DeliveryAttempt = components['schemas']['DeliveryAttempt'];
export type DeliveryCounts = components['schemas']['DeliveryCounts'];
export type DeliveryFormat = components['schemas']['DeliveryFormat'];
export type DeliveryPage = components['schemas']['DeliveryPage'];
export type DeliveryPreview = components['schemas']['DeliveryPreview'];
export type DeliveryState = components['schemas']['DeliveryState'];
export type DeliveryStatus = components['schemas']['DeliveryStatus'];
export type Diagnosis = components['schemas']['Diagnosis'];
export type Direction = components['schemas']['Direction'];
export type DiscardChangesBody = components['schemas']['DiscardChangesBody'];
export type DisplacingBooking = components['schemas']['DisplacingBooking'];
export type Dispute = components['schemas']['Dispute'];
export type DoctorCheck = components['schemas']['DoctorCheck'];
export type DoctorStatus = components['schemas']['DoctorStatus'];
export type DocumentList = components['schemas']['DocumentList'];
export type DocumentStatus = components['schemas']['DocumentStatus'];
export type DraftOutcome = components['schemas']['DraftOutcome'];
export type DraftOutcomeKind = components['schemas']['DraftOutcomeKind'];
export type DraftSummary = components['schemas']['DraftSummary'];
export type DueSignOff = components['schemas']['DueSignOff'];
export type Duty = components['schemas']['Duty'];
export type DutyKind = components['schemas']['DutyKind'];
export type DutyList = components['schemas']['DutyList'];
export type DutyState = components['schemas']['DutyState'];
export type Edit = components['schemas']['Edit'];
export type EditEventBody = components['schemas']['EditEventBody'];
export type EditMeBody = components['schemas']['EditMeBody'];
export type EditPolicySettingsBody = components['schemas']['EditPolicySettingsBody'];
export type EditResourceBody = components['schemas']['EditResourceBody'];
export type EditResult = components['schemas']['EditResult'];
export type EditScope = components['schemas']['EditScope'];
export type EditSubscriptionBody = components['schemas']['EditSubscriptionBody'];
export type EditUserBody = components['schemas']['EditUserBody'];
export type EditedMember = components['schemas']['EditedMember'];
export type EditedUser = components['schemas']['EditedUser'];
export type Effect = components['schemas']['Effect'];
export type EffectKind = components['schemas']['EffectKind'];
export type Effects = components['schemas']['Effects'];
export type Ended = components['schemas']['Ended'];
export type EraseEventsBody = components['schemas']['EraseEventsBody'];
export type ErasePersonBody = components['schemas']['ErasePersonBody'];
export type Erased = components['schemas']['Erased'];
export type Erasure = components['schemas']['Erasure'];
export type ErasureAction = components['schemas']['ErasureAction'];
export type ErasureList = components['schemas']['ErasureList'];
export type ErasurePlanWithWarnings = components['schemas']['ErasurePlanWithWarnings'];
export type ErasureState = components['schemas']['ErasureState'];
export type ErasureWithWarnings = components['schemas']['ErasureWithWarnings'];
export type Event = components['schemas']['Event'];
export type EventCount = components['schemas']['EventCount'];
export type EventHistory = components['schemas']['EventHistory'];
export type EventMessage = components['schemas']['EventMessage'];
export type EventPage = components['schemas']['EventPage'];
export type EventPatch = components['schemas']['EventPatch'];
export type EventSample = components['schemas']['EventSample'];
export type EventVersion = components['schemas']['EventVersion'];
export type EventView = components['schemas']['EventView'];
export type Evidence = components['schemas']['Evidence'];
export type FeatureLevel = components['schemas']['FeatureLevel'];
export type Feed = components['schemas']['Feed'];
export type FeedList = components['schemas']['FeedList'];
export type FieldOutcome = components['schemas']['FieldOutcome'];
export type Flag = components['schemas']['Flag'];
export type FormerMember = components['schemas']['FormerMember'];
export type FormerMemberList = components['schemas']['FormerMemberList'];
export type FourEyes = components['schemas']['FourEyes'];
export type Free = components['schemas']['Free'];
export type FreeBusy = components['schemas']['FreeBusy'];
export type FreeTimes = components['schemas']['FreeTimes'];
export type HandOverBody = components['schemas']['HandOverBody'];
export type HandOverOutcome = components['schemas']['HandOverOutcome'];
export type HandedEvent = components['schemas']['HandedEvent'];
export type HandedOver = components['schemas']['HandedOver'];
export type HeldChanges = components['schemas']['HeldChanges'];
export type HideCalendarBody = components['schemas']['HideCalendarBody'];
export type HistoryEntry = components['schemas']['HistoryEntry'];
export type Holder = components['schemas']['Holder'];
export type Id = components['schemas']['Id'];
export type ImportAdvice = components['schemas']['ImportAdvice'];
export type ImportColumn = components['schemas']['ImportColumn'];
export type ImportContinued = components['schemas']['ImportContinued'];
export type ImportFinish = components['schemas']['ImportFinish'];
export type ImportItem = components['schemas']['ImportItem'];
export type ImportMessage = components['schemas']['ImportMessage'];
export type ImportResult = components['schemas']['ImportResult'];
export type ImportRowStatus = components['schemas']['ImportRowStatus'];
export type ImportSheet = components['schemas']['ImportSheet'];
export type ImportSourcePage = components['schemas']['ImportSourcePage'];
export type ImportStop = components['schemas']['ImportStop'];
export type ImportSubject = components['schemas']['ImportSubject'];
export type Invitation = components['schemas']['Invitation'];
export type InviteBody = components['schemas']['InviteBody'];
export type KeepBody = components['schemas']['KeepBody'];
export type Kept = components['schemas']['Kept'];
export type KeptField = components['schemas']['KeptField'];
export type KeyReplacement = components['schemas']['KeyReplacement'];
export type Labels = components['schemas']['Labels'];
export type Level = components['schemas']['Level'];
export type ListedDocument = components['schemas']['ListedDocument'];
export type ListedErasure = components['schemas']['ListedErasure'];
export type ListedPersonErasure = components['schemas']['ListedPersonErasure'];
export type LoginLink = components['schemas']['LoginLink'];
export type LoginMethod = components['schemas']['LoginMethod'];
export type Me = components['schemas']['Me'];
export type Member = components['schemas']['Member'];
export type MemberAddresses = components['schemas']['MemberAddresses'];
export type MemberAddressesBody = components['schemas']['MemberAddressesBody'];
export type MemberChange = components['schemas']['MemberChange'];
export type MemberList = components['schemas']['MemberList'];
export type MergeBody = components['schemas']['MergeBody'];
export type MergedValues = components['schemas']['MergedValues'];
export type MissingDocument = components['schemas']['MissingDocument'];
export type MissingPolicy = components['schemas']['MissingPolicy'];
export type MissingRole = components['schemas']['MissingRole'];
export type NewSubscription = components['schemas']['NewSubscription'];
export type NumberedVersion = components['schemas']['NumberedVersion'];
export type Occurrence = components['schemas']['Occurrence'];
export type Office = components['schemas']['Office'];
export type OfficeCourse = components['schemas']['OfficeCourse'];
export type OfficeDuties = components['schemas']['OfficeDuties'];
export type OfficeEvidence = components['schemas']['OfficeEvidence'];
export type OfficeKey = components['schemas']['OfficeKey'];
export type OfficeLevel = components['schemas']['OfficeLevel'];
export type OfficeLinks = components['schemas']['OfficeLinks'];
export type OfficeList = components['schemas']['OfficeList'];
export type OfficeReach = components['schemas']['OfficeReach'];
export type OfficeShortfall = components['schemas']['OfficeShortfall'];
export type OutcomeKind = components['schemas']['OutcomeKind'];
export type OverruledValue = components['schemas']['OverruledValue'];
export type Overview = components['schemas']['Overview'];
export type OverviewOffice = components['schemas']['OverviewOffice'];
export type OverviewPolicy = components['schemas']['OverviewPolicy'];
export type OwedSignOff = components['schemas']['OwedSignOff'];
export type Owner = components['schemas']['Owner'];
export type Passage = components['schemas']['Passage'];
export type Password = components['schemas']['Password'];
export type PasswordList = components['schemas']['PasswordList'];
export type PendingChange = components['schemas']['PendingChange'];
export type Period = components['schemas']['Period'];
export type PeriodConfirmation = components['schemas']['PeriodConfirmation'];
export type PeriodSubject = components['schemas']['PeriodSubject'];
export type PersonBusy = components['schemas']['PersonBusy'];
export type PersonErasure = components['schemas']['PersonErasure'];
export type PersonErasureList = components['schemas']['PersonErasureList'];
export type PersonOutcome = components['schemas']['PersonOutcome'];
export type PersonRecord = components['schemas']['PersonRecord'];
export type PersonRecords = components['schemas']['PersonRecords'];
export type PersonRole = components['schemas']['PersonRole'];
export type PlanFormat = components['schemas']['PlanFormat'];
export type PlanPage = components['schemas']['PlanPage'];
export type PlannedAction = components['schemas']['PlannedAction'];
export type PlannedChange = components['schemas']['PlannedChange'];
export type PlannedEvent = components['schemas']['PlannedEvent'];
export type Policy = components['schemas']['Policy'];
export type PolicyDocument = components['schemas']['PolicyDocument'];
export type PolicyEvent = components['schemas']['PolicyEvent'];
export type PolicyField = components['schemas']['PolicyField'];
export type PolicyList = components['schemas']['PolicyList'];
export type PolicyMeeting = components['schemas']['PolicyMeeting'];
export type PolicyOffice = components['schemas']['PolicyOffice'];
export type PolicyPayload = components['schemas']['PolicyPayload'];
export type PolicyRefusal = components['schemas']['PolicyRefusal'];
export type PolicyReport = components['schemas']['PolicyReport'];
export type PolicyReview = components['schemas']['PolicyReview'];
export type PolicyRights = components['schemas']['PolicyRights'];
export type PolicySettings = components['schemas']['PolicySettings'];
export type PolicySpan = components['schemas']['PolicySpan'];
export type PolicySpanList = components['schemas']['PolicySpanList'];
export type PolicyStage = components['schemas']['PolicyStage'];
export type PolicyState = components['schemas']['PolicyState'];
export type PolicyTerms = components['schemas']['PolicyTerms'];
export type PolicyType = components['schemas']['PolicyType'];
export type Privacy = components['schemas']['Privacy'];
export type PrivacyBody = components['schemas']['PrivacyBody'];
export type PrivateEvent = components['schemas']['PrivateEvent'];
export type PrivateEventList = components['schemas']['PrivateEventList'];
export type PrivateHandOver = components['schemas']['PrivateHandOver'];
export type PrivateVisibility = components['schemas']['PrivateVisibility'];
export type Problem = components['schemas']['Problem'];
export type Publication = components['schemas']['Publication'];
export type Reach = components['schemas']['Reach'];
export type Reason = components['schemas']['Reason'];
export type RecordedSignOff = components['schemas']['RecordedSignOff'];
export type RejectPolicyBody = components['schemas']['RejectPolicyBody'];
export type Rejection = components['schemas']['Rejection'];
export type RemovalPreview = components['schemas']['RemovalPreview'];
export type RemovedFeed = components['schemas']['RemovedFeed'];
export type RemovedPassword = components['schemas']['RemovedPassword'];
export type RemovedToken = components['schemas']['RemovedToken'];
export type RemovedUser = components['schemas']['RemovedUser'];
export type ReplaceKeyBody = components['schemas']['ReplaceKeyBody'];
export type ReplayBody = components['schemas']['ReplayBody'];
export type ReplayResult = components['schemas']['ReplayResult'];
export type Report = components['schemas']['Report'];
export type ReportFormat = components['schemas']['ReportFormat'];
export type ResolveConflictBody = components['schemas']['ResolveConflictBody'];
export type ResolveHeldChangesBody = components['schemas']['ResolveHeldChangesBody'];
export type Resource = components['schemas']['Resource'];
export type ResourceKind = components['schemas']['ResourceKind'];
export type ResourceList = components['schemas']['ResourceList'];
export type RestoreEventBody = components['schemas']['RestoreEventBody'];
export type RetentionPreview = components['schemas']['RetentionPreview'];
export type RetractSignOffBody = components['schemas']['RetractSignOffBody'];
export type ReviewLabel = components['schemas']['ReviewLabel'];
export type Revocations = components['schemas']['Revocations'];
export type RevokedTicket = components['schemas']['RevokedTicket'];
export type Role = components['schemas']['Role'];
export type RoomLabel = components['schemas']['RoomLabel'];
export type RsvpBody = components['schemas']['RsvpBody'];
export type RsvpResponse = components['schemas']['RsvpResponse'];
export type SavePolicyBody = components['schemas']['SavePolicyBody'];
export type SaveStep = components['schemas']['SaveStep'];
export type SearchResults = components['schemas']['SearchResults'];
export type SeenFields = components['schemas']['SeenFields'];
export type SeenPart = components['schemas']['SeenPart'];
export type SeriesParts = components['schemas']['SeriesParts'];
export type Session = components['schemas']['Session'];
export type SessionAction = components['schemas']['SessionAction'];
export type SetFaultsBody = components['schemas']['SetFaultsBody'];
export type SetUp = components['schemas']['SetUp'];
export type Side = components['schemas']['Side'];
export type SideApproval = components['schemas']['SideApproval'];
export type SignOff = components['schemas']['SignOff'];
export type SignOffPolicyBody = components['schemas']['SignOffPolicyBody'];
export type SignOffRecord = components['schemas']['SignOffRecord'];
export type SignOffRequest = components['schemas']['SignOffRequest'];
export type Signature = components['schemas']['Signature'];
export type SkippedSystem = components['schemas']['SkippedSystem'];
export type SplitEventBody = components['schemas']['SplitEventBody'];
export type Standing = components['schemas']['Standing'];
export type StandingPeriod = components['schemas']['StandingPeriod'];
export type Status = components['schemas']['Status'];
export type Submitted = components['schemas']['Submitted'];
export type Subscription = components['schemas']['Subscription'];
export type SubscriptionKind = components['schemas']['SubscriptionKind'];
export type SubscriptionList = components['schemas']['SubscriptionList'];
export type SucceedBody = components['schemas']['SucceedBody'];
export type SyncPreview = components['schemas']['SyncPreview'];
export type System = components['schemas']['System'];
export type SystemCondition = components['schemas']['SystemCondition'];
export type SystemList = components['schemas']['SystemList'];
export type SystemReach = components['schemas']['SystemReach'];
export type SystemState = components['schemas']['SystemState'];
export type SystemStatus = components['schemas']['SystemStatus'];
export type SystemSummary = components['schemas']['SystemSummary'];
export type SystemToReplay = components['schemas']['SystemToReplay'];
export type TakeOver = components['schemas']['TakeOver'];
export type TakenTime = components['schemas']['TakenTime'];
export type Terms = components['schemas']['Terms'];
export type TestResult = components['schemas']['TestResult'];
export type TicketList = components['schemas']['TicketList'];
export type TicketSummary = components['schemas']['TicketSummary'];
export type Token = components['schemas']['Token'];
export type TokenList = components['schemas']['TokenList'];
export type TokenScope = components['schemas']['TokenScope'];
export type Topology = components['schemas']['Topology'];
export type UncheckedApproval = components['schemas']['UncheckedApproval'];
export type Unconfirmed = components['schemas']['Unconfirmed'];
export type UnconfirmedList = components['schemas']['UnconfirmedList'];
export type UndoBody = components['schemas']['UndoBody'];
export type UndoResult = components['schemas']['UndoResult'];
export type Undone = components['schemas']['Undone'];
export type UnknownZone = components['schemas']['UnknownZone'];
export type User = components['schemas']['User'];
export type UserCredential = components['schemas']['UserCredential'];
export type UserDuty = components['schemas']['UserDuty'];
export type UserErasurePlan = components['schemas']['UserErasurePlan'];
export type UserList = components['schemas']['UserList'];
export type VersionReport = components['schemas']['VersionReport'];
export type VersionTotals = components['schemas']['VersionTotals'];
export type WarningCode = components['schemas']['WarningCode'];
export type Withdrawal = components['schemas']['Withdrawal'];
export type Written = components['schemas']['Written'];
export type $defs = Record<string, never>;
export type operations = Record<string, never>;
