//! The C interface through which beachd uses raft-rs. `../core.h` documents the behaviour, and
//! `../README.md` lists the rules that the comments cite by number.
//!
//! A panic aborts the process, so nothing unwinds into C++.

mod exports;
mod log;
mod message;
mod node;
mod output;
mod timeout;
mod types;
mod validate;
