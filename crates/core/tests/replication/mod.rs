//! The log between offices: orders of arrival, topologies, invalid input and the wire format.

mod any_order;
mod bursts;
mod contacts;
mod garbage;
mod hostile;
mod hub;
mod large_network;
mod monitors;
mod scenarios;
mod vectors;
