//! The declarations of libquorate's headers, which explain them. tests/system/rust.py gives this
//! file to a C compiler, so keep to the forms that it has.
#![allow(non_camel_case_types)]

use std::ffi::{c_char, c_int, c_void};

pub const QUORATE_OK: c_int = 0;
pub const QUORATE_AGAIN: c_int = 5;
pub const QUORATE_NOT_FOUND: c_int = 19;
pub const QUORATE_REFUSED: c_int = 33;
pub const QUORATE_TRANSACTION_COMMITTED: c_int = 2;
pub const QUORATE_TRANSACTION_ABORTED: c_int = 3;
pub const QUORATE_EVENT_APPLY: i32 = 1;
pub const QUORATE_EVENT_TIMER: i32 = 2;
pub const QUORATE_EVENT_DUPLICATE: i32 = 3;
pub const QUORATE_EVENT_FAILED: i32 = 4;
pub const QUORATE_EVENT_SYNCED: i32 = 5;
pub const QUORATE_EVENT_SAVE: i32 = 6;
pub const QUORATE_EVENT_LOAD: i32 = 7;
pub const QUORATE_EVENT_ELECTED: i32 = 8;
pub const QUORATE_EVENT_DEPOSED: i32 = 9;
pub const QUORATE_EVENT_WARNING: i32 = 10;
pub const QUORATE_EVENT_RESULT: i32 = 11;
pub const QUORATE_EVENT_ANSWER: i32 = 12;
pub const QUORATE_EVENT_QUERY: i32 = 13;
pub const QUORATE_EVENT_SWITCH: i32 = 14;
pub const QUORATE_RECORD_PARTITION: u32 = 1;
pub const QUORATE_RECORD_OPAQUE: u32 = 2;
pub const QUORATE_RECORD_OFFSET: u32 = 4;
pub const QUORATE_NOTICE_GAINED: u32 = 0x100;
pub const QUORATE_NOTICE_REVOKED: u32 = 0x200;
pub const QUORATE_NOTICE_LOST: u32 = 0x400;
pub const QUORATE_TRANSACTION_ID_BYTES: usize = 48;
pub const QUORATE_UNKNOWN_OFFSET: u64 = 0xffff_ffff_ffff_ffff;

macro_rules! opaque {
    ($($name:ident),*) => {$(
        #[repr(C)]
        pub struct $name([u8; 0]);
    )*};
}

opaque!(quorate_client, quorate_config, quorate_consumer, quorate_election);
opaque!(quorate_machine, quorate_query, quorate_transactor, quorate_writer);

/// Declares structs that begin with their `size`. `new` sets that, and zeroes the rest.
macro_rules! sized {
    ($(struct $name:ident { $($member:ident: $type:ty,)* })*) => {$(
        #[repr(C)]
        #[derive(Clone, Copy, Debug)]
        pub struct $name { pub size: usize, $(pub $member: $type),* }

        impl $name {
            #[allow(dead_code)] // the library creates some of these structs
            pub const fn new() -> Self {
                // SAFETY: Zero is a valid number, bool and raw pointer.
                Self { size: size_of::<Self>(), ..unsafe { std::mem::zeroed() } }
            }
        }
    )*};
}

sized! {
    struct quorate_record {
        value: *const c_void, value_bytes: usize, key: *const c_void, key_bytes: usize,
        headers: *const quorate_header, header_count: usize, timestamp_ns: u64, flags: u32,
        partition: u32, offset: u64, append_time_ns: u64, count: u64,
    }
    struct quorate_result {
        sequence: u64, offset: u64, partition: u32, error: i32, in_doubt: u64, batch_left: u64,
    }
    struct quorate_position {
        partition: u32, error: i32, next: u64, start: u64, end: u64, skipped: u64,
    }
    struct quorate_holder {
        epoch: u64, name: *const c_char, lease_ms: u32,
    }
    struct quorate_part {
        log: *const c_char, partition: u32, offset: u64, count: u64,
    }
    struct quorate_command {
        data: *const c_void, size_bytes: usize, sender: *const c_char, sequence: u64,
    }
    struct quorate_event {
        kind: i32, error: i32, data: *const c_void, size_bytes: usize, ticket: u64, offset: u64,
        time_ns: u64, epoch: u64, wants_reply: bool, version: u32,
    }
    struct quorate_machine_status {
        applied: u64, end: u64, snapshot: u64, epoch: u64, left_ns: u64, unpublished_bytes: u64,
    }
}

#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct quorate_header {
    pub name: *const c_char,
    pub name_bytes: usize,
    pub value: *const c_void,
    pub value_bytes: usize,
}

#[rustfmt::skip] // one line for each function
unsafe extern "C" {
    pub fn quorate_reason() -> *const c_char;
    pub fn quorate_config_create(ret_config: *mut *mut quorate_config) -> c_int;
    pub fn quorate_config_set(config: *mut quorate_config, name: *const c_char, value: *const c_char) -> c_int;
    pub fn quorate_config_destroy(config: *mut quorate_config);
    pub fn quorate_connect_async(config: *const quorate_config, ret_client: *mut *mut quorate_client) -> c_int;
    pub fn quorate_connect_wait(client: *mut quorate_client, timeout_ms: c_int) -> c_int;
    pub fn quorate_cluster_name(client: *const quorate_client) -> *const c_char;
    pub fn quorate_close(client: *mut quorate_client);
    pub fn quorate_poll(client: *mut quorate_client, timeout_ms: c_int) -> c_int;
    pub fn quorate_background_plan(client: *mut quorate_client) -> c_int;
    pub fn quorate_background_sleep(client: *const quorate_client, timeout_ms: c_int);
    pub fn quorate_background_wake(client: *mut quorate_client);
    pub fn quorate_background_notify(client: *mut quorate_client, unanswered: u64);
    pub fn quorate_trim_async(client: *mut quorate_client, log: *const c_char, partition: u32, before: u64, ret_query: *mut *mut quorate_query) -> c_int;
    pub fn quorate_trim_wait(query: *mut quorate_query, timeout_ms: c_int) -> c_int;
    pub fn quorate_query_close(query: *mut quorate_query);
    pub fn quorate_writer_open(client: *mut quorate_client, log: *const c_char, settings: *const *const c_char, ret_writer: *mut *mut quorate_writer) -> c_int;
    pub fn quorate_writer_close(writer: *mut quorate_writer);
    pub fn quorate_writer_send(writer: *mut quorate_writer, record: *const quorate_record, timeout_ms: c_int, ret_sequence: *mut u64) -> c_int;
    pub fn quorate_writer_send_many(writer: *mut quorate_writer, records: *const quorate_record, count: usize, timeout_ms: c_int, ret_taken: *mut usize) -> c_int;
    pub fn quorate_writer_flush(writer: *mut quorate_writer, timeout_ms: c_int) -> c_int;
    pub fn quorate_writer_results(writer: *mut quorate_writer, ret_results: *mut quorate_result, max: usize, timeout_ms: c_int, ret_count: *mut usize) -> c_int;
    pub fn quorate_writer_resume(writer: *mut quorate_writer);
    pub fn quorate_writer_fence(writer: *mut quorate_writer, partition: u32, timeout_ms: c_int, ret_epoch: *mut u64, ret_end: *mut u64) -> c_int;
    pub fn quorate_writer_lift_fence(writer: *mut quorate_writer, partition: u32, timeout_ms: c_int) -> c_int;
    pub fn quorate_writer_partitions(writer: *mut quorate_writer, timeout_ms: c_int, ret_count: *mut u32) -> c_int;
    pub fn quorate_consumer_open(client: *mut quorate_client, log: *const c_char, settings: *const *const c_char, ret_consumer: *mut *mut quorate_consumer) -> c_int;
    pub fn quorate_consumer_close(consumer: *mut quorate_consumer);
    pub fn quorate_consumer_ready(consumer: *mut quorate_consumer, timeout_ms: c_int) -> c_int;
    pub fn quorate_consumer_next(consumer: *mut quorate_consumer, timeout_ms: c_int, ret_record: *mut *const quorate_record) -> c_int;
    pub fn quorate_consumer_log_id(consumer: *const quorate_consumer) -> u64;
    pub fn quorate_consumer_partitions(consumer: *const quorate_consumer) -> usize;
    pub fn quorate_consumer_position(consumer: *const quorate_consumer, index: usize, ret_position: *mut quorate_position) -> c_int;
    pub fn quorate_consumer_mark(consumer: *mut quorate_consumer, partition: u32, next: u64) -> c_int;
    pub fn quorate_consumer_commit(consumer: *mut quorate_consumer, timeout_ms: c_int) -> c_int;
    pub fn quorate_consumer_leave(consumer: *mut quorate_consumer, timeout_ms: c_int) -> c_int;
    pub fn quorate_transactor_open(client: *mut quorate_client, settings: *const *const c_char, ret_transactor: *mut *mut quorate_transactor) -> c_int;
    pub fn quorate_transactor_close(transactor: *mut quorate_transactor);
    pub fn quorate_transactor_settle(transactor: *mut quorate_transactor, timeout_ms: c_int) -> c_int;
    pub fn quorate_transaction_begin(transactor: *mut quorate_transactor, timeout_ms: c_int) -> c_int;
    pub fn quorate_transaction_send(transactor: *mut quorate_transactor, log: *const c_char, record: *const quorate_record, timeout_ms: c_int) -> c_int;
    pub fn quorate_transaction_expect(transactor: *mut quorate_transactor, log: *const c_char, partition: u32, offset: u64, timeout_ms: c_int) -> c_int;
    pub fn quorate_transaction_hold_fence(transactor: *mut quorate_transactor, log: *const c_char, partition: u32, epoch: u64, timeout_ms: c_int) -> c_int;
    pub fn quorate_transaction_consume(transactor: *mut quorate_transactor, consumer: *mut quorate_consumer) -> c_int;
    pub fn quorate_transaction_flush(transactor: *mut quorate_transactor, timeout_ms: c_int) -> c_int;
    pub fn quorate_transaction_id(transactor: *mut quorate_transactor, timeout_ms: c_int, ret_id: *mut c_char) -> c_int;
    pub fn quorate_transaction_commit(transactor: *mut quorate_transactor, timeout_ms: c_int) -> c_int;
    pub fn quorate_transaction_abort(transactor: *mut quorate_transactor) -> c_int;
    pub fn quorate_transaction_part(transactor: *const quorate_transactor, index: usize, ret_part: *mut quorate_part) -> c_int;
    pub fn quorate_transaction_outcome(client: *mut quorate_client, id: *const c_char, ret_state: *mut c_int) -> c_int;
    pub fn quorate_election_open(client: *mut quorate_client, log: *const c_char, settings: *const *const c_char, ret_election: *mut *mut quorate_election) -> c_int;
    pub fn quorate_election_close(election: *mut quorate_election);
    pub fn quorate_election_campaign(election: *mut quorate_election, timeout_ms: c_int, ret_epoch: *mut u64, ret_end: *mut u64) -> c_int;
    pub fn quorate_election_left_ns(election: *const quorate_election) -> u64;
    pub fn quorate_election_await_loss(election: *mut quorate_election, timeout_ms: c_int) -> c_int;
    pub fn quorate_election_resign(election: *mut quorate_election, timeout_ms: c_int) -> c_int;
    pub fn quorate_election_observe(election: *mut quorate_election, timeout_ms: c_int, ret_holder: *mut quorate_holder) -> c_int;
    pub fn quorate_machine_open(client: *mut quorate_client, log: *const c_char, settings: *const *const c_char, ret_machine: *mut *mut quorate_machine) -> c_int;
    pub fn quorate_machine_leave(machine: *mut quorate_machine, timeout_ms: c_int) -> c_int;
    pub fn quorate_machine_close(machine: *mut quorate_machine);
    pub fn quorate_machine_submit(machine: *mut quorate_machine, command: *const quorate_command, timeout_ms: c_int, ret_ticket: *mut u64) -> c_int;
    pub fn quorate_machine_sync(machine: *mut quorate_machine) -> u64;
    pub fn quorate_machine_next(machine: *mut quorate_machine, timeout_ms: c_int, ret_event: *mut *const quorate_event) -> c_int;
    pub fn quorate_machine_emit(machine: *mut quorate_machine, log: *const c_char, record: *const quorate_record) -> c_int;
    pub fn quorate_machine_set_timer(machine: *mut quorate_machine, time_ns: u64) -> c_int;
    pub fn quorate_machine_reply(machine: *mut quorate_machine, data: *const c_void, size_bytes: usize) -> c_int;
    pub fn quorate_machine_refuse(machine: *mut quorate_machine, reason: *const c_void, size_bytes: usize) -> c_int;
    pub fn quorate_machine_fail(machine: *mut quorate_machine, cause: *const c_char) -> c_int;
    pub fn quorate_machine_query(machine: *mut quorate_machine, data: *const c_void, size_bytes: usize, timeout_ms: c_int, ret_ticket: *mut u64) -> c_int;
    pub fn quorate_machine_digest(machine: *mut quorate_machine, digest: u64) -> c_int;
    pub fn quorate_machine_save(machine: *mut quorate_machine, data: *const c_void, size_bytes: usize, timeout_ms: c_int, ret_taken: *mut usize) -> c_int;
    pub fn quorate_machine_end_save(machine: *mut quorate_machine, is_complete: bool);
    pub fn quorate_machine_fail_snapshot(machine: *mut quorate_machine, cause: *const c_char) -> c_int;
    pub fn quorate_machine_load(machine: *mut quorate_machine, timeout_ms: c_int, ret_data: *mut *const c_void, ret_size_bytes: *mut usize) -> c_int;
    pub fn quorate_machine_request_snapshot(machine: *mut quorate_machine);
    pub fn quorate_machine_status(machine: *const quorate_machine, ret_status: *mut quorate_machine_status) -> c_int;
}
