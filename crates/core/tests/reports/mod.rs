//! Reports, receipts and their proofs.

mod all_policies;
mod planned_reads;
mod proof;
mod receipts;
mod report;
