//! Fuzzes the verification of report bundles. A bundle is a report with the signed entries that prove it.

use std::sync::LazyLock;

use fasti_base::disk::DiskError;
use fasti_model::command::{AsOf, EvidenceQuery};
use fasti_reports::proof::{self, Check, Record};
use fasti_store::check_bundle;

use crate::network::{Network, signer};
use crate::node::Node;

/// Verifies the input as a file. Then uses it to alter a valid bundle: the first byte selects a record, and each further
/// three bytes give a position in that record and its new value.
pub(crate) fn bundle(bytes: &[u8]) {
    let _ = check_bundle(bytes);
    let Some((which, changes)) = bytes.split_first() else { return };
    let records = sound();
    let which = usize::from(*which) % records.len();
    let mut changed = records[which].encode();
    for change in changes.as_chunks::<3>().0 {
        let at = usize::from(u16::from_le_bytes([change[0], change[1]])) % changed.len();
        changed[at] = change[2];
    }
    let Ok(changed) = Record::decode(&changed) else { return };
    let mut check = Check::default();
    for (place, record) in records.iter().enumerate() {
        let record = if place == which { changed.clone() } else { record.clone() };
        if check.take(record).is_err() {
            return;
        }
    }
    // An altered bundle that passes must yield the original report.
    if let Ok(found) = check.finish() {
        let mut check = Check::default();
        records.iter().for_each(|record| check.take(record.clone()).expect("it is sound"));
        assert_eq!(found.json(), check.finish().expect("it is sound").json());
    }
}

/// The records of a valid bundle.
fn sound() -> &'static [Record] {
    static RECORDS: LazyLock<Vec<Record>> = LazyLock::new(|| {
        let network = Network::get();
        let disk = network.disk.clone();
        let mut node = Node::open(network.id, signer(1).clone(), disk, None).expect("opens");
        let query = EvidenceQuery { policy: None, as_of: AsOf::Now };
        let evidence = node.ask(query).expect("answers");
        let mut records = vec![Record::Question(evidence.question.clone(), evidence.signature)];
        let entries = proof::entries(&evidence, &network.disk, |record| {
            records.push(record);
            Ok::<_, DiskError>(())
        });
        entries.expect("memory can be read");
        records.extend(evidence.notices.iter().cloned().map(Record::Notice));
        let mut check = Check::default();
        records.iter().for_each(|record| check.take(record.clone()).expect("it is sound"));
        let pieces: Vec<Record> = check.judge().expect("it is sound").pieces().collect();
        records.extend(pieces);
        records
    });
    &RECORDS
}
