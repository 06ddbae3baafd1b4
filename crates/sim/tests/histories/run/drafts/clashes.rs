//! Drafts whose changes have times. Of a draft's value and a colleague's, the newer one shows, and the other is on offer.

use serde_json::Value;

use super::{ANSWERED, Run, STATUS};
use crate::histories::client::NO_TIME;
use crate::histories::oracles::{Fault, Rule};
use crate::histories::passages::ORIGINAL;
use crate::histories::step::{Clash, Fields, Office, Operation, Timing, policy_uid};
use crate::histories::stored::{Terms, at};
use crate::histories::world::{items, text};

const SHOWN: Fault = Fault(Rule::NewestWins, "the shown value after a draft's clash");
const OFFERED: Fault = Fault(Rule::NewestWins, "the offered value after a draft's clash");

/// The time between any two acts. A change's time has whole seconds.
const PAUSE_SECONDS: u64 = 60;

impl Run {
    /// The user's draft ends with it.
    pub(super) fn clash(&mut self, clash: &Clash) {
        self.recover();
        self.drafts.remove(&clash.author.1);
        self.fork(clash.author);

        let has_clashed = self.can_clash(clash) && self.edit_apart(clash);
        if has_clashed {
            self.submit_clashing(clash);
        }
        self.drafts.remove(&clash.author.1);
        self.settle();
        self.reconnect();

        if has_clashed {
            Office::ALL.into_iter().for_each(|office| self.check_clash(office, clash));
        }
    }

    /// Whether both users start from the same value, and each gives it another one.
    fn can_clash(&mut self, clash: &Clash) -> bool {
        let stored = self.stored_terms(clash.author.0, clash.policy);
        let Some(draft) = self.drafts.get(&clash.author.1) else { return false };
        let forked = &draft.versions[0][clash.policy]["terms"];
        let base = &forked[clash.name];

        // A publication would correct the amendment, and not the original terms.
        let is_amended = stored.values(clash.name).iter().any(|(day, _)| *day != ORIGINAL);
        let has_same_base = !forked.is_null() && *base == stored.on(ORIGINAL, clash.name);
        let are_edits = *base != clash.drafted && *base != clash.published;
        !is_amended && has_same_base && are_edits && clash.drafted != clash.published
    }

    /// Makes both edits in their order. Returns whether the colleague's was written.
    fn edit_apart(&mut self, clash: &Clash) -> bool {
        let Clash { policy, name, colleague, timing, .. } = *clash;
        if clash.is_partitioned {
            self.cut(colleague.0, &Office::ALL);
        }

        if timing != Timing::Newer {
            self.edit_clashing(clash);
        }
        self.pause();
        let fields = Fields::from_iter([(name.to_owned(), clash.published.clone())]);
        self.publish(colleague, policy, "policy_update", &fields);
        if timing == Timing::Newer {
            self.edit_clashing(clash);
        }

        self.pause();
        self.stored_terms(colleague.0, policy).on(ORIGINAL, name) == clash.published
    }

    fn edit_clashing(&mut self, clash: &Clash) {
        self.pause();
        let time = match clash.timing {
            Timing::Older | Timing::Newer => self.world.now().as_second(),
            Timing::Untimed => NO_TIME,
        };
        let operations = [Operation::set(clash.name, clash.drafted.clone())];
        self.edit_draft(clash.author.1, clash.policy, &operations, time);
    }

    fn submit_clashing(&mut self, clash: &Clash) {
        let by = clash.author;
        let mut draft = self.drafts.remove(&by.1).unwrap();
        let sent = Fields::from_iter([(clash.name.to_owned(), clash.drafted.clone())]);
        self.note_sent(clash.policy, &sent);

        let line = self.submit_line(by, &draft);
        let changes = draft.copy.save_after(&draft.base);
        let response = self.send_and_answer(by, &line, |run, line| {
            run.world.request(by, line, &[], changes.clone())
        });
        self.findings.compare(STATUS, &response.text(), 200, response.status);

        let outcomes = items(&response.json["outcomes"]);
        let is_pending = outcomes.iter().any(|outcome| outcome["pending"] == true);
        self.has_needed_approval |= is_pending;
        if !is_pending {
            self.unadopted.publish(&clash.drafted);
        }

        self.record(response);
        if let Some(Some((_, notes))) = self.responses.last_mut() {
            *notes += &format!(" {ANSWERED} {:?}", clash.timing);
        }
    }

    fn check_clash(&mut self, office: Office, clash: &Clash) {
        let [newer, older] = match clash.timing {
            Timing::Older => [&clash.published, &clash.drafted],
            Timing::Newer | Timing::Untimed => [&clash.drafted, &clash.published],
        };
        let subject = format!("{} of {} at {office}", clash.name, clash.policy);

        let shown = self.stored_terms(office, clash.policy).on(ORIGINAL, clash.name);
        self.findings.compare(SHOWN, &subject, newer, &shown);

        let path = format!("/v1/conflicts?uid={}", policy_uid(clash.policy));
        let conflicts = self.world.get(office.operator(), &path)["conflicts"].take();
        if !items(&conflicts).iter().any(|conflict| offers(conflict, clash.name, older)) {
            self.findings.add(OFFERED, format!("{subject} lacks the choice {older}: {conflicts}"));
        }
    }

    fn stored_terms(&mut self, office: Office, policy: &str) -> Terms {
        let path = format!("/v1/events/{}", policy_uid(policy));
        Terms::of(&self.world.find(office.operator(), &path))
    }

    fn pause(&mut self) {
        self.settle();
        self.world.skip(PAUSE_SECONDS);
        self.settle();
    }
}

/// Whether a conflict has a choice that gives a term this value. An object has one member, which can be the conflict's field.
fn offers(conflict: &Value, name: &str, value: &Value) -> bool {
    let path = text(&conflict["path"]).trim_start_matches("fasti:policy/payload/");
    let expected = match path.split_once('/') {
        None if path == name => value,
        Some((parent, member)) if parent == name && !value.is_number() => at(value, member),
        _ => return false,
    };
    items(&conflict["choices"]).iter().any(|choice| choice["keep"] == *expected)
}
