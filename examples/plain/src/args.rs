//! The command line.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail};

use crate::gossipsub::Limits;
use crate::measure::Work;

const USAGE: &str = "usage: plain FASTI [gossipsub] [OPTION]...

Compares Fasti with samod, or with gossipsub. FASTI is the path of an optimized `fasti` binary.

  --rounds N        Rounds of each measurement [default: 3]
  --receivers N     Receivers of propagate and burst [default: 3 and 10; gossipsub: 9 and 29]
  --publications N  Publications of propagate [default: 300; gossipsub: 100]
  --gap N           Milliseconds between the publications of propagate [default: none]
  --changes N       Publications of burst and join [default: 10000; gossipsub: 500]
  --limit N         Seconds for each measurement [default: 12; gossipsub: 60]

Only with gossipsub:

  --missed N        Publications during an outage [default: 100]
  --raise-limits    Lets gossipsub queue messages for longer, and send larger control messages";

pub struct Args {
    pub fasti: PathBuf,
    pub rival: Rival,
    pub rounds: usize,
    pub receivers: Vec<usize>,
    pub work: Work,
}

pub enum Rival {
    Samod,
    Gossipsub { limits: Limits, missed: usize },
}

pub fn parse(args: &[String]) -> anyhow::Result<Args> {
    let mut words = args.iter().map(String::as_str).peekable();
    let fasti = words.next().filter(|path| !path.starts_with('-')).context(USAGE)?.into();
    let work = |publications, changes, seconds| Work {
        publications,
        gap: Duration::ZERO,
        changes,
        limit: Duration::from_secs(seconds),
    };
    let (rival, receivers, work) = if words.next_if_eq(&"gossipsub").is_some() {
        let rival = Rival::Gossipsub { limits: Limits::Default, missed: 100 };
        (rival, vec![9, 29], work(100, 500, 60))
    } else {
        (Rival::Samod, vec![3, 10], work(300, 10_000, 12))
    };
    let mut args = Args { fasti, rival, rounds: 3, receivers, work };
    while let Some(option) = words.next() {
        let mut number = || {
            let number = words.next().and_then(|text| text.parse::<usize>().ok());
            let number = number.filter(|number| *number > 0);
            number.with_context(|| format!("`{option}` needs a positive number\n\n{USAGE}"))
        };
        match (option, &mut args.rival) {
            ("--rounds", _) => args.rounds = number()?,
            ("--receivers", _) => args.receivers = vec![number()?],
            ("--publications", _) => args.work.publications = number()?,
            ("--gap", _) => args.work.gap = Duration::from_millis(number()? as u64),
            ("--changes", _) => args.work.changes = number()?,
            ("--limit", _) => args.work.limit = Duration::from_secs(number()? as u64),
            ("--missed", Rival::Gossipsub { missed, .. }) => *missed = number()?,
            ("--raise-limits", Rival::Gossipsub { limits, .. }) => *limits = Limits::Raised,
            _ => bail!("invalid option `{option}`\n\n{USAGE}"),
        }
    }
    if matches!(args.rival, Rival::Gossipsub { .. }) && args.receivers[0] < 2 {
        bail!("an outage needs at least 2 receivers");
    }
    Ok(args)
}
