//! What the shared scenarios leave out: the cancelling of every future, drops, threads and panics.
//!
//! tests/system/rust.py runs these tests one at a time, with one node. It creates each log that is
//! named here as "one-..." with one partition, or as "three-..." with three.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::future::poll_fn;
use std::io::{self, BufRead, Write};
use std::pin::pin;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::task::{self, Poll, Wake, Waker};
use std::time::{Duration, Instant, UNIX_EPOCH};
use std::{env, fs, iter, panic, thread};

use quorate::*;

const LONG: Duration = Duration::from_secs(60);
const SHORT: Duration = Duration::from_millis(50);

fn builder() -> Builder<Client> {
    let variable = |name| env::var(name).expect("run tests/system/rust.py");
    Client::connect().endpoints(&variable("QUORATE_TEST_ENDPOINTS")).cluster(&variable("QUORATE_TEST_CLUSTER"))
}

fn connect() -> Client {
    ok(builder())
}

#[track_caller]
fn ok<T>(future: impl IntoFuture<Output = Result<T>, IntoFuture: Send>) -> T {
    future.wait_timeout(LONG).expect("a result in time").unwrap()
}

#[track_caller]
fn failure<T>(future: impl IntoFuture<Output = Result<T>, IntoFuture: Send>) -> (ErrorKind, bool) {
    let error = future.wait_timeout(LONG).expect("a result in time").err().expect("an error");
    (error.kind(), error.is_in_doubt())
}

#[track_caller]
fn wait_for(mut condition: impl FnMut() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < LONG, "the condition has not come true");
        thread::sleep(Duration::from_millis(2));
    }
}

/// Polls once, and drops the future.
fn poll_once<F: IntoFuture<IntoFuture: Send>>(future: F) -> Poll<F::Output> {
    pin!(future.into_future()).poll(&mut task::Context::from_waker(Waker::noop()))
}

#[track_caller]
fn cancel(future: impl IntoFuture<IntoFuture: Send>) {
    assert!(poll_once(future).is_pending(), "the future was ready");
}

/// The node is stopped while this exists.
struct Silence;

fn signal(name: &str) -> String {
    let pid = env::var("QUORATE_TEST_PID").unwrap();
    assert!(Command::new("kill").args([name, &pid]).status().unwrap().success());
    pid
}

fn silence() -> Silence {
    let tasks = format!("/proc/{}/task", signal("-STOP"));
    let is_stopped =
        |task: fs::DirEntry| fs::read_to_string(task.path().join("stat")).is_ok_and(|s| s.contains(") T "));
    wait_for(|| fs::read_dir(&tasks).unwrap().flatten().all(is_stopped));
    Silence
}

impl Drop for Silence {
    fn drop(&mut self) {
        signal("-CONT");
    }
}

fn text(record: Record) -> String {
    String::from_utf8(record.value).unwrap()
}

fn rest(consumer: Builder<Consumer>) -> Vec<String> {
    ok(consumer).iter().map(|record| text(record.unwrap())).collect()
}

fn fill(client: &Client, log: &str, values: &[&str]) {
    let producer = ok(client.producer(log));
    values.iter().for_each(|value| ok(producer.send(value)));
    ok(producer.flush());
}

fn threads_and_descriptors() -> [usize; 2] {
    ["/proc/self/task", "/proc/self/fd"].map(|folder| fs::read_dir(folder).unwrap().count())
}

struct CountingAllocator;

thread_local!(static ALLOCATIONS: Cell<usize> = const { Cell::new(0) });

// SAFETY: It passes every call on to the system's allocator.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATIONS.set(ALLOCATIONS.get() + 1);
        // SAFETY: As above.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        // SAFETY: As above.
        unsafe { System.dealloc(memory, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

#[test]
fn handles_are_send_and_sync() {
    fn shared<T: Send + Sync>() {}
    shared::<(Client, Producer, Consumer, Election, Transactor, Transaction<'_>, Machine<Tally>)>();
    shared::<(Delivery<Stored>, Message<'_>, Record, Error)>();
}

#[test]
fn bad_arguments_are_refused() {
    let client = connect();
    assert_eq!(failure(builder().set("colour", "red")), (ErrorKind::Config, false));
    assert_eq!(failure(client.producer("a\0b")), (ErrorKind::Config, false));
    assert_eq!(failure(client.consumer("one-refusing").group("a\0b")), (ErrorKind::Config, false));
    let producer = ok(client.producer("one-refusing"));
    assert_eq!(failure(producer.send(Message::new("").timestamp(UNIX_EPOCH - SHORT))), (ErrorKind::Config, false));
    assert_eq!(failure(producer.send_at(0, 0, &[])), (ErrorKind::Config, false));
    let conflict = ok(producer.send_at(0, 5, &["late".into()])).wait().unwrap_err();
    assert_eq!((conflict.kind(), conflict.end()), (ErrorKind::Conflict, Some(0)));
    assert!(!format!("{:?}", builder().set("token", "secret")).contains("secret"));
}

#[test]
fn cancelled_openings_leave_nothing_behind() {
    let before = threads_and_descriptors();
    let client = connect();
    fill(&client, "one-opened", &["job"]);
    let member = || client.consumer("one-opened").group("workers").lease(5 * LONG).follow();
    let silence = silence();
    assert!(builder().wait_timeout(SHORT).is_none());
    assert!(client.producer("one-opened").wait_timeout(SHORT).is_none());
    drop(silence);
    for micros in [0, 100, 300, 1000, 3000, 10_000] {
        drop(member().from_end().group("early").wait_timeout(Duration::from_micros(micros)));
        drop(member().wait_timeout(Duration::from_micros(micros)));
    }
    assert_eq!(ok(ok(member()).next()).map(text).unwrap(), "job"); // no abandoned member holds the partition
    drop(client);
    wait_for(|| threads_and_descriptors() == before);
}

#[test]
fn cancelled_sends_take_nothing() {
    let client = connect();
    let producer = ok(client.producer("one-full").set("pending_records", 2));
    ok(producer.append("first"));
    let silence = silence();
    cancel(producer.append("taken"));
    let mut delivery = ok(producer.send_tracked("tracked"));
    cancel(&mut delivery);
    cancel(producer.send("no room"));
    cancel(producer.send_tracked("no room"));
    cancel(producer.append("no room"));
    cancel(producer.send_at(0, 3, &["no room".into()]));
    cancel(producer.flush());
    drop(silence);
    assert_eq!(ok(delivery), Stored { partition: 0, offset: 2 });
    assert_eq!((ok(producer.append("last")).offset, ok(producer.partitions())), (3, 1));
    assert_eq!(rest(client.consumer("one-full")), ["first", "taken", "tracked", "last"]);
}

#[test]
fn cancelled_fences_finish_at_the_next_call() {
    let client = connect();
    let [holder, other] = [(); 2].map(|()| ok(client.producer("one-fenced")));
    cancel(holder.fence(0));
    assert_eq!(ok(holder.fence(0)).end, 0);
    assert_eq!(failure(other.append("refused")).0, ErrorKind::Fenced);
    cancel(holder.lift_fence(0));
    ok(holder.lift_fence(0));
    other.resume();
    assert_eq!(ok(other.append("admitted")).offset, 0);
}

#[test]
fn sends_allocate_nothing() {
    let producer = ok(connect().producer("one-counted"));
    ok(producer.append("first"));
    let before = ALLOCATIONS.get();
    for _ in 0..10_000 {
        ok(producer.send(Message::new("value").key("key").headers(&[Header::new("name", "value")])));
    }
    assert!(ALLOCATIONS.get() - before < 100); // a queue grows, and a wait needs a waker
    ok(producer.flush());
}

#[test]
fn records_leave_without_a_flush() {
    let producer = ok(connect().producer("one-streamed"));
    let mut consumer = ok(connect().consumer("one-streamed").follow());
    for count in [1, 63, 64, 65, 5000, 1] {
        (0..count).for_each(|_| ok(producer.send("")));
        (0..count).for_each(|_| assert!(ok(consumer.next()).is_some()));
    }
}

#[test]
fn threads_share_a_producer() {
    let client = connect();
    let producer = ok(client.producer("three-shared"));
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            (0..2_000_000).take_while(|_| !is_over.load(Ordering::Relaxed)).for_each(|_| ok(producer.send("")))
        });
        let senders = ["a", "b", "c"].map(|key| {
            let (producer, client) = (&producer, &client);
            scope.spawn(move || {
                let mut deliveries =
                    Vec::from_iter((0..100).map(|_| ok(producer.send_tracked(Message::new(key).key(key)))));
                ok(producer.flush()); // although another thread still sends
                let Poll::Ready(Ok(last)) = poll_once(deliveries.pop().unwrap()) else { panic!("no result") };
                let reader = client.consumer("three-shared").set("partitions", last.partition).set("from", last.offset);
                assert_eq!(ok(ok(reader).next()).map(text).unwrap(), key);
            })
        });
        let results = senders.map(|sender| sender.join());
        is_over.store(true, Ordering::Relaxed);
        assert!(results.iter().all(Result::is_ok));
    });
}

#[test]
fn dropping_the_last_handle_flushes() {
    let producer = ok(connect().producer("one-dropped"));
    let delivery = ok(producer.send_tracked("unflushed"));
    let start = Instant::now();
    drop(producer);
    let Poll::Ready(result) = poll_once(delivery) else { panic!("the drop has not waited") };
    assert!(result.is_ok() || start.elapsed() >= Duration::from_secs(2), "{result:?}");
}

#[test]
fn records_without_an_answer_are_in_doubt() {
    let [dropped, timed] =
        [LONG, Duration::from_secs(2)].map(|limit| ok(ok(builder().timeout(limit)).producer("one-doubted")));
    ok(dropped.append("first"));
    ok(timed.append("second"));
    let _silence = silence();
    let delivery = ok(dropped.send_tracked("abandoned"));
    ok(timed.send("late"));
    drop(dropped);
    assert_eq!(failure(delivery), (ErrorKind::Closed, true));
    assert_eq!(failure(timed.flush()), (ErrorKind::TimedOut, true));
}

#[test]
fn a_waker_may_call_and_drop_the_last_handles() {
    type Held = (Producer, Machine<Tally>, mpsc::Sender<()>);
    struct Task(Mutex<Option<Held>>);
    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            let (producer, machine, done) = self.0.lock().unwrap().take().unwrap();
            producer.resume();
            drop((machine, producer));
            done.send(()).unwrap();
        }
    }
    let (client, (done, has_woken)) = (connect(), mpsc::channel());
    let (producer, machine) = (ok(client.producer("one-woken")), ok(client.machine("three-woken", Tally::default())));
    drop(client);
    let silence = silence();
    let mut delivery = pin!(ok(producer.send_tracked("")));
    cancel(&mut delivery); // with a waker that the next one must replace
    let waker = Waker::from(Arc::new(Task(Mutex::new(Some((producer, machine, done))))));
    assert!(delivery.as_mut().poll(&mut task::Context::from_waker(&waker)).is_pending());
    drop(silence);
    has_woken.recv_timeout(LONG).unwrap();
}

/// Each poll of the client wakes the future, so this also notices another handle that spins.
#[track_caller]
fn assert_sleeps(future: impl Future) {
    let (mut future, mut polls) = (pin!(future), 0);
    let counted = poll_fn(|context| {
        polls += 1;
        future.as_mut().poll(context)
    });
    assert!(counted.wait_timeout(4 * SHORT).is_none());
    assert!(polls < 300, "{polls} polls");
}

#[test]
fn waits_do_not_spin() {
    let client = connect();
    fill(&client, "one-idle", &["job"]);
    let machine = ok(client.machine("three-idle", Tally::default()));
    ok(machine.submit(""));
    let mut member = ok(client.consumer("one-idle").group("workers").follow());
    let [mut holder, mut rival] = [(); 2].map(|()| ok(client.election("one-held").lease(Duration::from_secs(3))));
    ok(member.next());
    ok(holder.campaign());
    assert_sleeps(rival.campaign());
    assert_sleeps(holder.lost());
    let _silence = silence();
    assert_sleeps(member.commit());
    assert_sleeps(member.next());
    ok(holder.lost()); // without a datagram
}

#[test]
fn cancelled_reads_skip_nothing_and_positions_resume() {
    let client = connect();
    let (producer, mut consumer) = (ok(client.producer("one-read")), ok(client.consumer("one-read").follow()));
    for number in 0..50 {
        cancel(consumer.next());
        cancel(consumer.next_event());
        ok(producer.send(&number.to_string()));
        let record = iter::repeat_with(|| consumer.next().wait_timeout(Duration::from_micros(50))).flatten().next();
        assert_eq!(text(record.unwrap().unwrap().unwrap()), number.to_string());
    }
    ok(producer.append("later"));
    let offsets = consumer.positions().into_iter().map(|position| (position.partition, position.next));
    assert_eq!(rest(client.consumer("one-read").resume(consumer.log_id(), offsets)), ["later"]);
    assert_eq!(rest(client.consumer("one-read").last(2)), ["49", "later"]);
    assert_eq!(rest(client.consumer("one-read").since(UNIX_EPOCH)).len(), 51);
}

#[test]
fn members_mark_only_what_is_processed() {
    let client = connect();
    fill(&client, "one-marked", &["a", "b", "c", "d"]);
    let join = || ok(client.consumer("one-marked").group("workers").lease(5 * LONG).follow().notices());
    let mut member = join();
    assert_eq!(ok(member.next_event()), Some(Event::Gained { partition: 0, offset: 0 }));
    assert_eq!([(); 2].map(|()| text(ok(member.next()).unwrap())), ["a", "b"]);
    drop(member); // as after a failure at "b"
    let mut member = join();
    assert_eq!(text(ok(member.next()).unwrap()), "b");
    cancel(member.commit());
    cancel(member.leave());
    assert_eq!(text(ok(join().next()).unwrap()), "c");
}

#[test]
fn cancelled_transactions_add_nothing() {
    let client = connect();
    let mut transactor = ok(client.transactor().name("writer", "one-names"));
    cancel(transactor.begin());
    let mut transaction = ok(transactor.begin());
    let silence = silence(); // the transactor has yet to find the log
    cancel(transaction.send("one-added", "cancelled"));
    cancel(transaction.expect("one-added", 0, 99));
    cancel(transaction.hold_fence("one-added", 0, 99));
    drop(silence);
    ok(transaction.send("one-added", "kept"));
    _ = poll_once(transaction.id());
    _ = poll_once(transaction.flush());
    let id = ok(transaction.id());
    let parts = ok(transaction.commit());
    assert_eq!(
        parts.iter().find(|part| part.log == "one-added").map(|part| (part.offset, part.count)),
        Some((Some(0), 1))
    );
    _ = poll_once(transactor.settle());
    ok(transactor.settle());
    drop(client.outcome(&id).wait_timeout(Duration::from_millis(1)));
    assert_eq!((ok(client.outcome(&id)), transactor.in_doubt()), (Outcome::Committed, None));
    assert_eq!(rest(client.consumer("one-added")), ["kept"]);
}

#[test]
fn a_cancelled_commit_is_aborted_or_named() {
    let client = connect();
    let (mut transactor, mut committed, mut doubts) = (ok(client.transactor()), Vec::new(), 0);
    for number in 0..12 {
        let (mut transaction, value) = (ok(transactor.begin()), number.to_string());
        ok(transaction.send("one-committed", &value));
        ok(transaction.flush());
        let silence = (number == 0).then(silence);
        let result = transaction.commit().wait_timeout(Duration::from_micros(20 << number)).map(Result::unwrap);
        drop(silence);
        doubts += transactor.in_doubt().iter().count();
        if result.is_some() || transactor.in_doubt().is_some_and(|id| ok(client.outcome(id)) == Outcome::Committed) {
            committed.push(value);
        }
    }
    assert!(doubts > 0);
    assert_eq!(rest(client.consumer("one-committed")), committed);
}

#[test]
fn refused_calls_and_drops_abort_a_transaction() {
    let (client, log) = (connect(), "one-aborted");
    let mut transactor = ok(client.transactor());
    let automatic = ok(client.consumer(log).group("automatic"));
    let foreign = ok(connect().consumer(log).group("foreign").explicit_commits());
    for member in [Some(&automatic), Some(&foreign), None] {
        let mut transaction = ok(transactor.begin());
        ok(transaction.send(log, "aborted"));
        let refused = member.map(|member| transaction.consume(member));
        assert!(refused.unwrap_or_else(|| transaction.send("a\0b", "").wait()).is_err());
        assert_eq!(failure(transaction.commit()), (ErrorKind::Config, false));
    }
    ok(ok(transactor.begin()).send(log, "dropped"));
    assert_eq!(ok(ok(transactor.begin()).commit()), []);
    assert_eq!(rest(client.consumer(log)), [""; 0]);
}

#[test]
fn cancelled_elections_keep_no_lease() {
    let client = connect();
    let open = |name| ok(client.election("one-elected").name(name).lease(5 * LONG));
    let (mut first, mut second, mut observer) = (open("first"), open("second"), ok(client.election("one-elected")));
    for micros in [0, 100, 300, 1000, 3000, 10_000] {
        if first.campaign().wait_timeout(Duration::from_micros(micros)).is_some() {
            cancel(first.resign());
        }
        assert_eq!(first.lease_left(), None);
    }
    let epoch = ok(second.campaign()).epoch;
    cancel(second.lost());
    cancel(observer.observe());
    assert_eq!(ok(observer.observe()).map(|holder| (holder.name, holder.epoch)), Some(("second".into(), epoch)));
    assert_eq!(ok(ok(client.producer("one-elected").epoch(epoch)).append("")).offset, 0);
    cancel(second.resign());
    ok(first.campaign());
    drop(first);
    ok(second.campaign());
}

/// Keeps all commands. A command may also name a log for an output, or make the instance fail.
#[derive(Default)]
struct Tally {
    bytes: Vec<u8>,
    is_fragile: bool,
    panics: bool,
    failed_loads: usize,
    warnings: Option<mpsc::Sender<String>>,
    /// An apply or a load waits for the sender's drop.
    gate: Option<mpsc::Receiver<()>>,
}

impl StateMachine for Tally {
    fn apply(&mut self, command: &[u8], context: &mut Context<'_>) -> Vec<u8> {
        self.gate.iter().flatten().count();
        if let Some(log) = command.strip_prefix(b"emit ") {
            context.emit(&String::from_utf8_lossy(log), "before").unwrap();
            assert!(!self.panics, "half a command");
            context.emit(&String::from_utf8_lossy(log), "after").unwrap();
        }
        self.bytes.extend(command);
        self.bytes.len().to_string().into()
    }

    fn save(&self, output: &mut dyn Write) -> io::Result<()> {
        if self.is_fragile { Err(io::Error::other("fragile")) } else { output.write_all(&self.bytes) }
    }

    fn load(&mut self, input: &mut dyn BufRead) -> io::Result<()> {
        self.bytes.clear();
        self.gate.iter().flatten().count();
        input.read_to_end(&mut self.bytes).inspect_err(|_| self.failed_loads += 1)?;
        if self.is_fragile { Err(io::Error::other("fragile")) } else { Ok(()) }
    }

    fn on_warning(&self, warning: &quorate::Error) {
        self.warnings.iter().for_each(|sender| _ = sender.send(warning.to_string()));
    }
}

fn fragile() -> Tally {
    Tally { is_fragile: true, ..Tally::default() }
}

fn bytes_of(machine: &Machine<Tally>) -> Vec<u8> {
    ok(machine.read(|tally| tally.bytes.clone()))
}

#[test]
fn machines_apply_cancelled_commands_once() {
    let machine = ok(connect().machine("three-cancelled", Tally::default()));
    ok(machine.submit("a"));
    let silence = silence();
    cancel(machine.submit("b"));
    cancel(machine.submit_once("sender", 1, "c"));
    let mut delivery = ok(machine.send("d"));
    cancel(&mut delivery);
    cancel(machine.read(|_| "cancelled"));
    cancel(machine.ended());
    drop(silence);
    assert_eq!((ok(delivery), ok(machine.submit_once("sender", 1, "c"))), (b"4".into(), b"3".into()));
    assert!(panic::catch_unwind(panic::AssertUnwindSafe(|| ok(machine.read(|_| panic!("in a read"))))).is_err());
    assert_eq!(bytes_of(&machine), b"abcd");
    _ = poll_once(machine.close());
    ok(machine.ended());
    assert_eq!(failure(machine.submit("e")), (ErrorKind::Closed, false));
}

#[test]
fn machines_take_no_command_that_is_cancelled_without_room() {
    let machine = ok(connect().machine("three-full", Tally::default()));
    ok(machine.submit(""));
    let (silence, command) = (silence(), vec![b'x'; 100_000]);
    let taken = (0..10_000).take_while(|_| poll_once(machine.send(&command)).is_ready()).count();
    drop(silence);
    assert_eq!(ok(machine.submit("")), (taken * command.len()).to_string().as_bytes());
}

#[test]
fn machines_keep_the_lease_during_a_slow_apply() {
    let (opener, gate) = mpsc::channel();
    let tally = Tally { gate: Some(gate), ..Tally::default() };
    let machine = ok(connect().machine("three-slow", tally).lease(Duration::from_secs(2)));
    wait_for(|| machine.is_elected());
    let (epoch, mut delivery) = (machine.status().unwrap().epoch, ok(machine.send("slow")));
    let early = (&mut delivery).wait_timeout(Duration::from_secs(3));
    let status = (machine.is_elected(), machine.status().unwrap().epoch);
    drop(opener);
    assert_eq!((early.is_none(), status, ok(delivery)), (true, (true, epoch), b"4".into()));
}

#[test]
fn machines_undo_a_panic_and_publish_no_half_command() {
    let client = connect();
    let machine = ok(client.machine("three-panicking", Tally { panics: true, ..Tally::default() }));
    ok(machine.submit("kept"));
    let error = machine.submit("emit one-outputs").wait().unwrap_err();
    assert_eq!((error.kind(), error.is_in_doubt()), (ErrorKind::Aborted, false));
    assert!(error.to_string().contains("half a command"), "{error}");
    assert_eq!(bytes_of(&machine), b"kept");
    let sound = ok(client.machine("three-panicking", Tally::default()));
    ok(sound.submit("emit one-outputs"));
    assert_eq!(
        [failure(machine.ended()), failure(machine.read(|_| ())), failure(machine.submit(""))],
        [(ErrorKind::Corrupt, false); 3]
    );
    let mut outputs = ok(client.consumer("one-outputs").follow());
    assert_eq!([(); 2].map(|()| text(ok(outputs.next()).unwrap())), ["before", "after"]);
}

/// Refuses the command "no", and keeps the version of each other one.
#[derive(Default)]
struct Versions(Vec<u8>);

impl StateMachine for Versions {
    fn apply(&mut self, command: &[u8], context: &mut Context<'_>) -> Vec<u8> {
        if command == b"no" {
            return context.refuse("never");
        }
        self.0.extend(context.version().to_string().bytes());
        self.0.clone()
    }

    fn on_query(&self, request: &[u8]) -> quorate::Result<Vec<u8>> {
        let length = *request.first().ok_or(quorate::Error::refused("empty"))?;
        Ok(self.0[..length.into()].to_vec())
    }

    fn frozen_copy(&self) -> Option<quorate::FrozenCopy> {
        let copy = self.0.clone();
        Some(Box::new(move |output| output.write_all(&copy)))
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        unreachable!("the copy saves")
    }

    fn load(&mut self, input: &mut dyn BufRead) -> io::Result<()> {
        self.0.clear();
        input.read_to_end(&mut self.0).map(drop)
    }
}

#[test]
fn callers_get_results_refusals_and_answers() {
    let machine = ok(connect().machine("three-called", Versions::default()).versions(1..=2));
    let caller = ok(connect().caller("three-called"));
    assert_eq!([ok(caller.submit("")), ok(caller.query([1]))], [b"2"; 2]);
    let errors = [failure(caller.submit("no")), failure(machine.submit("no")), failure(caller.query(""))];
    assert_eq!((errors, failure(caller.query([9]))), ([(ErrorKind::Refused, false); 3], (ErrorKind::Aborted, false)));
    machine.request_snapshot().unwrap();
    wait_for(|| machine.status().is_ok_and(|status| status.snapshot != 0));
    assert_eq!(ok(ok(connect().machine("three-called", Versions::default()).versions(2..=2)).submit("")), b"22");
    ok(caller.close());
    assert_eq!(failure(caller.query("")), (ErrorKind::Closed, false));
}

#[test]
fn machines_publish_the_command_that_a_close_overtakes() {
    let (opener, gate) = mpsc::sync_channel(0);
    let machine = ok(connect().machine("three-closed", Tally { gate: Some(gate), ..Tally::default() }).lease(LONG));
    wait_for(|| machine.is_elected());
    let delivery = ok(machine.send("emit one-last"));
    opener.send(()).unwrap(); // the apply has begun
    cancel(machine.close());
    drop(opener);
    ok(delivery);
    ok(machine.ended());
    assert_eq!(rest(connect().consumer("one-last")), ["before", "after"]);
}

#[test]
fn machines_hand_over_when_dropped() {
    let before = threads_and_descriptors();
    for _ in 0..2 {
        let machine = ok(connect().machine("three-dropped", Tally::default()).lease(5 * LONG));
        wait_for(|| machine.is_elected());
        ok(machine.submit("emit one-left"));
    }
    wait_for(|| threads_and_descriptors() == before);
    assert_eq!(rest(connect().consumer("one-left")), ["before", "after", "before", "after"]);
}

/// Applies a command, and waits for a snapshot that has it.
fn save_more(machine: &Machine<Tally>) {
    ok(machine.submit("more"));
    ok(machine.read(|_| ())); // The result comes before the status counts its command.
    machine.request_snapshot().unwrap();
    wait_for(|| machine.status().is_ok_and(|status| status.snapshot == status.applied));
}

#[test]
fn machines_outlive_a_failed_save_and_end_without_a_snapshot_to_load() {
    let (client, log) = (connect(), "three-failing");
    let (sender, warnings) = mpsc::channel();
    let warned = || Tally { warnings: Some(sender.clone()), ..fragile() };
    let saver = ok(client.machine(log, warned()));
    ok(saver.submit("first"));
    saver.request_snapshot().unwrap();
    assert!(warnings.recv_timeout(LONG).unwrap().contains("failed to save: fragile"));
    ok(saver.submit("second"));
    ok(saver.close());
    let sound = ok(client.machine(log, Tally::default()));
    (0..2).for_each(|_| save_more(&sound));
    assert!(ok(client.machine(log, warned())).ended().wait().unwrap_err().to_string().contains("failed to load"));
    assert!(warnings.try_iter().any(|warning| warning.contains("cannot load the latest snapshot")));
}

#[test]
fn machines_load_again_if_their_snapshot_is_trimmed() {
    let (client, log) = (connect(), "three-saved");
    let machine = ok(client.machine(log, Tally::default()).set("snapshot_bytes", 1 << 30));
    (0..160).for_each(|number| _ = ok(machine.send(vec![number; 100_000]))); // more than a load reads ahead
    save_more(&machine);
    let (opener, gate) = mpsc::sync_channel(0);
    let late = ok(client.machine(log, Tally { gate: Some(gate), ..Tally::default() }));
    opener.send(()).unwrap(); // the load has begun
    (0..3).for_each(|_| save_more(&machine));
    let mut read = pin!(late.read(|tally| (tally.bytes.clone(), tally.failed_loads)));
    cancel(&mut read);
    drop(opener);
    let (bytes, failed_loads) = ok(read);
    assert_eq!((bytes == bytes_of(&machine), failed_loads), (true, 1));
}
