//! Converts the single sign-on options into settings.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use fasti_api::{Provider, SignOn};
use fasti_proxy::Proxy;

use crate::args::SignOnArgs;

/// # Errors
/// If an option is invalid, or a file that it names is unreadable or empty.
pub(super) fn sign_on(args: &SignOnArgs, outbound: &Proxy) -> anyhow::Result<SignOn> {
    let lapse = Duration::from_secs(args.lapse.seconds());
    let proxy = args.proxy.as_deref().map(secret).transpose()?.map(Arc::from);
    let roles = args.roles.iter().cloned().collect();
    Ok(SignOn {
        provider: provider(args, outbound)?,
        proxy,
        roles,
        lapse,
        audiences: args.audiences.clone(),
    })
}

fn secret(file: &Path) -> anyhow::Result<String> {
    let text = fs::read_to_string(file)
        .with_context(|| format!("cannot read the secret in {}", file.display()))?;
    anyhow::ensure!(!text.trim().is_empty(), "{} contains no secret", file.display());
    Ok(text.trim().to_owned())
}

#[cfg(feature = "full")]
fn provider(args: &SignOnArgs, proxy: &Proxy) -> anyhow::Result<Option<Arc<dyn Provider>>> {
    let (Some(issuer), Some(client)) = (&args.issuer, &args.client) else { return Ok(None) };
    let secret = args.secret.as_deref().map(secret).transpose()?;
    let groups = args.groups.clone();
    let parameters = args.parameters.iter().cloned().collect();
    super::provider::provider(issuer.clone(), client.clone(), secret, groups, parameters, proxy)
        .map(Some)
}

#[cfg(not(feature = "full"))]
fn provider(args: &SignOnArgs, _: &Proxy) -> anyhow::Result<Option<Arc<dyn Provider>>> {
    anyhow::ensure!(
        args.issuer.is_none(),
        "this build of fasti does not support SSO; install a package, or build it with --features full"
    );
    Ok(None)
}
