//! Converts the options of `fasti run` into a node's settings.

use std::path::Path;
use std::time::Duration;

use fasti_proxy::Traffic;
use fasti_runtime::embed::{BackupConfig, Config, HttpConfig, TlsFiles};
use fasti_runtime::folder::encryption;

use super::log_filter;
use super::sign_on::sign_on;
use crate::args::RunArgs;

pub(super) fn from_args(dir: &Path, args: RunArgs) -> anyhow::Result<Config> {
    encryption::check(&args.backup_recipients)?;
    if args.backup_dir.is_none() && !args.backup_recipients.is_empty() {
        tracing::warn!("backup-recipient has no effect without backup-dir");
    }
    for word in log_filter::doubtful_words(&args.log) {
        tracing::warn!(
            "the log filter reads {word:?} as a module name; the levels are error, warn, info, debug and trace"
        );
    }
    let mut proxy = args.outbound.settings(|message| tracing::warn!("{message}"));
    proxy.checks_targets = args.proxy_checks_targets;
    if let Some(server) = proxy.server(Traffic::Encrypted).or(proxy.server(Traffic::Plain)) {
        tracing::info!(%server, from_environment = proxy.is_optional(), "using an outbound proxy");
    }
    let mut http = HttpConfig::new(args.http);
    http.tls =
        args.tls_cert.zip(args.tls_key).map(|(certificate, key)| TlsFiles { certificate, key });
    http.names = args.http_names;
    http.behind_proxy = args.http_behind_proxy;
    http.sign_on = sign_on(&args.sign_on, &proxy)?;

    let mut config = Config::new(dir);
    config.listen = args.listen;
    config.announce = args.announce;
    config.peer_addresses = args.peer_addresses;
    config.proxy = proxy;
    config.mdns = !args.no_mdns;
    config.http = Some(http);
    config.time_zone = args.time_zone.map(|zone| zone.as_str().to_owned());
    config.automerge = !args.no_automerge;
    config.backups = args.backup_dir.map(|dir| BackupConfig {
        dir,
        interval: Duration::from_secs(args.backup_every.seconds()),
        retention: Duration::from_secs(args.backup_keep.seconds()),
    });
    config.public_targets_only = args.public_targets_only;
    config.audit_syslog = args.audit_syslog;
    config.cache_bytes = args.cache_mb.saturating_mul(1 << 20);
    config.allow_faults = std::env::var_os("FASTI_FAULTS").is_some();
    Ok(config)
}
