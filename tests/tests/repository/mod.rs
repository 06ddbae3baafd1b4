//! Checks of the manual, the order of modules, the list of quick tests and the translations.

mod layers;
mod manual;
mod quick_tests;
mod translations;
