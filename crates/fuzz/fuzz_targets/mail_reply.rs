//! The target `mail_reply`, for libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fasti_fuzz::run("mail_reply", bytes));
