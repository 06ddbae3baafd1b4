//! The outbound proxy of a task that connects to peers without a running network, as joining does.

use fasti_proxy::Proxy;

tokio::task_local! {
    static PROXY: Proxy;
}

/// Runs `attempt`, such as [`join`](crate::join()), with its connections going through `proxy`. A running network uses
/// [`Config::proxy`](crate::Config::proxy) instead.
pub async fn with_proxy<T>(proxy: Proxy, attempt: impl Future<Output = T>) -> T {
    PROXY.scope(proxy, attempt).await
}

/// The proxy of the enclosing [`with_proxy`], if any.
pub(crate) fn current() -> Proxy {
    PROXY.try_with(Proxy::clone).unwrap_or_default()
}
