//! The Rust driver of the shared scenarios: see ../../README.md.
//! Its first argument is `blocking`, or `async` for a task of Tokio's threaded runtime.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::{Display, Write as _};
use std::io::{self, BufRead, Write};
use std::str::FromStr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use quorate::*;

enum Refusal {
    Error(Error),
    WaitIsOver,
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        Self::Error(error)
    }
}

type Answer<T = String> = Result<T, Refusal>;

fn print(answer: Answer) {
    match answer {
        Ok(words) => println!("{}", format!("ok {words}").trim_end()),
        Err(Refusal::WaitIsOver) => println!("error 5 sure the wait is over"),
        Err(Refusal::Error(error)) => {
            let doubt = if error.is_in_doubt() { "doubt" } else { "sure" };
            println!("error {} {doubt} {}", error.code().unwrap_or(-1), error.to_string().replace('\n', " "));
        }
    }
}

fn number<T: FromStr>(word: &str) -> T {
    word.parse().unwrap_or_else(|_| panic!("{word} is no number"))
}

fn bytes(word: &str) -> Vec<u8> {
    (1..word.len()).step_by(2).map(|at| u8::from_str_radix(&word[at..at + 2], 16).unwrap()).collect()
}

fn hex(bytes: &[u8]) -> String {
    let mut word = String::from("x");
    bytes.iter().for_each(|byte| write!(word, "{byte:02x}").unwrap());
    word
}

fn ns(time: Option<SystemTime>) -> u128 {
    time.map_or(0, |time| time.duration_since(UNIX_EPOCH).unwrap().as_nanos())
}

fn pair(first: impl Display, second: impl Display) -> String {
    format!("{first} {second}")
}

/// The words of a `RECORD`, as bytes that a message can borrow.
struct Fields<'a>(&'a [&'a str], Vec<Vec<u8>>);

impl<'a> Fields<'a> {
    fn new(words: &'a [&'a str]) -> Self {
        Self(words, words[1..3].iter().chain(&words[4..]).map(|word| bytes(word)).collect())
    }

    fn headers(&self) -> Vec<Header<'_>> {
        self.1[2..].chunks(2).map(|pair| Header::new(&pair[0], &pair[1])).collect()
    }

    fn message(&'a self, headers: &'a [Header<'a>]) -> Message<'a> {
        let time = UNIX_EPOCH + Duration::from_nanos(number(self.0[3]));
        let message = Message::new(&self.1[1]).headers(headers).timestamp(time);
        let message = if self.0[0] == "-" { message } else { message.partition(number(self.0[0])) };
        if self.0[1] == "-" { message } else { message.key(&self.1[0]) }
    }
}

struct Store {
    name: String,
    values: BTreeMap<String, String>,
}

impl Store {
    fn get(&self, key: &str) -> String {
        self.values.get(key).cloned().unwrap_or_default()
    }

    fn set(&mut self, key: &str, value: impl Display) -> String {
        self.values.insert(key.into(), value.to_string());
        value.to_string()
    }
}

impl StateMachine for Store {
    fn apply(&mut self, command: &[u8], context: &mut Context<'_>) -> Vec<u8> {
        let mut result = String::new();
        match Vec::from_iter(String::from_utf8_lossy(command).split(' '))[..] {
            ["put", key, value] => result = self.values.insert(key.into(), value.into()).unwrap_or_default(),
            ["get", key] => result = self.get(key),
            ["add", key, count] => result = self.set(key, self.get(key).parse().unwrap_or(0) + number::<i64>(count)),
            ["stamp", key] => result = self.set(key, format!("{}:{}", context.offset(), ns(Some(context.time())))),
            ["emit", log, value] => context.emit(log, value).unwrap(),
            ["timer", ms] => context.set_timer(Some(context.time() + Duration::from_millis(number(ms)))),
            ["differ", name] if name == self.name => _ = self.set("differs", "yes"),
            ["fail", name] if name == self.name => panic!("the command says so"),
            _ => {}
        }
        result.into()
    }

    fn on_timer(&mut self, context: &mut Context<'_>) {
        self.apply(b"add timers 1", context);
    }

    fn digest(&self) -> Option<u64> {
        Some(self.values.len() as u64)
    }

    fn save(&self, output: &mut dyn Write) -> io::Result<()> {
        self.values.iter().try_for_each(|(key, value)| writeln!(output, "{key} {value}"))
    }

    fn load(&mut self, input: &mut dyn BufRead) -> io::Result<()> {
        self.values.clear();
        for line in input.lines() {
            let line = line?;
            let (key, value) = line.split_once(' ').ok_or(io::ErrorKind::InvalidData)?;
            self.set(key, value);
        }
        Ok(())
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Style {
    Blocking,
    Async,
}

impl Style {
    async fn finish<T>(self, future: impl IntoFuture<Output = Result<T>>) -> Answer<T> {
        Ok(if self == Self::Blocking { future.wait() } else { future.await }?)
    }

    async fn within<T>(self, wait: &str, future: impl Future<Output = Result<T>>) -> Answer<T> {
        let limit = Duration::from_micros(number(wait));
        let result = match self {
            Self::Blocking => future.wait_timeout(limit),
            Self::Async => tokio::time::timeout(limit, future).await.ok(),
        };
        Ok(result.ok_or(Refusal::WaitIsOver)??)
    }

    async fn line(self) -> Option<String> {
        let read = || io::stdin().lines().next().map(Result::unwrap);
        if self == Self::Blocking { read() } else { tokio::task::spawn_blocking(read).await.unwrap() }
    }
}

#[derive(Default)]
struct Objects {
    producer: Option<Producer>,
    deliveries: VecDeque<Delivery<Stored>>,
    consumer: Option<Consumer>,
    is_member: bool,
    record: Option<Record>,
    transactor: Option<Transactor>,
    election: Option<Election>,
    machine: Option<Machine<Store>>,
}

fn open<T>(object: &mut Option<T>) -> &mut T {
    object.as_mut().expect("the object is open")
}

impl Objects {
    async fn run(&mut self, style: Style, client: &Client, words: &[&str]) -> Answer {
        match *words {
            ["close", kind] => style.finish(self.close(kind)).await?,

            ["producer", log] => self.producer = Some(style.finish(client.producer(log)).await?),
            ["send", ref record @ ..] => {
                let fields = Fields::new(record);
                let headers = fields.headers();
                let sent = open(&mut self.producer).send_tracked(fields.message(&headers));
                self.deliveries.push_back(style.finish(sent).await?);
            }
            ["send-at", partition, offset, ref values @ ..] => {
                let values = Vec::from_iter(values.iter().map(|word| bytes(word)));
                let batch = Vec::from_iter(values.iter().map(Message::new));
                let sent = open(&mut self.producer).send_at(number(partition), number(offset), &batch);
                self.deliveries.push_back(style.finish(sent).await?);
            }
            ["result", wait] => {
                let result = style.within(wait, &mut self.deliveries[0]).await;
                if !matches!(result, Err(Refusal::WaitIsOver)) {
                    self.deliveries.pop_front();
                }
                return result.map(|stored| pair(stored.partition, stored.offset));
            }
            ["flush"] => style.finish(open(&mut self.producer).flush()).await?,
            ["resume"] => open(&mut self.producer).resume(),
            ["fence", partition] => {
                let fence = style.finish(open(&mut self.producer).fence(number(partition))).await?;
                return Ok(pair(fence.epoch, fence.end));
            }
            ["lift", partition] => style.finish(open(&mut self.producer).lift_fence(number(partition))).await?,
            ["trim", log, partition, before] => {
                style.finish(client.trim(log, number(partition), number(before))).await?
            }
            ["exit"] => std::process::exit(7),
            ["flood", count, size] => {
                let (producer, value) = (open(&mut self.producer), vec![0; number(size)]);
                for _ in 0..number::<u64>(count) {
                    style.finish(producer.send(&value)).await?;
                }
                style.finish(producer.flush()).await?;
            }

            ["consumer", log, from, end] => {
                let builder = client.consumer(log);
                let builder = if from == "end" { builder.from_end() } else { builder };
                let builder = if end == "follow" { builder.follow() } else { builder };
                (self.consumer, self.is_member) = (Some(style.finish(builder).await?), false);
            }
            ["member", log, group, commits, end] => {
                let builder = client.consumer(log).group(group);
                let builder = if commits == "explicit" { builder.explicit_commits() } else { builder };
                let builder = if end == "follow" { builder.follow() } else { builder };
                (self.consumer, self.is_member) = (Some(style.finish(builder).await?), true);
            }
            ["next", wait] => {
                self.record = style.within(wait, open(&mut self.consumer).next()).await?;
                return Ok(self.record.as_ref().map(describe).unwrap_or_default());
            }
            ["mark"] => open(&mut self.consumer).mark(open(&mut self.record))?,
            ["commit-marks"] => style.finish(open(&mut self.consumer).commit()).await?,

            ["transactor", "-", _] => self.transactor = Some(style.finish(client.transactor()).await?),
            ["transactor", name, log] => {
                self.transactor = Some(style.finish(client.transactor().name(name, log)).await?);
            }
            ["abort"] => {}

            ["election", log, name, lease] => {
                let builder = client.election(log).name(name).lease(Duration::from_millis(number(lease)));
                self.election = Some(style.finish(builder).await?);
            }
            ["campaign", wait] => {
                let fence = style.within(wait, open(&mut self.election).campaign()).await?;
                return Ok(pair(fence.epoch, fence.end));
            }
            ["holds"] => return Ok(yes(open(&mut self.election).lease_left().is_some())),
            ["await-loss", wait] => style.within(wait, open(&mut self.election).lost()).await?,
            ["resign"] => style.finish(open(&mut self.election).resign()).await?,
            ["observe", wait] => {
                let holder = style.within(wait, open(&mut self.election).observe()).await?;
                return Ok(holder.map(|holder| pair(holder.name, holder.epoch)).unwrap_or_default());
            }

            ["machine", log, name, lease, snapshot_bytes, candidate] => {
                let builder = client.machine(log, Store { name: name.into(), values: BTreeMap::new() });
                let builder = builder.name(name).lease(Duration::from_millis(number(lease)));
                let builder = builder.set("snapshot_bytes", snapshot_bytes).set("candidate", candidate);
                self.machine = Some(style.finish(builder).await?);
            }
            ["submit", wait, sender, sequence, ref command @ ..] => {
                let (machine, command) = (open(&mut self.machine), command.join(" "));
                return Ok(hex(&match sender {
                    "-" => style.within(wait, machine.submit(command)).await?,
                    _ => style.within(wait, machine.submit_once(sender, number(sequence), command)).await?,
                }));
            }
            ["read", wait, key] => {
                let key = key.to_owned();
                let value = style.within(wait, open(&mut self.machine).read(move |store| store.get(&key))).await?;
                return Ok(hex(value.as_bytes()));
            }
            ["snapshot"] => open(&mut self.machine).request_snapshot()?,
            ["status"] => {
                let machine = open(&mut self.machine);
                let Status { applied, end, snapshot, epoch, .. } = machine.status()?;
                return Ok(format!("{applied} {end} {snapshot} {epoch} {}", yes(machine.is_elected())));
            }
            ["await-end", wait] => style.within(wait, open(&mut self.machine).ended()).await?,
            _ => panic!("unknown command {words:?}"),
        }
        Ok(String::new())
    }

    async fn close(&mut self, kind: &str) -> Result<()> {
        match kind {
            "producer" if self.producer.is_some() => {
                self.deliveries.clear();
                self.producer.take().unwrap().flush().await
            }
            "consumer" => match self.consumer.take() {
                Some(member) if self.is_member => member.leave().await,
                _ => Ok(()),
            },
            "transactor" if self.transactor.is_some() => self.transactor.take().unwrap().settle().await,
            "election" if self.election.is_some() => self.election.take().unwrap().resign().await,
            "machine" if self.machine.is_some() => self.machine.take().unwrap().close().await,
            _ => Ok(()),
        }
    }

    /// A transaction borrows its transactor, so it takes the lines until its end. Returns the last answer.
    async fn transact(&mut self, style: Style, client: &Client) -> Answer {
        let mut transactor = self.transactor.take().expect("the transactor is open");
        let mut is_closed = false;
        let lines = async {
            let mut transaction = style.finish(transactor.begin()).await?;
            print(Ok(String::new()));
            while let Some(line) = style.line().await {
                let words = Vec::from_iter(line.split(' '));
                let result = match words[..] {
                    ["commit"] => return style.finish(transaction.commit()).await.map(drop),
                    ["abort"] | ["close", "transactor"] => {
                        is_closed = words[0] == "close";
                        break;
                    }
                    ["add", log, ref record @ ..] => {
                        let fields = Fields::new(record);
                        style.finish(transaction.send(log, fields.message(&fields.headers()))).await
                    }
                    ["expect", log, partition, offset] => {
                        style.finish(transaction.expect(log, number(partition), number(offset))).await
                    }
                    ["hold-fence", log, partition, epoch] => {
                        style.finish(transaction.hold_fence(log, number(partition), number(epoch))).await
                    }
                    ["consume"] => transaction.consume(open(&mut self.consumer)).map_err(Refusal::from),
                    _ => {
                        print(self.run(style, client, &words).await);
                        continue;
                    }
                };
                print(result.map(|()| String::new()));
            }
            Ok(())
        };
        let result = lines.await;
        self.transactor = (!is_closed).then_some(transactor);
        result.map(|()| String::new())
    }
}

fn yes(is_so: bool) -> String {
    if is_so { "yes" } else { "no" }.into()
}

fn describe(record: &Record) -> String {
    let (key, value) = (record.key.as_deref().map_or("-".into(), hex), hex(&record.value));
    let (offset, partition, appended, time) =
        (record.offset, record.partition, ns(record.append_time), ns(record.timestamp));
    let headers =
        String::from_iter(record.headers.iter().map(|(name, value)| format!(" {} {}", hex(name), hex(value))));
    format!("{offset} {appended} {partition} {key} {value} {time}{headers}")
}

async fn serve(style: Style, arguments: Vec<String>) {
    let builder = match &arguments[..] {
        [endpoints, cluster, timeout_ms] => {
            Client::connect().endpoints(endpoints).cluster(cluster).set("timeout_ms", timeout_ms)
        }
        _ => Client::connect(),
    };
    let client = match style.finish(builder).await {
        Ok(client) => client,
        Err(refusal) => return print(Err(refusal)),
    };
    print(Ok(String::new()));
    let mut objects = Objects::default();
    while let Some(line) = style.line().await {
        print(match &Vec::from_iter(line.split(' '))[..] {
            ["begin"] => objects.transact(style, &client).await,
            words => objects.run(style, &client, words).await,
        });
    }
}

fn main() {
    let arguments = std::env::args().skip(2).collect();
    if std::env::args().nth(1).as_deref() == Some("blocking") {
        return serve(Style::Blocking, arguments).wait();
    }
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_time().build().unwrap();
    runtime.block_on(runtime.spawn(serve(Style::Async, arguments))).unwrap();
}
