//! The loads through the Rust binding. ../../README.md describes the arguments and the output.

use quorate::{Client, Consumer, Context, Message, StateMachine, Wait};
use std::io::{self, BufRead, Write};
use std::time::{Duration, UNIX_EPOCH};

#[derive(Clone, Copy, Default)]
struct Tally {
    count: usize,
    bytes: usize,
}

impl Tally {
    fn add(&mut self, value: &[u8]) {
        self.count += 1;
        self.bytes += value.len();
    }

    fn consume(&mut self, consumer: &mut Consumer, limit: usize) -> quorate::Result<()> {
        consumer.iter().take(limit).try_for_each(|record| record.map(|record| self.add(&record.value)))
    }
}

impl StateMachine for Tally {
    fn apply(&mut self, command: &[u8], _: &mut Context) -> Vec<u8> {
        self.add(command);
        Vec::new()
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn load(&mut self, _: &mut dyn BufRead) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

fn message(value: &[u8], is_keyed: bool) -> Message<'_> {
    if is_keyed { Message::new(value).key(&value[6..14]) } else { Message::new(value) }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let [_, row, log, path, keying] = &std::env::args().collect::<Vec<_>>()[..] else { Err("wrong arguments")? };
    let text = std::fs::read_to_string(path)?;
    let values: Vec<_> = text.lines().map(str::as_bytes).collect();
    let is_keyed = keying == "keyed";
    let client = Client::connect().wait()?;
    let open_machine = || client.machine(log, Tally::default()).set("candidate", "no").wait();
    let producer = (row == "append").then(|| client.producer(log).wait()).transpose()?;
    let machine = (row == "command").then(open_machine).transpose()?;
    let mut transactor = client.transactor().wait()?;

    for line in io::stdin().lines() {
        let (line, mut handled) = (line?, Tally::default());
        match (row.as_str(), &producer, &machine) {
            ("append", Some(producer), _) => {
                for &value in &values {
                    producer.send(message(value, is_keyed)).wait()?;
                    handled.add(value);
                }
                producer.flush().wait()?;
            }
            ("read", ..) => handled.consume(&mut client.consumer(log).wait()?, usize::MAX)?,
            ("group", ..) => {
                let mut member = client.consumer(log).group(&line).wait()?;
                handled.consume(&mut member, usize::MAX)?;
                member.commit().wait()?;
                member.leave().wait()?;
            }
            ("transaction", ..) => {
                for batch in values.chunks(10) {
                    let mut transaction = transactor.begin().wait()?;
                    for &value in batch {
                        transaction.send(log, message(value, is_keyed)).wait()?;
                        handled.add(value);
                    }
                    transaction.commit().wait()?;
                }
            }
            ("search", ..) => {
                let since = UNIX_EPOCH + Duration::from_nanos(line.parse()?);
                for _ in &values {
                    handled.consume(&mut client.consumer(log).since(since).wait()?, 1)?;
                }
            }
            ("command", _, Some(machine)) => {
                let before = machine.read(|state| *state).wait()?;
                let mut last = None;
                for value in &values {
                    last = Some(machine.send(value).wait()?);
                }
                last.ok_or("no records")?.wait()?;
                let after = machine.read(|state| *state).wait()?;
                handled = Tally { count: after.count - before.count, bytes: after.bytes - before.bytes };
            }
            ("catch-up", ..) => handled = open_machine()?.read(|state| *state).wait()?,
            _ => Err("unknown row")?,
        }
        println!("{} {}", handled.count, handled.bytes);
    }
    Ok(())
}
