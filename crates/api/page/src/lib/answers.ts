// Made from ../../../src/openapi.json: npm run types.

export type paths = Record<string, never>;
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        Id: string;
        /** @description 1 to 200 bytes without control characters. */
        Name: string;
        /** @enum {string} */
        Role: "admin" | "approver" | "office" | "auditor";
        /** @description RFC 9457. */
        Problem: {
            /** @example urn:fasti:problem:unknown-event */
            type: string;
            title: string;
            status: number;
            /** @description What went wrong. */
            detail: string;
            /** @description What to do, if `detail` doesn't say it. */
            hint?: string;
            /** @description Of `invalid`: where, as a JSON Pointer without the leading slash. */
            path?: string;
            /** @description Of `precondition-failed`: the event's tag now. */
            etag?: string;
        };
        /** @description An event or a task in JSCalendar (RFC 8984), of whose properties some are named here. Others' properties are kept, if their names have a prefix, such as `example.org:budget`. */
        Event: {
            /** @enum {string} */
            "@type"?: "Event" | "Task" | "fasti:Journal";
            uid?: string;
            title?: string;
            description?: string;
            /**
             * @description A local date-time. Tasks may have none.
             * @example 2024-04-01T09:00:00
             */
            start?: string;
            /** @example PT1H */
            duration?: string;
            /** @description Of a task: a local date-time. */
            due?: string;
            /** @example America/Denver */
            timeZone?: string | null;
            /** @description Whether it is a matter of days. */
            showWithoutTime?: boolean;
            /** @enum {string} */
            status?: "confirmed" | "cancelled" | "tentative";
            /** @description By id. */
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
            /** @description By recurrence id: what is different about that occurrence. */
            recurrenceOverrides?: {
                [key: string]: {
                    [key: string]: unknown;
                };
            };
            /** @description The calendar's id; `default` without it. */
            "fasti:calendar"?: string;
            /** @description Of a policy: what its publisher says. */
            "fasti:policy"?: {
                id?: string;
                type?: components["schemas"]["PolicyType"];
                /** Format: date */
                start?: string;
                /** Format: date */
                end?: string;
                payload?: {
                    [key: string]: unknown;
                };
            } & {
                [key: string]: unknown;
            };
        } & {
            [key: string]: unknown;
        };
        EventView: {
            uid: string;
            /** @description Without quotes. */
            etag: string;
            /** @description Who made it; missing while this office is new, and another one's word is all that says that it is there. */
            office?: components["schemas"]["Id"];
            event: components["schemas"]["Event"];
        };
        EventPage: {
            events: components["schemas"]["EventView"][];
            /** @description `after` for the next page; null on the last. */
            next: string | null;
        };
        Occurrence: {
            /** @description Its event. */
            uid: string;
            /** @description Which occurrence it is, by the event's rules; null if there is only one. */
            recurrence_id: string | null;
            /** @description In the reader's zone; of whole days, as the event has it. */
            start: string;
            end: string;
            /** Format: date-time */
            starts_at: string;
            /** Format: date-time */
            ends_at: string;
            /** @description The event as this occurrence has it; only where that is different. */
            event?: components["schemas"]["Event"];
        };
        Agenda: {
            /** @description Each event that takes place in the range, once; by uid. */
            events: components["schemas"]["EventView"][];
            /** @description By their starts. */
            occurrences: components["schemas"]["Occurrence"][];
            /** @description There are, or may be, more than an answer holds. */
            more: boolean;
        };
        SeriesParts: {
            preceding: components["schemas"]["EventView"];
            following: components["schemas"]["EventView"];
        };
        Written: {
            uid: string;
            entry: components["schemas"]["Id"];
            /** @description Without quotes. */
            etag: string;
            /** @description Probable mistakes in the request. */
            warnings?: string[];
            /** @description True if the request was a retry and nothing was written. */
            replayed?: boolean;
        };
        /** @description What it would have got by itself. */
        BatchItem: (components["schemas"]["Written"] & {
            /** @constant */
            status: 201;
        }) | components["schemas"]["Problem"];
        Change: {
            /** @description This node's own. */
            number: number;
            entry: components["schemas"]["Id"];
            office: components["schemas"]["Id"];
            /** @description Who of the office's people, if it says so. */
            person?: string;
            /** @description Milliseconds since 1970, by the office's clock. */
            time: number;
            /** @description The events that it changed. */
            uids: string[];
        };
        Calendar: {
            /** @description As events name it in fasti:calendar. */
            id: string;
            /** @description What people call it; its id if nobody said. */
            title: string;
            color: string | null;
            description: string | null;
            /**
             * @description Whether other offices are told all of its events, when they take place, or nothing.
             * @enum {unknown}
             */
            privacy: "public" | "private" | "secret";
            /** @description Whether your own calendar apps don't show it. */
            hidden: boolean;
        };
        /** @description Who said something, and in which entry. */
        Signature: {
            office: components["schemas"]["Id"];
            /** @description The office's. */
            name: string;
            /** @description Who of the office's people, if it says so. */
            person?: string;
            /** @description Milliseconds since 1970, by the office's clock. */
            time: number;
            entry: components["schemas"]["Id"];
            /** @description In reports: it was not there before, by the dates of other offices' entries that it builds upon (milliseconds since 1970). */
            not_before?: number;
            /** @description In reports: true where other offices' entries say that it can't have been written at that time. */
            impossible?: boolean;
        };
        /** @description Who wrote which fields. */
        Edit: components["schemas"]["Signature"] & {
            /** @description JSON Pointers of what it wrote, without the leading slash; what it took away is not named. */
            fields: string[];
            /**
             * @description What was said of a policy, if it wrote nothing.
             * @enum {string}
             */
            decision?: "proposed" | "approved" | "withdrawn" | "replaced";
        };
        /**
         * @example {
         *       "type": "policy_start",
         *       "payload": {
         *         "policy_id": "YSP-2024",
         *         "start_date": "2024-04-01"
         *       }
         *     }
         */
        Publication: {
            type: components["schemas"]["PolicyType"];
            payload: components["schemas"]["PolicyPayload"];
        };
        /** @description CloudEvents 1.0; other attributes are allowed and ignored. */
        CloudEvent: {
            /** @constant */
            specversion: "1.0";
            id: string;
            source: string;
            type: components["schemas"]["PolicyType"];
            data: components["schemas"]["PolicyPayload"];
        };
        /** @enum {string} */
        PolicyType: "policy_start" | "policy_update" | "policy_end" | "policy_cancel";
        /** @description Further fields are kept as they are. */
        PolicyPayload: {
            /** @description At most 200 bytes, without control characters or surrounding spaces. */
            policy_id: string;
            /**
             * Format: date
             * @description The first day; needed for policy_start.
             */
            start_date?: string | null;
            /** @description The last day; required for policy_end. An empty string or 9999-12-31 means no end. */
            end_date?: string | null;
            title?: string | null;
        };
        Policy: {
            /** @description The publisher's number, or the uid of its event. */
            policy: string;
            uid: string;
            /** @description As it stands now. */
            title: string;
            /** @description Of its event as it stands now. */
            etag: string;
            /** @description What would be approved now, without what is derived from the log. */
            content: components["schemas"]["Event"];
            /** @description Names that: equal exactly where the same is said. */
            version: string;
            /** @enum {unknown} */
            state: "draft" | "proposed" | "approved" | "superseded" | "withdrawn";
            /** @description Edited since it was approved. */
            changed: boolean;
            /** @description Approvers who did not know of each other decided differently. */
            disputed: boolean;
            approved: components["schemas"]["Approval"][];
            proposed: components["schemas"]["Approval"][];
            /** @description The policy that took its place. */
            superseded_by: string | null;
            /** @description What the caller may do with it now. */
            may?: ("propose" | "approve" | "withdraw")[];
        };
        Approval: {
            version: string;
            /** @description Without what is derived from the log. */
            content: components["schemas"]["Event"];
            by: components["schemas"]["Signature"][];
        };
        Report: {
            network: components["schemas"]["Id"];
            office: components["schemas"]["Id"];
            name: string;
            /** @description Milliseconds since 1970, by the node's clock. */
            made: number;
            /** @description As was asked. */
            as_of: "now" | {
                /** @description Milliseconds since 1970. */
                time: number;
            } | {
                entries: components["schemas"]["Id"][];
            };
            /** @description The entries that all of it lies under: as_of them anybody who holds them finds the same. */
            heads: components["schemas"]["Id"][];
            policies: components["schemas"]["PolicyReport"][];
            /** @description Who erased something until then, and when. What it was nobody can say. */
            erased: components["schemas"]["Erased"][];
        };
        Erased: components["schemas"]["Signature"] & {
            /** @description How many events. */
            events: number;
        };
        PersonRecord: {
            /** @description Milliseconds since 1970, by the office's clock. */
            time: number;
            office: components["schemas"]["Id"];
            /** @description Who of the office's people asked for it; empty for none. */
            person: string;
            /** @description The uid of the event that it is about. */
            event: string | null;
            /** @description What was set, removed, proposed, approved or booked. */
            said: Record<string, never>;
        };
        Kept: {
            /** @description The calendar's id; or */
            calendar: string | null;
            /** @description the event's uid. */
            event: string | null;
            /** @description For how long after the end of each event; null for ever. */
            months: number | null;
            /** @description Why nothing of it may go. */
            holds: string[];
            /** @description Events of the calendar that go within a month. */
            going: number;
            /** @description When the next one does: milliseconds since 1970. */
            next: number | null;
        };
        EventSample: {
            count: number;
            /** @description Up to 20 titles, by UID. */
            examples: {
                [key: string]: string;
            };
        };
        ErasurePlan: {
            erased: components["schemas"]["EventSample"];
            /** @description The UID of every erased event that has a proposal or an approval. */
            approvals: string[];
            /** @description By reason: held, in_effect, moved, conflict, supersedes, private, expires_soon, approved, text or unavailable. */
            kept: {
                [key: string]: components["schemas"]["EventSample"];
            };
        };
        PersonErasure: {
            office: string;
            name: string;
            /** @description The operator who made the request. */
            person?: string;
            time: number;
            entry: string;
            /** @description The offices that have not reported a result. */
            pending: string[];
            /** @description The number of private events that still name the person, by office. */
            remaining: {
                [key: string]: number;
            };
        };
        PersonOutcome: {
            /** @description The name and addresses that were searched for. */
            names: string[];
            plan: components["schemas"]["ErasurePlan"];
            /** @description The number of records that cannot be erased, such as bookings. */
            other_records: number;
            /** @description The offices whose private events this node cannot search. */
            other_offices: string[];
            /** @description Why the other offices cannot be asked. */
            not_requested?: string;
            request?: components["schemas"]["PersonErasure"];
            erasure?: components["schemas"]["Erasure"];
        };
        Erasure: components["schemas"]["Erased"] & {
            /**
             * @description Pending: it is shown nowhere any more, and destroyed once all offices have heard of it. Void: whoever asked for it was removed by an office that had not heard of it.
             * @enum {unknown}
             */
            state: "pending" | "done" | "void";
            /** @description The number of its events that this node does not destroy because of a legal hold. */
            held?: number;
            /** @description The names of offices that have yet to hear of it. */
            waits_for: string[];
        };
        PolicyReport: components["schemas"]["Policy"] & {
            /** @description Who wrote which fields of the approved version. */
            written: components["schemas"]["Edit"][];
            holders: {
                office: components["schemas"]["Id"];
                name: string;
                /** @description Milliseconds since 1970, by the office's clock, at the latest; null if nothing says that it held the approval. */
                since: number | null;
                /** @description The office's first entry upon it, which proves it; null where its signed word does. */
                entry: components["schemas"]["Id"] | null;
            }[];
        };
        /** @description Something that stays on the list, at all offices, until somebody decides it at one of them. */
        Conflict: {
            id: string;
            /**
             * @description A field edited two ways; an event that one moved while another changed its length (the values are what each meant, and the last choice is what shows); an event that was cancelled and edited at once; an occurrence that was changed while somebody moved its series, so that there is none any more; a displaced booking; a policy edited since it was approved; approvers who decided differently at once; an office that signed two histories.
             * @enum {string}
             */
            kind: "field" | "time" | "cancelled" | "occurrence" | "booking" | "moved" | "approval" | "dispute" | "fork";
            /** @description What is the matter, in a sentence. */
            problem: string;
            /** @description The event; a fork has none. */
            uid?: string;
            /** @description The event's title; of a fork the office's name. */
            title: string;
            /** @description Of `field`: a JSON Pointer without the leading slash. */
            path?: string;
            /** @description Of a booking: the name of the room, person or vehicle. */
            resource?: string;
            /** @description What was said. The first is what shows, or holds, everywhere until someone decides. */
            values: (components["schemas"]["Signature"] & {
                /** @description The field's value; of several fields, an object with the value of each. Null where there would be none. */
                value: unknown;
                /** @description What it is, in a few words. */
                what: string;
            })[];
            /** @description What can be decided; a field takes any other value as well. */
            choices: {
                /** @description What to answer. */
                keep: unknown;
                /** @description What that does, in a sentence. */
                does: string;
                /** @description Whether the caller may decide so. */
                may: boolean;
            }[];
        };
        Resource: {
            /** @description What the caller may do with it now. */
            may?: ("edit" | "assign" | "book")[];
            id: components["schemas"]["Id"];
            name: string;
            kind: components["schemas"]["ResourceKind"];
            terms: {
                /** @description How many bookings there may be at a time. */
                capacity: number;
                /** @description Seconds that it needs before a booking. */
                before: number;
                /** @description Seconds that it needs after one. */
                after: number;
            };
            /** @description By what calendar apps invite it, such as `room-1@fasti.invalid`. */
            address: string;
            /** @description Where a range was asked for: the times in it at which it takes another booking. */
            free?: components["schemas"]["Free"][];
            owner: components["schemas"]["Owner"];
        };
        /** @enum {string} */
        ResourceKind: "room" | "person" | "vehicle";
        Owner: {
            office: components["schemas"]["Id"];
            name: string;
            /** @description If not, requests wait until an admin takes the resource over. */
            member: boolean;
        };
        Booking: {
            /** @description What the caller may do with it now. */
            may?: "cancel"[];
            id: string;
            resource: components["schemas"]["Id"];
            resource_name: string;
            uid: string;
            title: string;
            /** @description Its recurrence id; empty if the event doesn't recur. */
            occurrence: string;
            /** Format: date-time */
            start: string;
            /** Format: date-time */
            end: string;
            office: components["schemas"]["Id"];
            name: string;
            entry: components["schemas"]["Id"];
            state: components["schemas"]["BookingState"];
            /** @description The owner of the resource, if it has not granted this yet. */
            waits_for: components["schemas"]["Owner"] | null;
            /** @description Of a displaced one: who holds its time, with what the resource needs before and after. */
            displaced_by: {
                uid: string;
                office: components["schemas"]["Id"];
                name: string;
                entry: components["schemas"]["Id"];
                /** Format: date-time */
                start: string;
                /** Format: date-time */
                end: string;
            }[];
            /** @description Of a displaced one: why, in a sentence; else empty. */
            reason: string;
            /** @description Of a displaced one: where it would fit next. */
            next_free: components["schemas"]["Free"][];
        };
        /** @enum {string} */
        BookingState: "tentative" | "settled" | "displaced" | "cancelled";
        /** @description A time that is free. */
        Free: {
            /** Format: date-time */
            start: string;
            /** Format: date-time */
            end: string;
        };
        NewSubscription: {
            name: string;
            format?: components["schemas"]["DeliveryFormat"];
            kind?: components["schemas"]["SubscriptionKind"];
            /** @description A webhook's URL; or of another kind of system, see the documentation. A name and a password in it are not shown again. */
            callback_url: string;
            /** @description How it is reached. Webhooks: `timeout_s` (15), `ca` (certificates in PEM to trust instead of the system's), `headers`. */
            options?: Record<string, never>;
            /** @description Only these kinds of changes: `policy_start`, `policy_update`, `policy_end`, `policy_cancel`, `event_update`, `event_cancel`. */
            types?: string[];
            calendars?: string[];
            /** @description Only what these offices changed, by their ids. */
            offices?: string[];
            /** @description Only policies, as they were approved. */
            approved?: boolean;
            /** @description It is the calendar of this resource, by name or id: it has the events that book it, and what is made there books it. */
            room?: string | null;
            /**
             * @description `now`, `beginning`, a day or a moment.
             * @default now
             */
            start: string | null;
            /** @description `whsec_` and 24 to 64 bytes in base64; one is made without it. */
            secret?: string | null;
        };
        /**
         * @description Whether an HTTP URL receives events or serves a calendar; null for other targets. If omitted, a path ending in `.ics` is a feed. Any other URL gets one GET, unless the format is plain, and is refused if it returns iCalendar.
         * @enum {string|null}
         */
        SubscriptionKind: "webhook" | "feed" | null;
        Subscription: {
            id: string;
            name: string;
            /** @description Without what is secret in it. */
            url: string;
            /** @description How it is reached, without what is secret in that. */
            options: unknown;
            types: string[];
            calendars: string[];
            offices: components["schemas"]["Id"][];
            approved: boolean;
            /** @description The id of the resource whose calendar it is. */
            room?: string | null;
            state: components["schemas"]["SystemState"];
            /** @description What went wrong last. */
            problem: string | null;
            pending: number;
            dead: number;
            /** @description Milliseconds since 1970. */
            unconfirmed_since: number | null;
            format?: components["schemas"]["DeliveryFormat"];
            kind?: components["schemas"]["SubscriptionKind"];
            /**
             * @description Which way events flow, seen from this node.
             * @enum {string}
             */
            direction?: "send" | "receive" | "both";
            /** @description Whether events that were there before are still to be looked at. */
            backlog: boolean;
            /** @description Milliseconds since 1970. */
            created: number;
            /** @description Attempts since the node started that were confirmed. */
            confirmed: number;
            /** @description Attempts since the node started that failed. */
            failed: number;
            /** @description Only where it was made. */
            secret?: string;
            /** @description Only of a rotation: until when the secret before is good; milliseconds since 1970. */
            old_secret_until?: number;
        };
        /**
         * @description Whether what is due is tried; the system fails at everything; somebody paused it; or it said that it is gone.
         * @enum {string}
         */
        SystemState: "active" | "failing" | "paused" | "gone";
        Delivery: {
            subscription: string;
            system: string;
            uid: string;
            /** @description The event's title; its uid where it has none. */
            title: string;
            /** @description Rises with every state of the event. */
            version: number;
            type: string;
            status: components["schemas"]["DeliveryStatus"];
            /**
             * @description How final the state is that was told, or is to be.
             * @enum {string}
             */
            state: "tentative" | "settled" | "displaced" | "cancelled";
            attempts: number;
            /** @description Since when the system owes an answer; milliseconds since 1970. */
            since: number | null;
            /** @description When it is tried next. */
            next: number | null;
            confirmed_at: number | null;
            /** @description The version that the system says it applied. */
            applied: string | null;
            problem: string | null;
        };
        /** @enum {string} */
        DeliveryStatus: "pending" | "confirmed" | "dead" | "behind";
        /**
         * @description The body of a webhook; cloudevents by default. plain sends `{type, payload}` once per publication, and only policies unless `types` names others.
         * @enum {string}
         */
        DeliveryFormat: "cloudevents" | "plain";
        Unconfirmed: {
            office: components["schemas"]["Id"];
            office_name: string;
            system: string;
            /** @description How the system fares. */
            state: components["schemas"]["SystemState"];
            /** @description Null for an event that is not held here. */
            uid: string | null;
            /** @description Milliseconds since 1970, by that office's clock. */
            since: number;
        };
        FeatureLevel: {
            /** @description The network's feature level. Level 1 is Fasti 0.1. */
            active: number;
            /** @description The highest level that this node supports. */
            supported: number;
            /** @description Members that are not known to support this node's highest level. Those below the active level see no new work. */
            waiting_for: {
                office: components["schemas"]["Id"];
                name: string;
                /** @description The highest level that the member is known to support. */
                supported: number;
                /** @description Null if the member has not advertised a version. */
                version: string | null;
            }[];
        };
        Status: {
            office: components["schemas"]["Id"];
            name: string;
            network: components["schemas"]["Id"];
            /** @description Equal on two nodes exactly if they hold the same entries. */
            frontier: components["schemas"]["Id"];
            events: number;
            entries: number;
            /** @description Entries that another office offers and that are on their way: many of them where this one is new, or was away. */
            awaited: number;
            /** @description Events that have yet to be merged with entries that are here: for moments, or longer after many have come. Until it is 0, this office may show less than others at the same frontier. */
            merging: number;
            /** @description What is kept for some time only, or must not go. */
            kept: components["schemas"]["Kept"][];
            level: components["schemas"]["FeatureLevel"];
            /** @description Whether nobody may approve a policy that they wrote or proposed. */
            four_eyes: boolean;
            /** @description Entries that came without what they say. It is asked for, unless it turns out to be erased. */
            missing: number;
            /** @description Events that a new office shows as another one has them, until the entries have come that prove them. They can't be edited yet. */
            unverified: number;
            /** @description This machine's clock beside those of linked offices; null if there are none. */
            clock: {
                /** @description How far it is ahead of their median, in milliseconds; below 0 if it is behind. */
                ahead: number;
                /** @description How many there are. */
                offices: number;
                /** @description Whether it is more than 5 minutes: then one of them is wrong. */
                off: boolean;
                /** @description Whether nothing is written here until it is set: there are three others or more. */
                stops: boolean;
            } | null;
            peers: components["schemas"]["Id"][];
            members: components["schemas"]["Member"][];
            /** @description Open conflicts. */
            conflicts: number;
            /** @description Those of them that the caller may decide. */
            to_decide: number;
            /** @description Entries of a later version: if not 0, upgrade this node. */
            deferred: number;
            /** @description Entries that were rejected: they count for nothing. */
            rejected: number;
            /** @description Logs whose authors signed two histories. */
            forks: number;
            /** @description Entries of this office that were written since this node started, and not by it: if not 0, two nodes have its key, and one of them has to be stopped for good. */
            elsewhere: number;
            /** @description Why no member admits this office any more, so that what is written here reaches nobody and is refused; null as far as it is a member. */
            not_admitted: string | null;
            /** @description The node was restored, and suspends deliveries, imports, booking grants and retention until it has synced with a peer. */
            catching_up?: boolean;
            /** @description The backups that the node takes by itself; null if it takes none. */
            backups: {
                /** @description When the last good one was taken, in milliseconds since 1970; null if there is none. */
                last: number | null;
                /** @description How often one is taken, in seconds. */
                every_s: number;
                /** @description How many attempts failed since the node started. */
                failures: number;
                /** @description Why the last attempt failed, if it did. */
                problem: string | null;
            } | null;
            deliveries: {
                pending: number;
                dead: number;
            };
            /** @description The external systems of all offices, as those say. */
            systems: {
                office: components["schemas"]["Id"];
                office_name: string;
                name: string;
                /** @description The scheme of its URL. */
                kind: string;
                state: components["schemas"]["SystemState"];
                pending: number;
                dead: number;
                /** @description Milliseconds since 1970. */
                unconfirmed_since: number | null;
            }[];
            /** @description Only where it was asked for. */
            policy?: components["schemas"]["Reach"];
        };
        Member: {
            /** @description What the caller may do with it now. */
            may?: "remove"[];
            office: components["schemas"]["Id"];
            name: string;
            roles: components["schemas"]["Role"][];
            self: boolean;
            /** @description This node is linked with it, or with an office that is; `peers` of the status are those linked with this node. */
            connected: boolean;
            /** @description It holds all that this node holds. */
            acknowledged: boolean;
            /** @description Entries that it has not acknowledged. */
            behind: number;
            /** @description Milliseconds since 1970. */
            last_seen: number | null;
            addresses: string[];
            version: string | null;
            /** @description Another office came with the same ticket: an admin should look. */
            shared_ticket: boolean;
        };
        FormerMember: {
            office: components["schemas"]["Id"];
            name: string;
            roles: components["schemas"]["Role"][];
            removed_by: components["schemas"]["Id"];
            removed_by_name: string;
            /** @description Milliseconds since 1970, by the clock of the office that removed it. */
            removed: number;
            /** @description Entries of its that count for nothing, as who removed it had not heard of them. */
            cut: number;
        };
        /** @description How far a policy has come. */
        Reach: {
            uid: string;
            title: string;
            /** @description The last one that changed it, or decided on it. */
            entry: components["schemas"]["Id"];
            /** @description How many offices are known to hold that. */
            held_by: number;
            /** @description How many external systems are known to have confirmed it. */
            confirmed_by: number;
            /** @description How many it concerns. */
            systems: number;
            offices: {
                office: components["schemas"]["Id"];
                name: string;
                /** @description Whether it only reads. */
                auditor: boolean;
                holds: boolean;
                systems: {
                    name: string;
                    /** @description The scheme of its URL. */
                    kind: string;
                    state: components["schemas"]["SystemState"];
                    /** @enum {string} */
                    status: "confirmed" | "pending" | "unknown";
                    /** @description Since when it has not confirmed it; milliseconds since 1970, by its office's clock. */
                    since: number | null;
                }[];
                /** @description How many it has besides, of which it says nothing more. */
                more_systems: number;
            }[];
        };
        Undone: {
            uid: string;
            /** @description Before. */
            title: string;
            /** @description What is as it was: JSON Pointers without the leading slash. */
            fields: string[];
            /** @description Whether they made it, so that it is cancelled. */
            made: boolean;
            /** @description Whether they approved or proposed it, and that is withdrawn. */
            withdrawn: boolean;
            /** @description What others have written since, which stays. */
            kept: (components["schemas"]["Signature"] & {
                field: string;
            })[];
            /** @description Why it could not be taken back, if so. */
            problem: string | null;
        };
        Session: {
            /** @description Null for nobody, of whom nothing else is said. */
            role: components["schemas"]["PersonRole"] | null;
            /** @description The person's; null for whoever has the node's token. */
            name?: string | null;
            office?: components["schemas"]["Id"];
            /** @description Whether the office does: an auditor reads, whoever asks. */
            writes?: boolean;
            /**
             * @description By what they are known: the node's token, an app password, an identity provider, or the proxy that they come through.
             * @enum {unknown}
             */
            by?: "token" | "password" | "sign-on" | "proxy";
            /** @description For nobody: whether they can sign on with an identity provider, at `/sign-on`. */
            sign_on?: boolean;
        };
        /**
         * @description Each may all that those before it may, as far as the office may: a reader sees everything, an editor edits and books, an approver approves policies, and an operator says who else may do what, and where the node sends what it knows.
         * @enum {unknown}
         */
        PersonRole: "reader" | "editor" | "approver" | "operator";
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
export type Id = components['schemas']['Id'];
export type Name = components['schemas']['Name'];
export type Role = components['schemas']['Role'];
export type Problem = components['schemas']['Problem'];
export type Event = components['schemas']['Event'];
export type EventView = components['schemas']['EventView'];
export type EventPage = components['schemas']['EventPage'];
export type Occurrence = components['schemas']['Occurrence'];
export type Agenda = components['schemas']['Agenda'];
export type SeriesParts = components['schemas']['SeriesParts'];
export type Written = components['schemas']['Written'];
export type BatchItem = components['schemas']['BatchItem'];
export type Change = components['schemas']['Change'];
export type Calendar = components['schemas']['Calendar'];
export type Signature = components['schemas']['Signature'];
export type Edit = components['schemas']['Edit'];
export type Publication = components['schemas']['Publication'];
export type CloudEvent = components['schemas']['CloudEvent'];
export type PolicyType = components['schemas']['PolicyType'];
export type PolicyPayload = components['schemas']['PolicyPayload'];
export type Policy = components['schemas']['Policy'];
export type Approval = components['schemas']['Approval'];
export type Report = components['schemas']['Report'];
export type Erased = components['schemas']['Erased'];
export type PersonRecord = components['schemas']['PersonRecord'];
export type Kept = components['schemas']['Kept'];
export type EventSample = components['schemas']['EventSample'];
export type ErasurePlan = components['schemas']['ErasurePlan'];
export type PersonErasure = components['schemas']['PersonErasure'];
export type PersonOutcome = components['schemas']['PersonOutcome'];
export type Erasure = components['schemas']['Erasure'];
export type PolicyReport = components['schemas']['PolicyReport'];
export type Conflict = components['schemas']['Conflict'];
export type Resource = components['schemas']['Resource'];
export type ResourceKind = components['schemas']['ResourceKind'];
export type Owner = components['schemas']['Owner'];
export type Booking = components['schemas']['Booking'];
export type BookingState = components['schemas']['BookingState'];
export type Free = components['schemas']['Free'];
export type NewSubscription = components['schemas']['NewSubscription'];
export type SubscriptionKind = components['schemas']['SubscriptionKind'];
export type Subscription = components['schemas']['Subscription'];
export type SystemState = components['schemas']['SystemState'];
export type Delivery = components['schemas']['Delivery'];
export type DeliveryStatus = components['schemas']['DeliveryStatus'];
export type DeliveryFormat = components['schemas']['DeliveryFormat'];
export type Unconfirmed = components['schemas']['Unconfirmed'];
export type FeatureLevel = components['schemas']['FeatureLevel'];
export type Status = components['schemas']['Status'];
export type Member = components['schemas']['Member'];
export type FormerMember = components['schemas']['FormerMember'];
export type Reach = components['schemas']['Reach'];
export type Undone = components['schemas']['Undone'];
export type Session = components['schemas']['Session'];
export type PersonRole = components['schemas']['PersonRole'];
export type $defs = Record<string, never>;
export type operations = Record<string, never>;
