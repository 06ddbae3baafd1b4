//! Lets tests turn off the caches of policies' histories, to show that they change no result.

#[cfg(feature = "mutations")]
thread_local! {
    static IS_CACHING: std::cell::Cell<bool> = const { std::cell::Cell::new(true) };
}

/// Turns the caches on or off for the current thread.
#[cfg(feature = "mutations")]
pub fn set_caching(is_on: bool) {
    IS_CACHING.set(is_on);
}

/// Whether the caches are on for the current thread.
#[cfg(feature = "mutations")]
pub fn is_caching() -> bool {
    IS_CACHING.get()
}

/// Always true, because only tests can turn the caches off.
#[cfg(not(feature = "mutations"))]
pub fn is_caching() -> bool {
    true
}
