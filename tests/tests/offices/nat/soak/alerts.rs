//! The requirement on alerts: each lasting fault fires one wherever it shows, and nothing else does.

use super::monitors::Truth;
use super::network::Name;

/// The labels of a firing alert.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Alert {
    pub(super) name: String,
    /// The office that was scraped.
    pub(super) instance: String,
    pub(super) check: Option<String>,
    /// The office that the alert is about.
    pub(super) office: Option<String>,
}

pub(super) fn false_alerts(truth: &Truth, firing: &[Alert]) -> Vec<String> {
    let false_alerts = firing.iter().filter(|alert| !alert.is_true(truth));
    false_alerts.map(|alert| format!("{alert} fires")).collect()
}

pub(super) fn missing_alerts(truth: &Truth, offices: &[Name], firing: &[Alert]) -> Vec<String> {
    let due = offices.iter().filter_map(|office| Alert::due_at(office, truth));
    due.filter(|alert| !firing.contains(alert))
        .map(|alert| format!("{alert} does not fire"))
        .collect()
}

impl Alert {
    fn due_at(office: Name, truth: &Truth) -> Option<Self> {
        let (name, check) = if truth.is_down(office) {
            ("FastiNodeDown", None)
        } else if truth.must_be_reported_at(office) {
            ("FastiCheckFails", truth.check().map(String::from))
        } else {
            return None;
        };
        Some(Self { name: name.into(), instance: office.into(), check, office: None })
    }

    /// The load causes real conflicts, which no user resolves.
    pub(super) fn is_about_the_load(&self) -> bool {
        self.name == "FastiConflicts"
    }

    fn is_true(&self, truth: &Truth) -> bool {
        match (&self.check, &self.office) {
            (Some(check), _) => truth.check() == Some(check),
            (None, Some(office)) => truth.may_blame(&self.instance, office),
            (None, None) => self.name == "FastiNodeDown" && truth.is_down(&self.instance),
        }
    }
}

impl std::fmt::Display for Alert {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.check.as_ref().or(self.office.as_ref()) {
            Some(subject) => write!(f, "{}({subject}) at {}", self.name, self.instance),
            None => write!(f, "{} at {}", self.name, self.instance),
        }
    }
}
