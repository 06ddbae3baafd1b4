//! Checks of the manual, the order of modules and the list of quick tests.

mod layers;
mod manual;
mod quick_tests;
