//! The options and commands for a policy's documents.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use jiff::civil::Date;

use super::day;

/// The changes that a publication makes to a policy's documents.
#[derive(Debug, Default, Args)]
#[command(next_help_heading = "Documents")]
pub struct DocumentArgs {
    /// Attach a file of up to 25 MiB, replacing a document of the same name (repeatable)
    #[arg(long, value_name = "FILE")]
    pub(crate) document: Vec<PathBuf>,
    /// Remove the document of this name; earlier versions keep it (repeatable)
    #[arg(long, value_name = "NAME")]
    pub(crate) remove_document: Vec<String>,
}

/// The commands of `fasti policy` for documents.
#[derive(Debug, Subcommand)]
#[non_exhaustive]
pub enum DocumentCall {
    /// List the documents of all versions of a policy
    Documents {
        /// The policy ID, such as YSP-2024
        policy: String,
    },
    /// Save a policy's document to a file
    ///
    ///   fasti policy download YSP-2024 rules.pdf --on 2024-10-01
    #[command(verbatim_doc_comment)]
    Download {
        /// The policy ID, such as YSP-2024
        policy: String,
        /// The name of an adopted document, or the SHA-256 of any version
        document: String,
        /// The day whose terms have the name [default: today]
        #[arg(long, value_parser = day, value_name = "DATE")]
        on: Option<Date>,
        /// The file to create, or - for standard output [default: the document's name]
        #[arg(long, short, value_name = "FILE")]
        output: Option<PathBuf>,
    },
    /// Store a file without changing a policy, such as a document that every office has lost
    Upload {
        /// A file of up to 25 MiB
        file: PathBuf,
    },
}
