quorate(1)

# NAME

quorate - the command line of Quorate, a durable replicated log

# SYNOPSIS

*quorate* [_OPTION_...] _COMMAND_ [_ARGUMENT_...]

# DESCRIPTION

*quorate* appends records to the logs of a cluster and reads them. It shows the state of the cluster and of this machine, and it changes the cluster's
logs, nodes, members and access rights. Only *setup*, and commands that change a packaged node's files or units, need root.

# WHICH CLUSTER

A command takes the cluster from the first of these that is set:

. the options on the command line: *--config*, *--endpoints* with *--cluster*, or *--api*
. *--context*, then _$QUORATE_CONTEXT_: a cluster that you saved with *quorate context add*
. _$QUORATE_CONFIG_
. _./quorate.ini_
. the context in use (*quorate context use*)
. your *quorate dev*, while it runs in its usual directory
. _/etc/quorate/quorate.ini_

_$QUORATE_API_ selects only the control daemon, and overrides the daemon of the context in use. If nothing else names a cluster, this variable is enough.

If both a _./quorate.ini_ and a context in use exist, the command reports that it uses the file. An error message ends with the name of the cluster and
the setting that selected it. Destructive commands, such as *log delete*, *log trim*, *member remove* and *cluster upgrade*, print
that before they start.

# CREDENTIALS

A secured cluster requires credentials. A command uses the first of these that exists:

. the file in *--credentials* or _$QUORATE_CREDENTIALS_, such as one from *client create --write*
. your login: _~/.config/quorate/credentials/CLUSTER_, written by *quorate login*
. the cluster's key, if you can read the key file of the configuration: you are an admin then
. the local credential, which a node of this machine gives to its own user and to root; on a daemon's Unix socket, your uid

A command sends credentials only to the daemons that their file names, and proof of the key only to the daemons of its configuration. It sends neither to another
machine without TLS: use *https* and *--ca*, or *ssh -L*. A credentials file that names daemons is enough to find the cluster. *quorate whoami* shows your subject.

Commands that query the state of the nodes, such as *status*, *log describe* and *member*, need *read* on *nodes*.

No command takes a password, a secret or a token as an argument. They come from a prompt, from standard input, or from a file.

# OPTIONS OF EVERY COMMAND

These options can come before or after the command's name; a value after the name replaces one before it.
If an option takes one value and is given two, the command warns, and uses the last.

*-c*, *--config*=_FILE_
	The configuration file of the cluster.

*--endpoints*=_HOST:PORT_[,...]
	The nodes to contact, instead of those in the configuration. One reachable node is enough. Put an IPv6 address in brackets:
	*[fd00::1]:7100*. If a name has IPv4 and IPv6 addresses, the command tries the first of each.

*--cluster*=_NAME_
	The cluster's name, with *--endpoints*.

*--context*=_NAME_
	A cluster that you saved with *quorate context add*. Other options that name a cluster override it.

*--api*=_URL_
	A control daemon: *http://HOST:PORT*, *https://...*, _HOST:PORT_ or the path of its Unix socket. Separate several with commas, and put an
	IPv6 address in brackets. This option is enough to find a cluster, because the daemon knows the nodes' addresses. Without it, a command that needs a daemon
	tries the daemons of this machine first, then the _control_ addresses of the configuration. With *--endpoints*, it tries each endpoint's port + 80.

*--ca*=_FILE_
	Check the certificates of control daemons against the authorities in this PEM file instead of the system's. An address without
	a scheme then means *https://*.

*--credentials*=_FILE_
	Act as the subject of this file. See *CREDENTIALS*.

*-o*, *--output*=*table*|*json*|*csv*
	The output format. Default *table*. *read* and the commands that list can print CSV. Its first line names the columns, figures are exact, a list of nodes is one
	field with spaces, and an unknown value is empty. Text that a spreadsheet would evaluate, such as _=1+1_, gets a leading apostrophe.

*--timeout*=_TIME_
	How long to wait for an answer, in seconds (_2.5_) or with a unit (_500ms_, _2m_). The default is 1 second for *status*, *log* and *member list*, and
	30 seconds for *append* and *read*, including retries. A change of members fails after this long without progress; default 30 seconds.

*-w*, *--watch*
	For *status*, *archive status*, *describe*, *service top*, and the lists of groups, consumer groups, logs, members, nodes, operations, services and transactions: print again every second, until
	interrupted. With *-o json*, print one value per line.

*-?*, *--help*
	Print the help of a command, like *quorate help* _COMMAND_.

*-V*, *--version*
	Print the version.

# COMMANDS

*quorate help* _COMMAND_ prints the same text. *DETAILS* says more about many commands and options.

; scripts/check-manual --fix writes the rest of this section.

## status

Show the nodes, the groups, the latency of each stage, and what was dropped.

*-w*, *--watch*
	Again every second, until interrupted.

Exits with 3, and says what helps, when a node is unreachable, a log has no leader, a replica is behind, has diverged or does not follow its leader, a disk fails, or the archive fails or is damaged.

Examples:

```
quorate status --watch
quorate status -o json | jq '.groups[] | {log, leader}'
```

## top

Show the cluster live: records per second, the latency of each stage, and how far the slowest replica of each log is behind. It needs no control daemon.

Keys: q quits; r sorts the logs by records per second, l by lag, n by number.

For programs there is 'quorate status --watch -o json'.

Example:

```
quorate top
```

## events

Show the changes to the cluster, each with its subject and outcome: the newest events, or all from an offset on.

*--from*=_OFFSET_
	Begin with this one.

*-f*, *--follow*
	Wait for new ones, until interrupted.

*--steps*
	Also show the progress of operations.

The table omits the progress of operations; JSON and CSV have all events. With -o json, each event is an object on a line of its own.

Examples:

```
quorate events --follow
quorate events --from 0 -o json | jq 'select(.outcome.accepted | not)'
```

## group list

List the consensus groups: leader, voters, and the lag of the slowest member.

*-w*, *--watch*
	Again every second, until interrupted.

A group is 'degraded' while a member is unreachable or damaged: it works, but survives fewer failures.

Examples:

```
quorate group list --watch
quorate group list -o csv
```

## group describe GROUP|LOG/PARTITION

Show the replicas of one group, given by its number or as LOG/PARTITION.

*-w*, *--watch*
	Again every second, until interrupted.

Examples:

```
quorate group describe events/0
quorate group describe 3 -o json
```

## append LOG[/PARTITION] [FILE]

Append the lines of a file, or of standard input, to a log. Each line is a record.

*-0*, *--null*
	Records end with NUL instead of a newline.

*--acks*
	Print each acknowledgement when it arrives.

*--epoch*=_N_
	Append only while this epoch of an election or a fence lasts.

*--expect-offset*=_N_
	Store the whole input at offset N, or nothing.

*--fence*
	Take the partition's fence, which refuses all other writers.

*-f*, *--file*=_FILE_
	The same as FILE; '-': standard input.

*-H*, *--header*=_NAME=VALUE_
	Add this header to every record; can be repeated.

*-i*, *--input*=_lines|json_
	The format of the input; default lines.

*--key-field*=_NAME_
	Each line is a JSON object, and this member is its key.

*-k*, *--key*=_KEY_
	Give every record this key.

*-K*, *--key-separator*=_TEXT_
	Each line is a key, this text, and a value; '\\t' is a tab.

*--lift-fence*
	Lift the partition's fence, so that all may write again.

*-p*, *--partition*=_P_
	One partition of the log: the same as LOG/P.

*--raw*
	Keep each record's newline (or NUL) in the record.

*--retry*=_SECONDS|forever_
	How long to outlast an outage; default 30.

*--timestamp*=_TIME_
	Give every record this timestamp: now, RFC 3339 or @SECONDS.

*-w*, *--window*=_N_
	Keep at most N records unacknowledged; default: as many as fit.

A line may hold any bytes. The record does not include the newline; 'read' prints one after each record. With --raw the newline stays in the record, and 'read --raw' returns the exact bytes of the input.

If the log has several partitions and you name none, records with the same key go to the same partition, in order. Records without a key go to each partition in turn.

\--input json reads what 'read -o json' prints: an object per line with "data", and optionally "key", "headers" and "timestamp".

A line that is too long or malformed ends the command. The error names the line, and all earlier lines are in the log.

\--expect-offset stores the whole input at that offset, or nothing. --fence shuts out all other writers of the partition, until the next --fence or --lift-fence. A writer that a condition or a fence refuses exits with 4.

\--acks prints a line for every acknowledgement, in the order of the input: the offset of the first record, and the number of records that became durable with it. With several partitions, it prints PARTITION:OFFSET, the number, and the first line's number.

Examples:

```
quorate append events /var/log/syslog
echo paid | quorate append orders --key ada --header source=shop
printf 'ada:paid\\nbob:open\\n' | quorate append orders --key-separator :
journalctl -f -o json | quorate append logs --key-field _SYSTEMD_UNIT --retry forever
quorate read orders -o json | quorate append copy --input json
echo paid | quorate append orders/0 --expect-offset 42
quorate append backup --raw <dump.bin
```

## read LOG[/PARTITION]

Print the records of a log, one per line.

*-0*, *--null*
	End records with NUL instead of a newline.

*--from*=_OFFSET|start|end_
	Where to start; default start, the first record kept.

*-f*, *--follow*
	Wait for new records, until interrupted.

*-g*, *--consumer-group*=_NAME_
	Read as a member of this group, and commit what is written out.

*--idle*=_SECONDS_
	With --follow: stop after so long without a record.

*-k*, *--key*=_KEY_
	Print only the records with this key.

*--last*=_N_
	Start at the N newest records.

*--lease*=_SECONDS_
	The group replaces a member that is silent for so long; default 10.

*-n*, *--count*=_N_
	Stop after N records.

*--offsets*
	The same as --show offset.

*-p*, *--partition*=_P,..._
	Only these partitions, such as 0,2 or 4-7; can be repeated.

*--raw*
	Print the values' bytes and nothing else.

*--retry*=_SECONDS|forever_
	How long to outlast an outage; default 30.

*--show*=_COLUMNS_
	Print these before each value, each followed by a tab; can be repeated.

*--since*=_TIME_
	Start at the first record appended at or after TIME.

*--uncommitted*
	Also print the records of undecided and aborted transactions.

*--until*=_OFFSET|TIME_
	Stop before this offset or append time.

The command stops at the end that the log has when it starts, or continues with --follow. It reads all partitions unless you name some. The records of each partition come in order; --last and --since also merge the partitions by append time.

TIME is an age (10m, 2h30m, 7d), a local time ('2026-01-31 12:00', 12:00, yesterday), RFC 3339 (2026-01-31T11:00:00Z) or @SECONDS since 1970.

COLUMNS are partition, offset, time (of the append), timestamp (of the producer), key, headers and position, with commas between them. With several partitions, an offset is PARTITION:OFFSET, and --from takes a list of those, such as 0:15,1:40. A position is where --from continues after the record. It ends with @ and the log's id, so that --from refuses it for a new log of the same name.

With -o json, each record is an object with "data" if it is UTF-8 text or "base64" if it is not, and with its key, headers and timestamp. -o csv prints every column but position. On a terminal, control characters appear as text (ESC as ^[), except with --raw.

The command skips the records of aborted transactions, though --last counts them. It waits for undecided transactions, and fails if that takes longer than --timeout.

With --consumer-group, the command shares the partitions with the group's other members, resumes at the group's offsets, and commits what it has written out. --from start, --from end and --since then apply only where the group has no offset yet.

Examples:

```
quorate read events --last 10 --follow
quorate read orders --since 10m --show time,key
quorate read orders --key ada --since 12:00 --until 13:00
quorate read orders --consumer-group billing --follow
quorate read events --from 1000 --count 10 --offsets
quorate read events --from end --follow -o json
quorate read backup --raw >copy.bin
```

## log list

List the logs of the cluster.

*-w*, *--watch*
	Again every second, until interrupted.

Examples:

```
quorate log list --watch
quorate log list -o csv
```

## log describe LOG[/PARTITION]

Show the partitions of a log: their leaders, and the offsets that they hold.

*-w*, *--watch*
	Again every second, until interrupted.

Example:

```
quorate log describe events
```

## log settings LOG[/PARTITION]

Show the settings of a log, such as its retention and its largest record. 0 stands for the default.

Example:

```
quorate log settings events
```

## log create NAME

Create a log while the cluster runs, and wait until it accepts appends. Its replicas go to the nodes that hold the fewest, or to those of --nodes.

*--adopt*
	Adopt a log that nodes have and the control log does not know.

*--archive-hold*=_WORD_
	How long the nodes keep expired records that the archive lacks: until-full, or always, which stops appends instead.

*--commit-quorum*=_N_
	How many replicas must have a record before it is acknowledged; 0: a majority.

*--compact-after*=_TIME_
	Compaction leaves younger records alone; a time such as 7d or 12h.

*--compact-every*=_TIME_
	How often new records are compacted at least; 0: by growth and tombstone age; a time such as 7d or 12h.

*--compaction*=_WORD_
	Keep only each key's newest record: off, on, which suspends retention, or with-retention.

*--dry-run*
	Say what would happen, and change nothing.

*--engine*=_WORD_
	The consensus algorithm, raft or paxos.

*--first-group*=_N_
	Use the files that 'quorate restore --log' has created for all of 'nodes'. It needs the right to administer nodes.

*--kafka-ahead*=_TIME_
	How far a Kafka producer's timestamp may be in the future; 0: one hour; a time such as 7d or 12h.

*--kafka-behind*=_TIME_
	How far a Kafka producer's timestamp may be in the past; 0: no bound; a time such as 7d or 12h.

*--kafka-time*=_WORD_
	Whose time the records of Kafka's producers get: producer or append.

*--local-age*=_TIME_
	How long records stay on the nodes; older ones are only in the archive; 0: no bound; a time such as 7d or 12h.

*--local-bytes*=_SIZE_
	How much of each partition stays on the nodes; older records are only in the archive; 0: no bound; a size such as 10G.

*--nodes*=_N,M,..._
	The nodes that may host replicas; without --replicas on each of them.

*--partitions*=_N_
	How many; default 1, or the cluster's default\_partitions.

*--record-max*=_SIZE_
	The largest record, or batch of Kafka's, up to 32M; 0: record\_max of [storage]; a size such as 10G.

*--replicas*=_N_
	Of each partition; default 3, or all nodes if fewer.

*--retention-age*=_TIME_
	How long records are kept at least; older ones are deleted; 0: no bound; a time such as 7d or 12h.

*--retention-bytes*=_SIZE_
	How much of each partition is kept at least; older records are deleted; 0: no bound; a size such as 10G.

*--tombstone-age*=_TIME_
	How long compaction keeps the record that deletes a key; 0: one day; a time such as 7d or 12h.

Examples:

```
quorate log create orders
quorate log create orders --partitions 3 --nodes 1,2,3 --retention-age 7d
quorate log create ledger --replicas 4 --engine paxos --commit-quorum 2
```

## log alter LOG

Change how much of a log is kept at least, its compaction, engine or commit quorum, or add partitions. A retention of 0 sets no bound; without any bound everything is kept.

*--archive-hold*=_WORD_
	How long the nodes keep expired records that the archive lacks: until-full, or always, which stops appends instead.

*--commit-quorum*=_N_
	How many replicas must have a record before it is acknowledged; 0: a majority.

*--compact-after*=_TIME_
	Compaction leaves younger records alone; a time such as 7d or 12h.

*--compact-every*=_TIME_
	How often new records are compacted at least; 0: by growth and tombstone age; a time such as 7d or 12h.

*--compaction*=_WORD_
	Keep only each key's newest record: off, on, which suspends retention, or with-retention.

*--dry-run*
	Say what would happen, and change nothing.

*--engine*=_WORD_
	The consensus algorithm, raft or paxos.

*--force*
	Add partitions despite compaction or an election.

*--kafka-ahead*=_TIME_
	How far a Kafka producer's timestamp may be in the future; 0: one hour; a time such as 7d or 12h.

*--kafka-behind*=_TIME_
	How far a Kafka producer's timestamp may be in the past; 0: no bound; a time such as 7d or 12h.

*--kafka-time*=_WORD_
	Whose time the records of Kafka's producers get: producer or append.

*--local-age*=_TIME_
	How long records stay on the nodes; older ones are only in the archive; 0: no bound; a time such as 7d or 12h.

*--local-bytes*=_SIZE_
	How much of each partition stays on the nodes; older records are only in the archive; 0: no bound; a size such as 10G.

*--nodes*=_N,M,..._
	Where the added partitions may be; default: any node. Each has as many replicas as partition 0 has voters.

*--partitions*=_N_
	Add partitions up to this number. Most keys then go to another partition, and their older records stay where they are.

*--record-max*=_SIZE_
	The largest record, or batch of Kafka's, up to 32M; 0: record\_max of [storage]; a size such as 10G.

*--retention-age*=_TIME_
	How long records are kept at least; older ones are deleted; 0: no bound; a time such as 7d or 12h.

*--retention-bytes*=_SIZE_
	How much of each partition is kept at least; older records are deleted; 0: no bound; a size such as 10G.

*--tombstone-age*=_TIME_
	How long compaction keeps the record that deletes a key; 0: one day; a time such as 7d or 12h.

Partitions cannot be removed. With more partitions, most keys go to another one, while their older records stay where they are. A reader may then get a key's new records before its old ones.

Examples:

```
quorate log alter orders --retention-bytes 10G --retention-age 0
quorate log alter orders --commit-quorum 2 --dry-run
quorate log alter orders --partitions 8
```

## log trim LOG[/PARTITION]

Delete the records before an offset or an append time, on all nodes. The other records keep their offsets. This cannot be undone, so you have to type the log's name, or use --yes.

*--before*=_OFFSET|TIME_
	The first record to keep: an offset, or a time such as 30d, yesterday or 2026-01-31T12:00Z.

*--dry-run*
	Say what would happen, and change nothing.

*-p*, *--partition*=_P_
	One partition of the log: the same as LOG/P.

*--yes*
	Do not ask first.

The records become unreadable at once. The nodes free their space later.

Examples:

```
quorate log trim orders --before 30d --dry-run
quorate log trim orders --before '2026-01-31 12:00'
quorate log trim orders/2 --before 15000
```

## log delete LOG

Delete a log with all its records, on all nodes. This cannot be undone, so you have to type its name, or use --yes. Every partition needs a leader, which closes it first.

*--force*
	Delete it even if the archive lacks its end, or partitions cannot be closed; their nodes may then acknowledge appends that are lost.

*--unchecked*
	With --force: even if other logs have no leader; their undecided transactions with this log then wait for your verdict.

*--yes*
	Do not ask first.

Example:

```
quorate log delete orders
```

## log continue [LOG[/PARTITION]]

Let partitions continue that wait after a crash or damage, without the records that they wait for. Without LOG, all waiting partitions continue.

*--dry-run*
	Say what would happen, and change nothing.

*--yes*
	Do not ask first.

A node has cut off the invalid end of a log, which it may have acknowledged. If another node may have those records, start that node instead: then nothing is lost. Otherwise the records from the listed offset on may be lost, and new records take their offsets. This cannot be undone, so you have to confirm it, or use --yes.

Examples:

```
quorate log continue --dry-run
quorate log continue orders/2
```

## log restore LOG

Bring a log back from the archive, with its records, offsets, consumer groups and settings. Without --at, that is the log of this name that was deleted last.

*--as*=_NEW_
	The name of the restored log; default: the old name.

*--at*=_TIME_
	The log as it was then, such as 10m or 2027-01-31T12:00Z.

*--dry-run*
	Say what would happen, and change nothing.

*--no-retention*
	Leave out the limits of age and size that the log had.

*--no-wait*
	Return once it has begun.

The command waits until the archive has reached the time, and then until the log serves. A restore that has begun continues if you interrupt the command.

Examples:

```
quorate log restore orders --dry-run
quorate log restore orders
quorate log restore orders --at '2027-01-31 12:00' --as orders-at-noon
```

## consumer-group list [LOG]

List the consumer groups of a log, or of all logs, with their lag.

*-w*, *--watch*
	Again every second, until interrupted.

LAG counts the records that wait for the group, and LAG TIME is the age of the oldest one. LOST counts the records that were deleted before the group processed them.

Examples:

```
quorate consumer-group list
quorate consumer-group list orders --watch
```

## consumer-group describe LOG CONSUMER-GROUP

Show a consumer group's offset, lag and member in each partition.

*-w*, *--watch*
	Again every second, until interrupted.

LAG counts the records that wait for the group, and LAG TIME is the age of the oldest one. LOST counts the records that were deleted before the group processed them.

Examples:

```
quorate consumer-group describe orders billing
quorate consumer-group describe orders billing -o json
```

## consumer-group reset LOG[/PARTITION] CONSUMER-GROUP

Move a consumer group's offsets, so that it reads records again or skips them.

*--dry-run*
	Say what would happen, and change nothing.

*-p*, *--partition*=_P_
	One partition of the log: the same as LOG/P.

*--to-end*
	To the end: skip all records.

*--to-offset*=_OFFSET_
	To this offset, or to one for each partition: 0:15,1:40.

*--to-start*
	To the first kept record.

*--to-time*=_TIME_
	To the first record since a time: 2h, 12:00, 2026-01-31T12:00Z.

*--yes*
	Do not ask first.

Stop the group's members first. The command creates a group that does not exist.

Examples:

```
quorate consumer-group reset orders billing --to-time 2h --dry-run
quorate consumer-group reset orders billing --to-end
quorate consumer-group reset orders/2 billing --to-offset 1500
```

## consumer-group delete LOG CONSUMER-GROUP

Delete the offsets of a consumer group. The log keeps its records.

*--dry-run*
	Say what would happen, and change nothing.

*--yes*
	Do not ask first.

Stop the group's members first.

Example:

```
quorate consumer-group delete orders billing
```

## transaction run [FILE]

Append the JSON lines of a file, or of standard input, to their logs: all or none.

*--max-open*=_SECONDS_
	The nodes abort a transaction that holds readers back for so long; default 60.

Each line is an object with "log" and "data" (or "base64"), and optionally "key", "headers", "timestamp" and "partition". With "expect\_offset", the transaction commits only if the partition ends at that offset. Such a line needs no "data".

The commit begins at the end of the input. A bad line, a limit or a signal before that commits nothing. Beyond 256 KiB the records go to the nodes at once, and readers of their partitions wait for the outcome.

The exit status is 4 if a condition or a fence refused the transaction, 5 if the nodes aborted it, and 6 if its outcome is not known. Only 0 and 6 can mean a commit.

Example:

```
quorate transaction run <<'END'
{"log": "orders", "key": "ada", "data": "2 books"}
{"log": "payments", "data": "30 EUR", "expect_offset": 17}
END
```

## transaction list

List the undecided transactions, oldest first, and the readers that wait for them.

*-w*, *--watch*
	Again every second, until interrupted.

A busy cluster always has some that are a few milliseconds old. HELD BACK counts the records that readers cannot see until the transaction is decided, including those of other writers. GROUPS are the consumer groups that read there.

Examples:

```
quorate transaction list
quorate transaction list --watch
```

## transaction describe ID

Show a transaction's state and its undecided parts, without deciding it.

*-w*, *--watch*
	Again every second, until interrupted.

HELD BACK counts the records that readers cannot see until the transaction is decided, including those of other writers. GROUPS are the consumer groups that read there.

Example:

```
quorate transaction describe 65ea3b1c2d4f0-1f2e3d4c5b6a7988-3
```

## transaction resolve ID

Print a transaction's final outcome, and decide it first if it is undecided.

*--force*=_commit|abort_
	The verdict, if a lost partition keeps the nodes from one.

*--yes*
	Do not ask first.

The transaction commits if all its parts are prepared. Otherwise it aborts, even if its program is still running. The exit status is 6 if the cluster has forgotten the outcome.

\--force is for a transaction with a partition that is lost for good. If the nodes cannot decide, it gives your verdict to the parts in all other partitions. Should the lost partition return, its part may end the other way.

Examples:

```
quorate transaction resolve 65ea3b1c2d4f0-1f2e3d4c5b6a7988-3
quorate transaction resolve 65ea3b1c2d4f0-1f2e3d4c5b6a7988-3 --force abort
```

## elect LOG[/PARTITION] [-- COMMAND...]

Run a command on one machine at a time. The others wait, and take over when it ends.

*--lease*=_SECONDS_
	Replace a silent holder after so long; default 5.

*--name*=_TEXT_
	How others see this candidate; default HOST:PID.

The log needs one partition, and serves only this election: the winner takes its fence, so the log refuses all other writers. The command gets the fence's epoch in QUORATE\_EPOCH, for 'append --epoch' or as a fencing token.

If the lease cannot be renewed, the command's process group gets SIGTERM, and SIGKILL a sixteenth of the lease later. Both happen before a successor can start, and the exit status is then 4. Otherwise it is the command's. SIGINT, SIGTERM and SIGHUP reach the command as SIGTERM, and the lease lasts until it has ended. The command cannot read from a terminal.

'quorate log describe' shows the holder.

Example:

```
quorate log create scheduler
quorate elect scheduler -- ./run-jobs
```

## service register SERVICE ADDRESS:PORT [-- COMMAND...]

Register an instance of a service, or replace the one with its id. The first subject that registers a name owns it.

*--dry-run*
	Say what would happen, and change nothing.

*--id*=_ID_
	Of the instance; default ADDRESS:PORT.

*--keep*
	Stay until interrupted, and then deregister it.

*--meta*=_KEY=VALUE_
	Metadata; may be repeated.

*--tag*=_TAG_
	For lookups; may be repeated.

*--weight*=_N_
	Its share of the calls, from 1; default 1.

*--zone*=_ZONE_
	Daemons prefer instances of their own zone.

Its health; without a check it always passes:

*--check-timeout*=_TIME_
	Of such a check; default 2s.

*--http*=_PATH_
	The daemons GET this path.

*--interval*=_TIME_
	Between checks by HTTP or TCP; default 10s.

*--remove-after*=_TIME_
	Remove it after it was critical for this long.

*--tcp*
	The daemons connect to its port.

*--ttl*=_TIME_
	It is critical after this long without a renewal.

With --keep or a command it stays, renews the TTL, and deregisters the instance when a signal comes or the command ends; it exits as the command does. Without them, the same line again renews a TTL. A command that starts slowly is better off with --http or --tcp: its instance gets no calls before the first check has passed.

Examples:

```
quorate service register orders 10.0.0.7:8080 --http /health --tag v2
quorate service register orders 10.0.0.7:8080 --ttl 10s -- ./orders -p 8080
```

## service deregister SERVICE INSTANCE

Remove an instance of a service. The name stays with its owner.

*--dry-run*
	Say what would happen, and change nothing.

A program that still renews the instance registers it again: stop the program instead.

Example:

```
quorate service deregister orders 10.0.0.7:8080
```

## service list [SERVICE]

List the services, or look up the instances of one.

*--health*=_passing|critical|any_
	Only such instances; default any.

*--local*
	Take the daemon's own copy, which needs no quorum.

*--tag*=_TAG_
	Only instances with this tag; may be repeated.

*-w*, *--watch*
	Again every second, until interrupted.

*--zone*=_ZONE_
	Only instances in this zone.

Examples:

```
quorate service list
quorate service list orders --health passing --tag v2 -o json
```

## service describe SERVICE [INSTANCE]

Show a service: what is failing, its owner, and the health, breaker and calls of its instances. Or show one instance, with its registration and the history of its health.

*--local*
	Take the daemon's own copy, which needs no quorum.

*-w*, *--watch*
	Again every second, until interrupted.

It adds up the figures of all control daemons that it reaches, and has them for 1,000 instances, the failing first. 'quorate service list SERVICE' names all.

Examples:

```
quorate service describe orders
quorate service describe orders 10.0.0.7:8080
```

## service call SERVICE [PATH]

Send a request to a healthy instance of a service, through a control daemon, and print the answer as it comes.

*-d*, *--data*=_TEXT_
	Send this as the body.

*-f*, *--file*=_FILE_
	Send this file; '-' is standard input.

*-H*, *--header*=_'NAME:_
	VALUE' send this header; may be repeated.

*-i*, *--include*
	Print the status and the headers first.

*-X*, *--method*=_METHOD_
	Default GET; with a body POST.

Without --data and --file, the methods POST, PUT and PATCH send standard input, unless that is a terminal. Bodies may be binary and of any size. --timeout bounds the whole call; without it the instance has 30 s to begin its answer. The exit code is 1 if the call fails or the status is 400 or above.

Examples:

```
quorate service call orders '/orders?open=1'
quorate service call orders /orders -H 'Content-Type: text/plain' -d tea
tar c photos | quorate service call archive /photos.tar -X PUT
```

## service top [SERVICE]

Say what is failing, and show calls, errors and latency of each service, or of each instance of one. It adds up the figures of all control daemons that it reaches.

*--once*
	Print once, on a terminal too.

*-w*, *--watch*
	Again every second, until interrupted.

On a terminal it draws again every second, until interrupted. Rates and latencies cover the last 5 to 10 seconds. What fails comes first; it shows at most 1,000 rows. The exit code is 3 while a service is degraded or down.

Examples:

```
quorate service top
quorate service top orders -o json
```

## service watch [SERVICE]

Show the instances of all services, or of one, and then each change, until interrupted.

*--from*=_INDEX_
	Begin with this change, and not with the instances.

*--new*
	Show only what changes from now on.

If a daemon fails, the next one continues without a gap or a repetition. If the daemons no longer have the changes that are due, 'reset' says so, and all instances follow again as 'present', up to 'synced'. With -o json, each event is an object on a line of its own.

Examples:

```
quorate service watch orders
quorate service watch --from 1200 -o json
```

## service delete SERVICE

Remove a service with all its instances, and free its name for other subjects.

*--dry-run*
	Say what would happen, and change nothing.

*--yes*
	Do not ask first.

Example:

```
quorate service delete orders --yes
```

## node list

List the nodes: whether they are up, whether they are being drained, and how many groups they lead and host.

*-w*, *--watch*
	Again every second, until interrupted.

'quorate node invite' lets a new machine join.

Examples:

```
quorate node list --watch
quorate node list -o csv
```

## node expose ADDRESS[:PORT]

Let other machines reach the only node of a cluster, so that they can join it. The command edits the configuration file. For a packaged node it then starts or restarts the units.

*--address*=_IP/BITS_
	On that card.

*--bond*=_active-backup|lacp_
	How the two cards of --device A,B work together.

*--device*=_NAME_
	The node's own network card: its PCI address, or an interface.

*--rack*=_NAME_
	Its rack or availability zone.

*--set*=_SECTION.KEY=VALUE_
	Another key of this machine's configuration; 'node' is its own section; can be repeated.

The node keeps its records, and its loopback address for the clients on this machine.

Examples:

```
quorate node expose 192.168.1.11
quorate node expose 192.168.1.11 --device 0000:3b:00.0 --address 10.0.0.1/24
```

## node invite

Print the command with which one new machine joins the cluster. Its code works once, and gives that machine the cluster's key. Run this as a user who can read the key.

*--life*=_TIME_
	How long the code is valid, up to a day (15 minutes).

Example:

```
quorate node invite --life 1h
```

## node join HOST:PORT

Make this machine a node of a running cluster, through the control daemon of any node.

*--address*=_IP/BITS_
	On that card.

*--advertise*=_ADDRESS:PORT_
	Where clients outside a NAT find this node.

*--advertise-control*=_ADDRESS:PORT_
	Where they find its control daemon (the advertised port + 80).

*--bond*=_active-backup|lacp_
	How the two cards of --device A,B work together.

*--code*=_CODE_
	From 'quorate node invite'; '-' reads it from standard input.

*--data*=_DIRECTORY_
	Of the node (./quorate-data); its daemon uses DIRECTORY-control.

*--device*=_NAME_
	The node's own network card: its PCI address, or an interface.

*--host*=_ADDRESS:PORT_
	Where clients and nodes find this one; otherwise the address that leads to the cluster.

*--no-rebalance*
	With a code: move no replicas to this node; the autopilot still does.

*--rack*=_NAME_
	Its rack or availability zone.

*--set*=_SECTION.KEY=VALUE_
	Another key of this machine's configuration; 'node' is its own section; can be repeated.

*--start*
	Start quorated here, with a control daemon beside it.

With the --code that 'quorate node invite' prints, the machine receives the configuration and the cluster's key, and then its share of the replicas. Run as root on a packaged machine, the command writes both files to /etc/quorate, and starts the units. Otherwise, and with --data, it writes them to DIRECTORY.

Without a code, the node hosts nothing at first. Run 'quorate node add HOST:PORT' on a machine of the cluster beforehand. For a secured cluster, also copy its key file to DIRECTORY/cluster.key; the daemon must then speak https.

If the command is interrupted, repeat it. If you repeat it later with another --host or --address, the node moves there.

Examples:

```
quorate node join 10.0.0.1:7180 --code CODE --rack b
quorate node join 10.0.0.1:7180 --data /srv/q --device eth1 --address 10.9.0.4/24
```

## node add HOST:PORT

Add a new machine to the running cluster. It gets a number, which all nodes learn at once; then start it there with 'quorated --join'.

*--control*=_ADDRESS:PORT_
	Of its control daemon; by default the client port + 80.

*--dry-run*
	Say what would happen, and change nothing.

*--link*=_IP_
	IP address on the network between the nodes, where they have one.

'quorated --join' alone is enough where the control daemons accept changes from the new machine.

Example:

```
quorate node add 10.0.0.4:7100
```

## node move NODE HOST:PORT

Tell all nodes that one of them has a new address. A node that starts with a new 'host' in its own section does this automatically, through its control daemon.

*--control*=_ADDRESS:PORT_
	Of its control daemon; by default the client port + 80.

*--dry-run*
	Say what would happen, and change nothing.

*--link*=_IP_
	IP address on the network between the nodes, where they have one.

Example:

```
quorate node move 3 10.0.0.33:7100
```

## node remove NODE

Remove a drained node for good. A new node may get its number.

*--dry-run*
	Say what would happen, and change nothing.

Example:

```
quorate node drain 3 && quorate node remove 3
```

## node can-stop NODE

Say whether a node can stop now without stopping a partition, and why not.

*--force*
	Ignore partitions that have too few voters to spare one.

*--max-wait*=_TIME_
	Like --wait, but for at most this long.

*--wait*
	Wait until it can, unless it never will.

Exits with 0 if it can, and with 3 if not. Ask about one node at a time, just before you stop it.

Example:

```
quorate node can-stop 3 --wait && ssh node3 reboot
```

## node drain NODE

Take a node out of service, before its machine is restarted or because it is gone for good: it hands leadership over, its replicas move to other nodes that can host them, and it gets nothing new until 'quorate node resume'.

*--dry-run*
	Say what would happen, and change nothing.

*--no-wait*
	Return once it has begun.

*--yes*
	Do not ask first.

Waits until it is done; the drain continues if you interrupt the command. Exits with 3 when something stays that no other node can take: you can restart the machine then, but not wipe it.

Examples:

```
quorate node drain 3 --dry-run
quorate node drain 3
```

## node resume NODE

Put a drained node into service again.

Example:

```
quorate node resume 3
```

## node balance on|off

Set whether the cluster moves leadership automatically, so that all nodes lead about the same number of groups.

Example:

```
quorate node balance on
```

## cluster key

Create the cluster's key file if there is none, and show which keys the nodes have. With --rotate, replace the key while the cluster runs.

*--rotate*
	Replace the key, or continue its replacement.

You copy the file to each machine that has not joined by an invitation. A rotation has three steps. Where the nodes share the file, one call takes them all. Otherwise each call takes one, says where to copy the file, and exits with 3.

Examples:

```
quorate cluster key
quorate cluster key --rotate
```

## cluster rebalance

Spread the replicas of all logs over racks, machines and nodes, as far as the disks have room, and then the leaders. The logs serve meanwhile.

*--dry-run*
	Say what would happen, and change nothing.

*--no-wait*
	Return once it has begun.

*--replicas*=_N_
	Raise every partition to so many voters; default: keep their number.

Waits until it is done; the rebalance continues if you interrupt the command. Exits with 3 if some partitions could not be changed.

Examples:

```
quorate cluster rebalance --replicas 3
quorate cluster rebalance --dry-run
```

## cluster autopilot on|off|pause

Let the cluster look after itself. The autopilot re-creates the replicas of a dead node, moves replicas off filling disks and onto new nodes, and spreads the leaders. Without an argument, show what it does or waits for.

*--dead-after*=_TIME_
	A node that is missing for this long counts as dead (15 minutes).

*--for*=_TIME_
	How long the pause lasts (4 hours).

Pause it before a long planned stop; 'on' ends a pause early. 'quorate events' lists its actions with their reasons.

Examples:

```
quorate cluster autopilot on
quorate cluster autopilot on --dead-after 1h
quorate cluster autopilot pause --for 8h
```

## cluster upgrade

Confirm an upgrade. Until then the cluster keeps the formats of the release that it ran before, so that you can go back. This cannot be undone.

*--dry-run*
	Say what would happen, and change nothing.

*--force*
	Ignore the nodes, daemons and gateways that do not answer.

The command refuses while a node, a control daemon or a Kafka gateway runs an older release or does not answer.

Examples:

```
quorate cluster upgrade --dry-run
quorate cluster upgrade
```

## member list [LOG[/PARTITION]]

List the nodes that hold each log, or one log: voters, learners and the progress of each, as the leader knows it.

*-p*, *--partition*=_P_
	One partition of the log: the same as LOG/P.

*-w*, *--watch*
	Again every second, until interrupted.

Example:

```
quorate member list events
```

## member add LOG[/PARTITION] NODE...

Add nodes to a log. A node joins as a learner, which receives everything and does not count, and becomes a voter when it has been filled and has kept up.

Where control daemons run, a log takes any node of the cluster; without them it takes the nodes in 'replicas' or 'standby' of its section. If you repeat it, the command continues where it was interrupted.

*--dry-run*
	Say what would happen, and change nothing.

*--force*=_NODE_
	Make the change without a quorum, or with a node that does not answer or lacks room: NODE is the one added or removed; can be repeated.

*--kept-up*=_TIME_
	How long it has to keep up before it votes, such as 10 or 500ms; default 3.

*--learner*
	It stays a learner.

*--no-wait*
	Return once it has begun.

*-p*, *--partition*=_P_
	One partition of the log: the same as LOG/P.

*--yes*
	Do not ask first.

Examples:

```
quorate member add events 4 --dry-run
quorate member add events 4
quorate member add events 4 5 --learner
```

## member promote LOG[/PARTITION] NODE...

Make learners voters at once, even if they are not filled yet.

*--dry-run*
	Say what would happen, and change nothing.

*--force*=_NODE_
	Make the change without a quorum, or with a node that does not answer or lacks room: NODE is the one added or removed; can be repeated.

*--no-wait*
	Return once it has begun.

*-p*, *--partition*=_P_
	One partition of the log: the same as LOG/P.

*--yes*
	Do not ask first.

Example:

```
quorate member promote events 4
```

## member remove LOG[/PARTITION] NODE...

Remove nodes from a log. They receive nothing more. A node deletes its replica of a log that was created while the cluster ran, and keeps its files of a log from the configuration file.

*--dry-run*
	Say what would happen, and change nothing.

*--force*=_NODE_
	Make the change without a quorum, or with a node that does not answer or lacks room: NODE is the one added or removed; can be repeated.

*--no-wait*
	Return once it has begun.

*-p*, *--partition*=_P_
	One partition of the log: the same as LOG/P.

*--yes*
	Do not ask first.

Example:

```
quorate member remove events 4 --dry-run
```

## member replace LOG[/PARTITION] OLD-NODE NEW-NODE

Replace a voter, even a dead one, with a new node. The new node joins as a learner and is filled; when it has kept up, one change of voters adds it and removes the old one.

*--dry-run*
	Say what would happen, and change nothing.

*--force*=_NODE_
	Make the change without a quorum, or with a node that does not answer or lacks room: NODE is the one added or removed; can be repeated.

*--kept-up*=_TIME_
	How long it has to keep up before it votes, such as 10 or 500ms; default 3.

*--no-wait*
	Return once it has begun.

*-p*, *--partition*=_P_
	One partition of the log: the same as LOG/P.

*--yes*
	Do not ask first.

Example:

```
quorate member replace events 3 5
```

## member transfer LOG[/PARTITION] [NODE]

Hand leadership of a log to a node, or to the most up-to-date voter.

*--dry-run*
	Say what would happen, and change nothing.

*--no-wait*
	Return once it has begun.

*-p*, *--partition*=_P_
	One partition of the log: the same as LOG/P.

*--yes*
	Do not ask first.

Examples:

```
quorate member transfer events 2
quorate member transfer events/0 2
```

## operation list

List operations, which are changes that take a while, such as drains and changes of members: those that run, and those that ended recently.

*--running*
	Only those that run.

*-w*, *--watch*
	Again every second, until interrupted.

Examples:

```
quorate operation list --watch
quorate operation list --running -o json
```

## operation show NUMBER

Show one operation: the request, its progress and its result.

Example:

```
quorate operation show 17
```

## operation wait NUMBER

Wait until an operation has ended, and show its progress. Exits with 1 if it failed, or with 3 if something stays on a node that was drained.

Example:

```
quorate operation wait 17
```

## operation cancel NUMBER

Stop an operation at the next point where nothing is left half done.

Example:

```
quorate operation cancel 17
```

## login

Log in with a browser, or as a client with its secret. Later commands, and programs of this user, then act as that subject.

*--client*=_NAME_
	As this client, and not as a person.

*--port*=_N_
	The local port that the browser returns to; default: any.

*--provider*=_NAME_
	An issuer, or 'quorate'; default: the first issuer.

*--secret-file*=_FILE_
	Its secret; otherwise a prompt, or standard input.

The command prints an address, and opens it with $BROWSER or xdg-open. The login is kept in ~/.config/quorate/credentials/CLUSTER, and renews itself.

Examples:

```
quorate login --api https://10.0.0.1:7180
quorate login --client deploy --secret-file deploy.secret
```

## logout

End the login at its provider, and forget it.

Example:

```
quorate logout
```

## whoami

Show your identity in the cluster, its source, and your roles.

Example:

```
quorate whoami
```

## auth enable

Secure a running cluster: give all nodes a key, let them seal what they send, and then require credentials from every caller.

*--mode*=_both|required_
	How far to go; default required.

*--yes*
	Do not ask first.

The command says what to copy where, and exits with 3 while it waits for that; then run it again. With --mode both it stops before the last step, so that programs can get their credentials first. There is no way back.

Examples:

```
quorate auth enable --mode both
quorate auth enable
```

## auth can-i append|read|admin|register|call|consume|describe|create|delete|transact|trim [LOG|RESOURCE]

Say whether you, or another subject, may do something. Exits with 1 if not.

*--as*=_SUBJECT_
	For another: user:NAME, client:NAME.

The verb is append, read, trim, admin, register, call, consume, describe, create, delete or transact. The resource is a log, or nodes, services, identity or audit; logs:NAME is always a log, and services:NAME a service. With consume, or as consumer-groups:NAME, it is a consumer group. Without one, the question is about all logs, services or consumer groups.

Examples:

```
quorate auth can-i append orders
quorate auth can-i admin nodes --as user:ada
```

## user list

List the users of the built-in provider, and their roles.

Example:

```
quorate user list
```

## user create NAME

Create a user, who can then run 'quorate login' and open the page.

*--certificate*=_NAME|none_
	The name of the client certificates that identify it, such as CN=app,O=Acme.

*--dry-run*
	Say what would happen, and change nothing.

*--no-password*
	It cannot log in.

*--password-file*=_FILE_
	Its first line is the password.

*--role*=_ROLE,..._
	All of its roles; can be repeated.

*--scram*=_on|off_
	Kafka's clients may use SCRAM. Switching it on needs a new password or secret.

*--scram-file*=_FILE_
	Its SCRAM keys, as Move.java exports them from Kafka.

*--uid*=_N|none_
	The local user that acts as this user on the Unix socket.

The password comes from a prompt, from standard input, or from --password-file.

Examples:

```
quorate user create ada --role admin
quorate user create backup --role reader --uid 34 --no-password
```

## user alter NAME

Change a user's roles, password or uid.

*--certificate*=_NAME|none_
	The name of the client certificates that identify it, such as CN=app,O=Acme.

*--dry-run*
	Say what would happen, and change nothing.

*--no-password*
	It cannot log in.

*--password*
	Ask for a new password.

*--password-file*=_FILE_
	Its first line is the password.

*--role*=_ROLE,..._
	All of its roles; can be repeated.

*--scram*=_on|off_
	Kafka's clients may use SCRAM. Switching it on needs a new password or secret.

*--scram-file*=_FILE_
	Its SCRAM keys, as Move.java exports them from Kafka.

*--uid*=_N|none_
	The local user that acts as this user on the Unix socket.

Examples:

```
quorate user alter ada --password
quorate user alter ada --role reader,operator --dry-run
```

## user delete NAME

Delete a user. Its logins, tokens and tickets end.

*--dry-run*
	Say what would happen, and change nothing.

*--yes*
	Do not ask first.

Example:

```
quorate user delete ada
```

## client list

List the clients, and their roles.

Example:

```
quorate client list
```

## client create NAME

Create a client for a program. Its secret is shown once, or written to a file.

*--certificate*=_NAME|none_
	The name of the client certificates that identify it, such as CN=app,O=Acme.

*--dry-run*
	Say what would happen, and change nothing.

*--public*
	It has no secret and no roles, and only acts for users.

*--redirect*=_URI_
	A redirect address for logins; can be repeated.

*--role*=_ROLE,..._
	All of its roles; can be repeated.

*--scram*=_on|off_
	Kafka's clients may use SCRAM. Switching it on needs a new password or secret.

*--write*=_FILE_
	Put its credentials there, with mode 0600.

The program finds the file of --write by QUORATE\_CREDENTIALS.

Example:

```
quorate client create shop --role writer --write shop.credentials
QUORATE_CREDENTIALS=shop.credentials quorate append orders
```

## client alter NAME

Change a client's roles or redirects, or give it a new secret.

*--certificate*=_NAME|none_
	The name of the client certificates that identify it, such as CN=app,O=Acme.

*--dry-run*
	Say what would happen, and change nothing.

*--new-secret*
	Generate a new secret, and end the client's tokens.

*--redirect*=_URI_
	A redirect address for logins; can be repeated.

*--role*=_ROLE,..._
	All of its roles; can be repeated.

*--scram*=_on|off_
	Kafka's clients may use SCRAM. Switching it on needs a new password or secret.

*--write*=_FILE_
	Put its credentials there, with mode 0600.

Example:

```
quorate client alter shop --new-secret --write shop.credentials
```

## client delete NAME

Delete a client. Its tokens and tickets end within a second.

*--dry-run*
	Say what would happen, and change nothing.

*--yes*
	Do not ask first.

Example:

```
quorate client delete shop
```

## role list

List the roles, and what each of them grants.

Example:

```
quorate role list
```

## role create NAME

Create a role. It permits what the options say, and nothing else.

*--admin*=_LOGS_
	Create, alter and delete them, and change their members; can be repeated.

*--allow*=_VERB:RESOURCE_
	Read or admin of nodes, services or identity; read of audit; can be repeated.

*--append*=_LOGS_
	Append to the logs of this pattern; can be repeated.

*--call*=_SERVICES_
	Call them through a daemon; can be repeated.

*--consume*=_GROUPS_
	Join, reset and delete the consumer groups of this pattern, on logs that it may read; can be repeated.

*--create*=_LOGS_
	Only create them; can be repeated.

*--delete*=_LOGS_
	Only trim and delete them; can be repeated.

*--describe*=_LOGS_
	Only see them; can be repeated.

*--describe-group*=_GROUPS_
	Only see them, in Kafka's protocol; can be repeated.

*--dry-run*
	Say what would happen, and change nothing.

*--lookup*=_SERVICES_
	Look them up, and monitor them; can be repeated.

*--read*=_LOGS_
	Read them; can be repeated.

*--register*=_SERVICES_
	Register instances of the services of this pattern; can be repeated.

*--trim*=_LOGS_
	Only trim them; can be repeated.

A pattern is the name of a log, a consumer group or a service, or the beginning of names and '\*'. No verb implies another.

Examples:

```
quorate role create shop --append orders --read 'orders*'
quorate role create worker --read orders --consume 'billing*'
quorate role create billing --register billing --lookup '*' --call orders
quorate role create monitor --allow read:nodes --allow read:audit
```

## role alter NAME

Replace all grants of a role by those of the options.

*--admin*=_LOGS_
	Create, alter and delete them, and change their members; can be repeated.

*--allow*=_VERB:RESOURCE_
	Read or admin of nodes, services or identity; read of audit; can be repeated.

*--append*=_LOGS_
	Append to the logs of this pattern; can be repeated.

*--call*=_SERVICES_
	Call them through a daemon; can be repeated.

*--consume*=_GROUPS_
	Join, reset and delete the consumer groups of this pattern, on logs that it may read; can be repeated.

*--create*=_LOGS_
	Only create them; can be repeated.

*--delete*=_LOGS_
	Only trim and delete them; can be repeated.

*--describe*=_LOGS_
	Only see them; can be repeated.

*--describe-group*=_GROUPS_
	Only see them, in Kafka's protocol; can be repeated.

*--dry-run*
	Say what would happen, and change nothing.

*--lookup*=_SERVICES_
	Look them up, and monitor them; can be repeated.

*--read*=_LOGS_
	Read them; can be repeated.

*--register*=_SERVICES_
	Register instances of the services of this pattern; can be repeated.

*--trim*=_LOGS_
	Only trim them; can be repeated.

With --dry-run, the command only lists the rights that each subject would lose.

Example:

```
quorate role alter shop --read 'orders*' --dry-run
```

## role delete NAME

Delete a role, and remove it from all users, clients and mappings.

*--dry-run*
	Say what would happen, and change nothing.

*--yes*
	Do not ask first.

Example:

```
quorate role delete shop --dry-run
```

## role acls [SUBJECT]

List the ACLs that Kafka's tools have given to users and clients.

Example:

```
quorate role acls user:ada
```

## issuer list

List the external identity providers that the cluster trusts.

With -o json, it prints all settings of each.

Example:

```
quorate issuer list
```

## issuer add NAME

Trust an external identity provider. Its subjects are NAME:SUB, and have the roles that --map gives them.

*--algorithm*=_RS256|PS256_
	The algorithm of RSA keys that name none: RS256 (the default) or PS256.

*--audience*=_TEXT_
	What their aud must be or hold.

*--claim*=_NAME_
	Where roles come from: a name (roles by default), or a path with dots.

*--client-id*=_ID_
	The client id of 'quorate login' and the page at the issuer.

*--dry-run*
	Say what would happen, and change nothing.

*--issuer-ca*=_FILE_
	The authority that signed its certificate, on the daemons' machines.

*--jwks-url*=_URL_
	Where its keys are, in place of discovery.

*--keys*=_FILE_
	Its public keys as a JWKS, instead of fetching any.

*--map*=_VALUE=ROLE_
	Map a value of that claim to a role; can be repeated.

*--scope*=_TEXT_
	The scopes that they request.

*--secret-file*=_FILE_
	Its secret for HS256, instead of keys.

*--type*=_at+jwt|JWT_
	Their typ: at+jwt (the default) or JWT.

*--url*=_URL_
	The iss of its tokens; discovery begins there.

Example:

```
quorate issuer add corp --url https://id.example.com --audience quorate \\
    --client-id quorate --claim 'groups[]' --map ops=operator
```

## issuer alter NAME

Change a provider's settings. An empty value unsets; --map replaces all mappings.

*--algorithm*=_RS256|PS256_
	The algorithm of RSA keys that name none: RS256 (the default) or PS256.

*--audience*=_TEXT_
	What their aud must be or hold.

*--claim*=_NAME_
	Where roles come from: a name (roles by default), or a path with dots.

*--client-id*=_ID_
	The client id of 'quorate login' and the page at the issuer.

*--dry-run*
	Say what would happen, and change nothing.

*--issuer-ca*=_FILE_
	The authority that signed its certificate, on the daemons' machines.

*--jwks-url*=_URL_
	Where its keys are, in place of discovery.

*--keys*=_FILE_
	Its public keys as a JWKS, instead of fetching any.

*--map*=_VALUE=ROLE_
	Map a value of that claim to a role; can be repeated.

*--scope*=_TEXT_
	The scopes that they request.

*--secret-file*=_FILE_
	Its secret for HS256, instead of keys.

*--type*=_at+jwt|JWT_
	Their typ: at+jwt (the default) or JWT.

*--url*=_URL_
	The iss of its tokens; discovery begins there.

Example:

```
quorate issuer alter corp --map ops=operator --map dev=reader --dry-run
```

## issuer remove NAME

Stop trusting a provider. The tickets of its subjects end.

*--dry-run*
	Say what would happen, and change nothing.

*--yes*
	Do not ask first.

Example:

```
quorate issuer remove corp
```

## quota list

List the quotas.

Example:

```
quorate quota list
```

## quota set NAME

Limit the bytes a second that a client appends or reads at each server.

*--append*=_SIZE|none_
	Bytes a second that it may append.

*--dry-run*
	Say what would happen, and change nothing.

*--read*=_SIZE|none_
	Bytes a second that it may read.

NAME is a subject, or 'default' for each subject without a rate of its own. For Kafka's clients it can also be client-id=ID or default-client-id.

Examples:

```
quorate quota set client:shop --append 10M --read 50M
quorate quota set default --append none
```

## token create [SUBJECT]

Print an access token for yourself, or for a user or a client.

*--life*=_TIME_
	How long it is valid; default a day.

Standard output gets the token alone. It has the roles that its subject has at each request.

Examples:

```
quorate token create user:ada
quorate token create client:prometheus --life 30d >/etc/prometheus/quorate.token
```

## token inspect [FILE]

Show a token's claims, from a file or from standard input.

The command contacts no daemon, and does not check the signature.

Example:

```
quorate token create user:ada | quorate token inspect
```

## token revoke [FILE]

Revoke a token, from a file or from standard input; or one by its id; or all tokens, logins and tickets of a subject.

*--id*=_ID_
	The jti of a token of any issuer.

*--subject*=_SUBJECT_
	All tokens of this subject.

A subject that still has its password or secret can get new ones: delete it, or change that.

Examples:

```
quorate token revoke leaked.token
quorate token revoke --subject user:ada
```

## key list

List the keys that sign access tokens.

The key of the nodes is another one: see 'quorate cluster key'.

Example:

```
quorate key list
```

## key rotate

Sign access tokens with a new key from now on. Tokens of older keys stay valid until they expire.

*--drop*
	Forget the older keys: all their tokens end now.

Example:

```
quorate key rotate
```

## audit

Show the audit log: changes, logins, tickets and refusals, each with its subject, time, origin and result. It prints the newest records, or all that the options select.

*--from*=_OFFSET_
	Begin with this one.

*-f*, *--follow*
	Wait for new ones, until interrupted.

*--since*=_TIME_
	Only what happened from then on, such as 2h, yesterday or 2026-01-31T12:00Z.

*--subject*=_SUBJECT_
	Only what this subject did, such as user:ada or uid:1000; a name alone matches any kind.

With -o json, each record is an object on a line of its own.

Examples:

```
quorate audit --follow
quorate audit --subject user:ada --since yesterday
quorate audit --from 0 -o json | jq 'select(.result != "ok")'
```

## doctor

Check what this machine can do, and say how to fix what it cannot. Changes nothing.

*--bundle*=_FILE_
	Write a new .tar.gz for a request for help; '-': standard output.

*-d*, *--dir*=_DIR_
	Data directory to look at; can be repeated.

*--network*
	Test the network between the running nodes instead.

*--profile*=_dev|lab|bare-metal_
	The profile to judge by; default dev.

Exits with 3 when the profile cannot run here, or a path fails the network test. Directories and profile come from the configuration, if there is one. If its cluster answers within a second, its problems and warnings follow, except with -o json.

\--bundle collects versions, configuration, status, metrics, this report and recent messages, without secrets or records. It waits 30 seconds at most, or --timeout, and lists what is missing. It exits with 0 if it has written the archive.

Examples:

```
quorate doctor --dir /var/lib/quorate
quorate doctor --network
quorate doctor --bundle node1.tar.gz
quorate doctor --profile bare-metal -o json
```

## scrub

Read all logs of the nodes of this machine, and repair what is damaged.

Every entry that was committed when the pass began is verified. Damaged ones come back from another node while the logs are served. Exits with 1 when something was not read, or is lost because no node has it. If you interrupt the command, the pass continues, and the same command shows it again.

*--no-wait*
	Start the pass, or show its progress, and return.

*--node*=_NODE_
	Only this node.

*--rate*=_SIZE_
	The limit in bytes per second for each core of a node, such as 64M; 0, the default: as fast as the disk gives them, one read at a time.

*--run-dir*=_DIR_
	Where the sockets are, instead of the configuration's.

Examples:

```
quorate scrub
quorate scrub --node 1 --rate 64M
```

## archive enable URL

Copy all logs continuously to a bucket or a directory, or change the archive's settings.

*--archive-key*=_FILE_
	The key, which is created if the file is missing (default: the key in use, else archive.key).

*--force*
	Even if records are only in the current archive.

*--interval*=_TIME_
	Between rounds; at first 30 seconds.

*--new-timeline*
	Upload everything again, if the archive is damaged.

*--no-wait*
	Do not wait for the first rounds.

*--window*=_TIME_
	How far back restores reach; at first 7 days.

It checks the URL, and waits for each node's first round. It exits with 3 on a problem. A new URL or key begins a new timeline, which uploads everything again.

Example:

```
quorate archive enable /mnt/archive --archive-key archive.key --window 30d
```

## archive disable

Stop archiving. The objects stay, and can still be restored.

*--force*
	Even if records are only in the current archive.

*--yes*
	Do not ask first.

Example:

```
quorate archive disable --yes
```

## archive status

Show the archive's settings, and the times that it can restore.

*-w*, *--watch*
	Again every second, until interrupted.

Exits with 3 if it names a problem, such as a node that cannot upload.

Example:

```
quorate archive status
```

## archive list

The contents of an archive. See *DETAILS*, and *quorate-log*(1).

## archive verify

Check an archive without restoring it. See *DETAILS*, and *quorate-log*(1).

## archive retire

Delete a timeline that has ended. See *DETAILS*, and *quorate-log*(1).

## backup

The committed logs of a data directory, as a file. See *DETAILS*, and *quorate-log*(1).

## recover BACKUP...

Rebuild this machine's node from an archive, from backups, or from the survivors of a lost majority. Run the same command on each machine, and then start the services in any order.

*--archive*=_URL_
	Restore this archive.

*--archive-key*=_FILE_
	The key of the archive, or of encrypted backups.

*--at*=_TIME_
	The archive's state at this time; default: the newest.

*--cut*=_MODE_
	Whole, partial or none: what to do about torn transactions.

*--dry-run*
	Say what would happen, and change nothing.

*--incomplete*
	Accept missing logs, and partitions that end early.

*--node*=_N_
	The node to rebuild; default: the one with this machine's address.

*--survivors*=_NODES_
	The majority is lost: continue with the data of these nodes.

*--timeline*=_ID_
	This timeline of the archive, if several fit.

*--trial*
	Make a copy that leaves its source and the bucket alone.

*--up-to-damage*
	With --survivors: end a log before a damaged entry.

*--yes*
	Do not ask first.

The node and its control daemon must be stopped. Their old files are moved aside, and nothing is deleted. If the command is interrupted, repeat it. Nodes that were recovered from different data lock each other out, and 'quorate status' says so.

The command finds a bucket's credentials as the control daemon does.

Examples:

```
quorate recover --archive URL --archive-key archive.key --at '2027-01-31 12:00'
quorate recover prod.backup --trial
quorate recover --survivors 1,2
```

## restore

Restore a backup to a data directory, or check one. See *DETAILS*, and *quorate-log*(1).

## verify

Check every block of a data directory, offline. See *DETAILS*, and *quorate-log*(1).

## diff

Compare the logs of data directories, offline. See *DETAILS*, and *quorate-log*(1).

## dump

Print the entries of a data directory, offline. See *DETAILS*, and *quorate-log*(1).

## bench

Measure a cluster, or an embedded one. See *DETAILS*, and *quorate-bench*(1).

## link list

List the links of the nodes of this machine.

*--node*=_NODE_
	Only of this node.

*--run-dir*=_DIR_
	Where the sockets are, instead of the configuration's.

Example:

```
quorate link list --node 1
```

## link down

Close a link: the node neither sends to its peer nor hears from it until the link is opened again.

*--node*=_NODE_
	The node whose link it is.

*--peer*=_NODE_
	The node at the other end.

*--run-dir*=_DIR_
	Where the sockets are, instead of the configuration's.

Example:

```
quorate link down --node 1 --peer 2
```

## link up

Open a link that was closed.

*--node*=_NODE_
	The node whose link it is.

*--peer*=_NODE_
	The node at the other end.

*--run-dir*=_DIR_
	Where the sockets are, instead of the configuration's.

Example:

```
quorate link up --node 1 --peer 2
```

## dev [-- COMMAND...]

Run a secured cluster of three nodes on this machine, with its page and a Kafka port, until Ctrl-C. It needs no configuration and no privileges.

*--advertise*=_HOST:PORT_
	Where Kafka's clients reach a forwarded port.

*--data*=_DIRECTORY_
	Keep the cluster there.

*--fresh*
	First delete the records, logs and users of earlier runs.

*--hosts*=_NAME_
	With --node: the nodes' hosts are NAME1, NAME2 and NAME3.

*--listen*=_ADDRESS_
	0.0.0.0: serve the page and Kafka to other hosts too, without TLS; auto: only in a container with its own network; default 127.0.0.1.

*--node*=_N_
	Run only this node, as the Compose file does.

*--open*
	No security: any client may read and change everything.

*--port*=_N_
	Of node 1; default 7100, or the next free one.

*--secrets*=_DIRECTORY_
	With --node: where the nodes share their key and password.

*--temporary*
	A new cluster on free ports, which is deleted at the end.

Other commands, and programs that name no endpoints, find the cluster while it runs. Its records stay in ~/.local/state/quorate/dev.

With a COMMAND, the cluster stops when that ends, and its exit status is returned. The command gets QUORATE\_CONFIG, and QUORATE\_DEV\_ENDPOINTS, \_CLUSTER, \_PAGE, \_KAFKA, \_USER, \_PASSWORD and \_CONFIG.

Examples:

```
quorate dev
quorate dev --temporary -- pytest
```

## setup

Prepare this machine for a node: its network card, CPUs, huge pages and data disk.

*--cpus*=_LIST_
	Isolate these CPUs, such as 2,3.

*--device*=_CARD_
	Give this card to the node: a PCI address or an interface; two with a comma for a bond.

*--disk*=_DISK_
	Format this empty disk, and mount it at /var/lib/quorate; several with commas are striped.

*--dry-run*
	Say what would happen, and change nothing.

*--encrypt*
	Put that disk on LUKS2, and print its recovery key.

*--erase*=_DISK_
	Format these disks of --disk even if they are not empty.

*--huge-pages*=_SIZE_
	Reserve this much memory; with --device, default 1G.

*--no-iommu*
	Bind it even without an IOMMU; the card and the node can then read and write all of the machine's memory.

*--recovery-key*=_FILE_
	Let this machine unlock an encrypted disk again.

*--undo*
	Remove all that setup has added; the data stays on its disk.

*--unlock*=_HOW_
	Unlock it at each boot by 'tpm' or 'file'; default: tpm if there is one.

*--yes*
	Do not ask first.

Prints its plan, and asks before it changes anything. The changes survive reboots. Each option is independent of the others; with none, the card and the CPUs are those of the configuration. It refuses a card or a disk that the system uses.

Examples:

```
quorate setup --device eth1 --cpus 2,3 --disk /dev/nvme1n1
quorate setup --disk /dev/nvme1n1,/dev/nvme2n1 --encrypt
quorate setup --huge-pages 4G --yes
quorate setup --undo
```

## config init [FILE]

Write a configuration for a secured cluster of three nodes on this machine, with one log.

*--data*=_DIRECTORY_
	Where the nodes keep their logs; default ./quorate-data.

The file is ./quorate.ini unless you name another; '-' is standard output. An existing file is not overwritten. The first start of a node creates the key beside it.

Example:

```
quorate config init --cluster shop && quorated --node 1 --node 2 --node 3
```

## config check [FILE]

List every problem of a configuration, with its line and how to fix it.

Exits with 2 when there is one. QUORATE\_SECTION\_KEY in the environment counts, as it does for quorated. The files in 'directory' of [services] are checked too.

Examples:

```
quorate config check
quorate config check new.ini && mv new.ini /etc/quorate/quorate.ini
```

## config show [FILE]

Print the configuration in effect, with all defaults and with what the environment changes.

Examples:

```
quorate config show
quorate config show -o json | jq .storage.segment
```

## context list

List the clusters that are kept under a name, in ~/.config/quorate/contexts.ini.

Example:

```
quorate context list
```

## context add NAME

Keep a cluster under a name: the options that say where it is. The address of its page is enough, because a control daemon knows where the nodes are. The first cluster that you add is in use at once.

Examples:

```
quorate context add prod --api http://10.0.0.1:7080
quorate context add prod --endpoints 10.0.0.1:7000 --cluster prod
quorate context add here --config /etc/quorate/quorate.ini
```

## context use [CONTEXT]

Choose the cluster of commands that name none, wherever there is no ./quorate.ini. Without CONTEXT, no context is in use.

For one command there is --context, for one shell QUORATE\_CONTEXT.

Example:

```
quorate context use prod
```

## context remove CONTEXT

Forget a cluster's name. The cluster is not touched.

Example:

```
quorate context remove prod
```

## completion bash

Print a completion script for bash.

Example:

```
source <(quorate completion bash)
```

# DETAILS

## status

Queries every node. Prints the nodes, the groups, the latency of each stage, and the dropped datagrams with the reasons. The stages are rx, batch, disk, quorum
and ack; the figures are the median and 99th percentile over the last seconds with traffic. An unreachable node shows as *away*, or as *not started* if it
belongs to no log yet. _FREE_ is the free space on the node's data disk. Warnings above the tables name what works but needs attention,
such as disabled durability, a wrong clock, or a nearly full disk.

If the configuration names Kafka gateways, the last line shows each as *up* or *away*, and an unreachable one adds a warning. With *-o json*, they are in _gateways_.

Until all nodes require credentials, a warning says which users or machines could control the cluster. Other warnings name a node with a missing or different key, and a local key file
that other users can read. These warnings do not change the exit code. With *-o json*, those about nodes are in _security_, not in _warnings_.

Exits with 3, and prints the next step, if a node is unreachable, a log has no leader, a replica is behind, has diverged or does not follow its leader,
a disk stalls or fails, or the archive fails, is late or is damaged. While a replica lacks records, the command watches it for up to three seconds.

In the table of groups, _START_ is the offset of the first record that a replica still has; _RECORDS_ and the size count from there.

## top

Shows the cluster live, on the whole terminal, and needs no control daemon. For each node, it shows what the node acknowledges, receives, sends and drops per second,
and the latency of each stage on its slowest core (median and 99th percentile). For each log, it shows the records per second and the lag of the slowest replica.
*q* quits. *r* sorts the logs by records per second, *l* by lag, and *n* by number. Logs without a leader always come first.

## events

Lists the records of the control log: each change, the subject that requested it, and the outcome. Without *--from*, it shows the newest events.
The table shows the progress of operations (_operation.step_) only with *--steps*. JSON and CSV always have all events.

## group list, group describe

*group list* shows the consensus groups, one for each partition: *ok*, *degraded* while a member is unreachable or damaged, or *no leader*. _LAG_ is how
far the slowest member is behind the leader. *group describe* shows the replicas of one group.

## log list, log describe, log settings

*log describe* shows the partitions of one log, or only the one you name, such as _events/0_: which
node leads each, and which offsets it holds, from _START_, the first record, to _END_, one past the last. *log settings* shows a log's
retention, compaction and limits, and needs a control daemon.

## log create, log alter, log delete

Create, change and delete logs while the cluster runs. *log alter* also changes logs of the configuration file. To delete such a log, first remove its
section, which must be the last, on all nodes. These commands, *events*, *operation*, and the *node* commands that change the cluster need a control daemon; see *quorate-controld*(8).
If a daemon fails during a change, another one finishes it, and the change takes effect once.

*log create* waits up to 60 seconds, or *--timeout*, until the log accepts appends, and reports what it is waiting for. If the time runs out,
the command exits with 1. The log remains, and accepts appends as soon as it can. The daemon refuses a log in advance if a node lacks the
disk space for it, or if its own node lacks the memory. If another node lacks the memory, the command prints the error from that node's daemon.

*log alter --partitions* adds partitions to a log that was created while the cluster ran; they are never removed. Most keys then go to another partition,
while their older records stay where they are. Running writers and readers follow within seconds. The command exits with 1 if a partition has no leader
after ten seconds. A compacted log needs *--force*, because a key that moves keeps its last record in its old partition. So does a log with an elected client, because its election would end.

*log delete* first closes every partition, so that no node can acknowledge another append. If it cannot close one, it says which and why, and exits with 1.
The name then stays taken, and the same command continues. It warns if it deleted the log but could not confirm that. While the archive is on, the command
refuses until the archive has the log's end.

*--partitions*=_N_, *--replicas*=_N_, *--nodes*=_N_,_M_,...
	How many partitions (1 to 1024; default 1, or the cluster's _default\_partitions_), how many replicas of each (1 to 7, default 3, or all nodes if there are fewer), and which nodes
	may hold them (default: those that hold least). With *--nodes* and without *--replicas*, each of these nodes gets a replica.
	If a node has only just fallen silent, the command waits about three seconds for it.
	With *alter*, *--nodes* places the added partitions, which get as many replicas as partition 0 has voters.

*--retention-bytes*=_SIZE_, *--retention-age*=_TIME_
	The minimum that each partition keeps, such as _10G_ or _7d_; 0 sets no limit. Without a limit, the log keeps everything. Write sizes and
	times as in the configuration, for example _10GB_, _1.5 GiB_ or _1w_. _G_, _GB_ and _GiB_ all mean 1024³ bytes.

*--compaction*=_off_|_on_|_with-retention_
	Keep only each key's newest record. _on_ suspends the log's retention, and _with-retention_ applies both. A record with an empty value and
	the header _quorate.tombstone_ deletes its key. The control daemon beside each partition's leader does the work.

*--compact-after*=_TIME_, *--compact-every*=_TIME_, *--tombstone-age*=_TIME_
	How old a record must be to be compacted; how often new records are compacted at least (default: when the log has grown by half); and how
	long a tombstone stays (default: a day).

*--record-max*=_SIZE_
	The largest record that the log takes, up to 32 MiB. With 0, the nodes' _record_max_ applies.

*--local-bytes*=_SIZE_, *--local-age*=_TIME_
	How much of each partition stays on the nodes. Older records are only in the archive, where all clients can read them.

*--archive-hold*=_until-full_|_always_
	How long the nodes keep expired records that the archive lacks. By default a full disk frees them, and those times cannot be restored.
	With _always_, appends stop instead.

*--kafka-time*=_producer_|_append_, *--kafka-behind*=_TIME_, *--kafka-ahead*=_TIME_
	Whose time the records of Kafka's producers get, and how far a producer's timestamp may be in the past (default: no bound) and in the
	future (default: an hour).

*--engine*=_raft_|_paxos_, *--commit-quorum*=_N_
	The consensus algorithm (default _raft_), and how many replicas must have a record before it is acknowledged: at least 2 and fewer than
	the voters, or 0 for a majority (the default). Both can change while the log serves. The command prints
	how many failures appends and elections survive, and how many lost disks lose nothing. It waits up to five seconds until the setting is
	in force, and says so if it is not.

*--adopt*
	Adopt a log that the nodes still have and the control log does not know, because the control log was lost or restored from an older
	backup.

*--first-group*=_N_
	With *create*: use the files that *quorate restore --log* has made for *--nodes*. That command prints _N_. The option needs *admin* on *nodes*.

*--dry-run*
	With *create*: only show where the partitions would be. With *alter*: only check the change. Both show what an engine and a commit quorum would survive.

*--force*
	With *delete*: delete the log even if the archive lacks its end, or partitions cannot be closed because their majority is gone for good. Until their remaining nodes learn of the
	deletion, these may acknowledge appends that are then lost. With *alter*: add partitions despite compaction or an election.

*--unchecked*
	With *delete --force*: proceed even if other logs have no leader. Their undecided transactions with this log then wait for *transaction resolve --force*.

## log restore

Brings a log back from the archive, with its records, offsets, consumer groups and settings. The command waits until the archive has reached the time, for at most
*--timeout* or ten minutes, and then follows the operation. *--dry-run* prints the time, the nodes and the warnings. It needs a control daemon on each of those nodes.

*--at*=_TIME_
	Restore the log as it was then, written as for *read --since*. The default is the deletion of the last log of this name, or else the newest time.

*--as*=_NEW_
	Give the restored log this name. That is necessary while the old name is taken.

*--no-retention*
	Leave out the log's limits of age and size. Otherwise they may delete restored records at once.

## log trim

Deletes the records before an offset or an append time, on all nodes and for good. The other records keep their offsets. The records become unreadable
at once; the nodes free their space later. It needs a control daemon, and the right *trim*, *delete* or *admin* on the log.

*--before*=_OFFSET_|_TIME_
	The first record to keep. A plain number is an offset, at most the end, and needs a partition if the log has several. A time is written as for
	*read --since*, and may not be in the future.

*--dry-run*
	Only show how many records each partition would lose. It does not foresee undecided transactions, which can make the trim fail.

## log continue

Lets partitions continue that wait after a crash or damage: without LOG, all of them. It lists the first offset that each may lose, asks for a confirmation, and waits
up to 30 seconds, or *--timeout*, for their leaders. New records take the lost offsets. It needs the right to administer the logs, and no control daemon.

## node list

Shows the nodes: whether they are up or being drained, how many groups they lead and host, where their control daemon is, their rack, and their health. If no control
daemon answers, the command queries the nodes directly, and cannot show drains.

## node expose

Lets other machines reach the only node of a secured cluster. The command sets _host_ in the configuration file, and _loopback_ for the clients on this machine.
For a packaged node it then starts or restarts the units, and restores the old file if the node does not start.

*--device*=_NAME_, *--address*=_IP/BITS_
	The node's own network card, as a PCI address or an interface, and its address there. Two PCI addresses with a comma form a bond.

*--bond*=_active-backup_|_lacp_
	How those two cards work together. The default is _active-backup_.

*--rack*=_NAME_
	The node's rack or availability zone.

*--set*=_SECTION.KEY_=_VALUE_
	Sets another key of *quorate.ini*(5); the section _node_ is this node's. Can be repeated.

## node invite

Prints the command with which one new machine joins. Its code works once, for 15 minutes or for a *--life* of up to a day, and gives that machine the cluster's key.
You must be able to read the key file.

## node add

Prints the node's number and the command that starts it. Clients and the other nodes reach it
at *HOST:PORT*. It hosts nothing until a new log, *member add* or *node drain* places a replica on it. If the control daemons accept changes from
the new machine, you only need to run *quorated --join* there.

## node join

Makes this machine a node of the cluster that has a node at *HOST:PORT*. The command writes the cluster's configuration to _DIRECTORY/quorate.ini_; the default
directory is _./quorate-data_. With *--start*, it then runs *quorated* and a control daemon, like *quorated --join*. Repeat the command to restart the same node,
or give a different *--host* to move it. *--advertise* and *--advertise-control* say where clients outside a NAT reach the node and its control daemon.
The command also takes the options of *node expose*.

With the *--code* of *node invite*, the machine also receives the cluster's key, and then its share of the replicas unless you give *--no-rebalance*. The autopilot gives a new node its share in either case.
*--code -* reads the code from standard input, where other users of the machine cannot see it.
As root on a packaged machine, and without *--data* or *--start*, the command writes to _/etc/quorate_ and starts the units.

To join a secured cluster without a code, first copy its key file to _DIRECTORY/cluster.key_, with mode 0600. The command authenticates with that key, so a daemon on
another machine must serve https. Give *--ca*, or set _$QUORATE_API_CA_ for *quorated --join*.

## node move, node remove

*move* announces a node's new address to all nodes; its options are those of *node add*. A node that starts with a new _host_ does this by itself, through its control
daemon. *remove* removes a drained node permanently, and a new node may then get its number. Both accept *--dry-run*.

## node can-stop

The command needs no control daemon.

*--wait*
	Wait until the node can stop. If a partition has too few voters to ever spare it, the command refuses at once.

## node drain, node resume

Takes a node out of service, before you restart or retire its machine. The node hands over leadership, and its replicas move to other nodes. Until a node has joined, logs of the
configuration file move only to nodes on standby. The node gets no new replicas until *node resume*. On a terminal, the command
first shows what would move, and asks. Then it waits until everything has moved, and reports every 10 seconds what it is waiting for. If you
interrupt the command, the drain continues.

The drain removes the node's learners. A replica stays if no other node can take it, and the command names it. In a cluster of three nodes, that applies to every
log with three replicas. The exit code says what you can do with the machine:

[[ 0
:< the node leads nothing and holds no replica: you can wipe it
|  3
:< the node keeps what no other node can take or lead: you can restart it, but *not* wipe it
|  1
:< failed: a partition that could have moved did not, no leader reports its members, or the control log does not know it (*log create --adopt*)

## cluster rebalance

Raises every partition to at least _N_ voters, spreads the replicas over racks, machines and nodes as far as the disks have room, and evens out the leaders. It does not move
a single replica, or a log with a commit quorum. The command waits until the rebalance has ended, and exits with 3 if it had to skip a partition. *--dry-run* lists the
partitions that would change, each node's bytes before and after, and the replicas that do not fit.

## cluster upgrade

Without daemons, the command talks to the nodes.

## operation list, operation show|wait|cancel

A control daemon carries out drains, rebalances, restores of logs and changes of members as operations. *list* shows the running and the recent ones, or only the former with *--running*.
*show* prints an operation's request, progress and outcome. *wait* shows the progress until the operation ends, and reports every 10 seconds what it is waiting for.
It exits with 1 if the operation failed, or with 3 if a drain is *partial* because replicas stay on the node. *cancel* stops an operation at the next point
where no step is half done.

## member list

Shows which nodes hold each log, their roles, and their progress, as the leader knows them.

[[ *voter*
:< counts towards a quorum and can lead; the one that leads is marked *leads*
|  *learner*
:< receives everything, and does not count towards a quorum
|  *leaving*
:< a voter that a change under way is removing
|  *standby*
:< not a member, but the configuration allows it to become one

_MATCH_ is the last entry that a member has on disk. If no leader answers, the command shows the view of the replica with the latest list of members,
says so, and exits with 3. If only nodes on standby answer, it lists the possible members, with _?_ for their role.

## member add

Adds nodes to a log, or to one partition of it, such as _events/0_. The nodes join as learners, and the leader fills them. When they have
kept up with the leader for *--kept-up* (default 3 seconds), they all become voters at once. So a new voter does not slow the log down.

Give several nodes as separate arguments, or as _4,5_ or _4-6_. If control daemons run, any node of the cluster can join any log. When a daemon carries
out the change, *-o json* prints the operation. Without daemons, a log accepts only the nodes in _replicas_ or _standby_ of its section.

If a voter runs with an older configuration that does not list the new node, the command changes nothing and names the nodes that you must
restart.

*--learner*
	The nodes stay learners. To turn a voter into a learner, remove it first.

## member remove

Removes nodes from a log, and they receive no more of it. A node deletes its replica of a log from *log create*, and keeps the files of a log of the
configuration file. You cannot remove the last voter.

## member replace

Replaces the old node, a voter that may be dead, with the new one. The new node joins as a learner, and the leader fills it. When it has kept up, one
change makes it a voter and removes the old node. The command refuses if both nodes already vote, because the log would lose a voter. It also
refuses if the old node is not a member, unless the new one has already replaced it.

## Options of all changes of members

*-p*, *--partition*=_P_
	Change only this partition, as with _LOG/P_. Default: all partitions of the log, at the same time.

*--dry-run*
	Change nothing, and print what would happen: the members before and after, the steps, and how many failures the log survives before,
	after and in between (a node that does not answer counts as failed). Exits with 1 if the change would be refused.

*--force*=_NODE_
	Make the change even if it looks dangerous. Otherwise the command refuses if the nodes that answer now would not be a quorum afterwards, or if a
	node that joins or is promoted does not answer or lacks room. _NODE_ is the node that you add or remove; if there are several, name each. The option does not help
	when the log has no leader, and *member transfer* does not have it.

*--yes*
	Do not ask. Otherwise, on a terminal, the command shows the plan and waits for a _y_. It never asks in a script.

*--no-wait*
	Return as soon as the change is accepted. A node that the log's section in the configuration names stays a learner until you repeat the
	command without this option. Control daemons finish all other changes. In JSON output, _taken_ means that the change was accepted, and _changed_ that it is complete.

The command waits until the change is committed, shows the progress of filling, and continues if the leader changes. It exits with 1 after
*--timeout* without progress. The change may still complete later, which *member list* shows. If the command fails or you interrupt it, run it
again: it continues where it stopped.

## append

Appends each line of _FILE_ as a record. Without _FILE_, or when it is *-*, the lines come from standard input. A line may hold any bytes, NUL
included, and may be empty. The record does not include the newline: *read* prints one after each record. The command sends each record at once, without waiting
to fill a batch.

If the log has several partitions and you name none, a record's key chooses its partition, as Kafka's default partitioner does. So records with the same
key keep their order. Records without a key go to each partition in turn. Keys, headers and timestamps count towards the size of a record.

The command refuses input that begins with the byte order mark of UTF-16, except with *--raw*. It prints a note if the values keep the mark of UTF-8 or
the CR of CR LF.

*-p*, *--partition*=_P_
	Append all records to this partition, whatever their keys are.

*-k*, *--key*=_KEY_
	Give every record this key. An empty key is a key.

*-K*, *--key-separator*=_TEXT_
	Split each line at the first _TEXT_ into a key and a value. _TEXT_ has at most 16 bytes, and may hold the escapes *\\t*, *\\n*, *\\r*, *\\0*, *\\\\* and
	*\\xHH*. The command skips a byte order mark and blank lines, and stops at any other line without the separator. Quotes and carriage returns are
	ordinary bytes.

*--key-field*=_NAME_
	Each line is a JSON object, and is stored unchanged. Its key is the member _NAME_: a string, or the digits of a signed 64-bit integer. _a.b_ is the member of that name, or
	else _b_ in the object _a_. A line without the member, or with null, gets no key. The command skips a byte order mark and blank lines.

*-H*, *--header*=_NAME_=_VALUE_
	Add this header to every record. Repeat the option for more headers. A name may occur more than once.

*--timestamp*=_TIME_
	Give every record this timestamp; see *TIMES*. It is the producer's own: *read --since* uses the time of the append instead.

*-i*, *--input*=*lines*|*json*
	With *json*, each line is an object as *read -o json* prints it. Only _data_ or _base64_ is required. The command ignores _partition_,
	_offset_ and _append\_time_, and refuses unknown members. *--key* and *--timestamp* apply to objects that have none, and *--header* comes before an object's
	own headers. A byte order mark, CR LF and blank lines are fine.

*--expect-offset*=_N_
	Read the whole input, and store it as one batch at offset _N_ or not at all. If the partition ends elsewhere, the command names its end (_end_ in JSON)
	and exits with 4, even if the input is empty. A batch has at most 65536 lines, and the size of one record. See _develop/conditions.md_.

*--fence*
	Take the partition's fence before the first line (_epoch_ in JSON). The partition then refuses all other writers, even after this command has ended.
	A refused *append* exits with 4.

*--lift-fence*
	Lift the partition's fence before the first line, even if another writer holds it.

*--epoch*=_N_
	Append only while the epoch _N_ of *elect* or *--fence* holds the fence. The log must have one partition.

*-w*, *--window*=_N_
	Keep at most _N_ records unacknowledged. Default: as many as fit, up to 65536.

*--retry*=_SECONDS_|*forever*
	How long the command outlasts an outage, at its start too. Default: *--timeout*, or else 30. *forever* is 49 days. While it waits, the command stops
	reading its input once 65536 records or about 32 MiB are unacknowledged. Retries store no line twice.

*-0*, *--null*
	Records end with NUL instead of a newline.

*--raw*
	Keep the newline (or NUL) in the record. *read --raw* then returns the exact bytes of the input, even if its last line has no newline. Bytes need one
	order, so a log with several partitions needs *--partition* or a key.

*--acks*
	Print a line for every acknowledgement, in the order of the input: the offset of the first record, a tab, and the number of records. They are
	consecutive and became durable together. With *-o json*, each line is an object with _offset_, _records_, _sent\_ns_ and _acked\_ns_. _sent\_ns_ is when the
	last of the records was passed to the library, and _acked\_ns_ is when the answer arrived, both in ns of the monotonic clock. The last line is the summary.
	With several partitions, the offset is _PARTITION_:_OFFSET_ and a third column has the first record's line number; objects have _partition_ and _line_.

A line that is too long or malformed ends the command. The error names the line, and all earlier lines are in the log. Ctrl-C stops sending, waits
for the records in flight, and reports what was acknowledged. A second Ctrl-C ends the command at once. The summary on standard error counts
only acknowledged records. On a terminal, the command shows its progress.

An empty input appends nothing, but still needs a quorum and the right to append: in the named partition, or else in all. So a script can use
*quorate append* _LOG_ *</dev/null* as a probe.

If a partition fails, the command stops sending to all partitions, waits for the others, and exits with 1. It names the last line that it sent, the lines that are
not in the log, and the lines that may or may not be. All other lines up to the last one are in the log. A terminal shows only the first twelve ranges of each list.

With *-o json*, the summary goes to standard output. It has _records_ (acknowledged), _bytes_, _unacknowledged_, _first\_offset_ and _last\_offset_. With several
partitions, the offsets are in the list _partitions_, and _last\_line_ is the last line that was sent. After a failure, _lines\_in\_doubt_ and
_lines\_not\_stored_ list ranges of lines as [first, last].

## read

Prints the values of a log's records, one per line, up to the end that the log has when the command starts. It reads all partitions unless you name some.
The records of each partition come in order. Between partitions there is no order, except with *--last*, *--since* and *--until*, which merge the existing records by
append time.

*-p*, *--partition*=_P_[,...]
	Read only these partitions, such as *0,2* or *4-7*. The option can be repeated.

*--from*=_OFFSET_|*start*|*end*|_PARTITION_:_OFFSET_[,...]
	Where to start. Default *start*: the first record that the log still has. If retention has deleted the record at _OFFSET_, the error names the
	first one that is left. Each partition has its own offsets, so several partitions need a list such as _0:15,1:40_. Partitions that the list omits
	start at their first record. *@*_ID_ after an offset or a list names the log, as in _15@7_: the command then refuses a new log of the same name. A log's id
	is the group number of its partition 0. Every position that *read* and *append* suggest has it. *end* starts at the first record of an undecided transaction, if there is one.

*--last*=_N_
	Start at the _N_ newest records of all partitions together. Aborted records count, though they are not printed.

*--since*=_TIME_
	Start at the first record that the cluster appended at or after _TIME_; see *TIMES*. The leader's clock sets the append time.

*--until*=_OFFSET_|_TIME_
	Stop before this offset of a single partition, or before the first record that was appended at or after _TIME_. Without *--follow*, the end of the log stops the command too. A time does not go with *--follow*.
	If compaction has dropped records before this bound and has gone beyond it, keys may be missing. The command then says so, and exits with 1.

*-k*, *--key*=_KEY_
	Print only the records with this key. The command still reads all the others: *--last* counts them, and *--count* does not.

*--uncommitted*
	Also print the records of undecided and aborted transactions. By default the command skips aborted records, and waits for undecided ones. Without
	*--follow*, it exits with 1 if that takes longer than *--timeout*.

*-g*, *--consumer-group*=_NAME_
	Read as a member of this consumer group: share the partitions with its other members, and resume at its committed offsets. *--from start*,
	*--from end* and *--since* apply only to partitions for which the group has no offset yet. The command refuses *--partition*, *--from* with an offset,
	*--last*, *--until* and *--key*.

*--lease*=_SECONDS_
	The group replaces this member if it is silent for so long: 0.1 to 600, default 10. A member that waits for a slow reader of its output keeps its
	share, but delays a handover for one lease at most.

*-f*, *--follow*
	Continue with new records, until interrupted. *--timeout* without *--idle* and *--retry* sets both limits, and reaching either one exits with 1.

*--idle*=_SECONDS_
	With *--follow*: exit with 0 when no record has arrived for so long, and the leaders confirm that there is none. A member first waits for its share.
	If an undecided transaction holds records back for the time of *--retry* beyond that, the command exits with 1.

*--retry*=_SECONDS_|*forever*
	How long the command outlasts an outage, as for *append*. With this option, it reports an outage on standard error after two seconds.

*--show*=_COLUMN_[,...]
	Print these columns before each value, each followed by a tab: *partition*, *offset*, *time* (of the append), *timestamp* (of the producer), *key*,
	*headers* (_NAME_=_VALUE_, with commas) and *position* (the value of *--from* that continues after this record in its partition; also with *-o json*).
	To resume a log of several partitions, join the last position of each with commas, and give the id once: *--from 0:15,1:40@7*.
	Times are local, in RFC 3339. A column that a record lacks is empty. With several partitions and without the column
	*partition*, an offset is _PARTITION_:_OFFSET_. If keys or headers may hold tabs or newlines, use *-o json*.

*-0*, *--null*
	End records with NUL, so that they may hold newlines.

*--raw*
	Print only the bytes of the values, even on a terminal.

A member commits only records that it has written out whole: once a second, and when it ends. It then leaves the group, so the other members take over at
once. After Ctrl-C or SIGTERM, it waits at most five seconds for that commit, and exits with 1 if the commit fails. After *kill -9*, the group repeats the records
since the last commit. A record in a pipe counts as written, even if the next program never reads it, so use *--count* instead of *head*(1).

Without a group, if Ctrl-C or a failure ends a read of several partitions, the command prints on standard error the *--from* that continues after the last printed record.

Control characters can clear a terminal or type commands into it. So on a terminal, *read* and *events* show them as text,
as *less*(1) does: ESC appears as _^[_. A pipe or a file gets the unchanged bytes.

With *-o json*, each record is an object on a line of its own, which *append --input json* accepts:

[[ _offset_
:< always
|  _data_ or _base64_
:< the value: _data_ if it is UTF-8 text
|  _key_ or _key\_base64_
:< if the record has a key
|  _headers_
:< if it has any: a list of objects with _name_ or _name\_base64_, and _value_ or _value\_base64_
|  _timestamp_
:< if it has one: RFC 3339 in UTC, with nine decimals
|  _partition_, _append\_time_
:< with several partitions, or with *--show partition,time*

*-o csv* prints all of these as columns. A key or a value with a NUL is in base64 too, and the headers are one field of JSON.

## consumer-group list, consumer-group describe

*list* shows the consumer groups of a log, or of all logs that you may see. *describe* shows one group's offset and member in each partition. LAG counts the
records that wait for the group, and LAG TIME is the age of the oldest one. LOST counts the records that were deleted before the group processed them.
Both take *--watch*, and need no control daemon.

## consumer-group reset, consumer-group delete

*reset* moves a group's offsets, and creates the group if need be. *delete* removes its offsets. Both refuse a group with live members, including those that use Kafka's protocol. On a terminal they ask
first, unless you give *--yes*. With *--dry-run* they change nothing. *reset* takes one target:

*--to-start*, *--to-end*
	The first kept record, or the end. While a transaction is undecided, the end is its first record.

*--to-time*=_TIME_
	The first record with this append time or a later one. _TIME_ has the forms of *read --since*.

*--to-offset*=_OFFSET_
	This offset in every partition, or a position such as _0:15,1:40_. An offset outside the kept records is refused, and nothing changes.

## transaction run

Appends the JSON lines of a file, or of standard input, to their logs: all or none. Each line is an object as for *append --input json*, with _log_, and optionally
_partition_. With _expect\_offset_, the transaction commits only if the partition ends at that offset. A line with only _log_, _partition_ and _expect\_offset_ is a
condition without a record.

The commit begins at the end of the input. A bad line, a limit or a signal before that commits nothing. The command prints the transaction's id, and the first offset
in each partition. Only the exit codes 0 and 6 can mean a commit. After 6, give the id in the message to *transaction resolve*.

*--max-open*=_SECONDS_
	Beyond 256 KiB the records go to the nodes at once, and readers of their partitions wait for the outcome. The nodes abort the transaction if it then stays
	open for so long. Default 60, at most 900.

## transaction list, transaction describe

*list* shows the undecided transactions, with a row for each partition. Readers wait at OFFSET, HELD BACK counts the records from there to the end, and GROUPS are
the consumer groups that read the partition. *describe* shows one transaction, also after it has ended. Both take *--watch*, and need no control daemon.

## transaction resolve

Prints a transaction's final outcome, and decides it first if need be: it commits if all its parts are prepared, and aborts otherwise. On a terminal the command asks
before it aborts an open transaction, unless you give *--yes*. It exits with 6 if a partition does not answer, or if the cluster has forgotten the outcome.

*--force*=*commit*|*abort*
	For a transaction with a partition that is lost for good. If the nodes cannot decide, give this verdict to the parts in all other partitions. The
	transaction is then no longer atomic. You have to type the verdict again, or give *--yes*.

## elect

Wait for the lease of the log's election, and run the command while the lease lasts. The log needs one partition, and from then on refuses writers without the epoch,
which the command gets in *QUORATE_EPOCH*. The exit status is the command's, or 4 if the lease ended first. The command's process group then gets SIGTERM, and SIGKILL
a sixteenth of the lease later. SIGINT, SIGTERM and SIGHUP reach the command as SIGTERM. The command cannot read from a terminal. See _develop/elections.md_.

*--lease*=_SECONDS_
	A silent holder is replaced after so long; 50ms to 10m. Default: 5.

*--name*=_TEXT_
	How *log describe* shows this candidate: up to 100 printable ASCII characters, without spaces. Default: _HOST_:_PID_.

## service register

Registers an instance of a service, or replaces the one with its id. The first subject that registers a name owns it. The address may begin with
_https://_. All *service* commands need a control daemon; if one fails, they try the next. Names and metadata may use any writing system.

*--id*=_ID_, *--tag*=_TAG_, *--meta*=_KEY_=_VALUE_, *--weight*=_N_, *--zone*=_ZONE_
	The id is _ADDRESS:PORT_ by default. Tags and metadata can be repeated. The weight, 1 by default, sets the instance's share of the calls. Daemons
	prefer instances of their own zone.

*--ttl*=_TIME_, *--http*=_PATH_, *--tcp*
	The health check. With a TTL, the instance becomes critical after that long without a renewal; repeat the command to renew it. The daemons
	run HTTP and TCP checks every *--interval* (10 s), with a limit of *--check-timeout* (2 s). An instance without a check always passes.

*--keep*, *--* _COMMAND_...
	Keep running until SIGINT or SIGTERM, or until _COMMAND_ ends, and then deregister the instance. Both forms need a check. Meanwhile *quorate* renews
	a TTL three times per period, and registers the instance again if the daemons have removed it. On a signal it deregisters first, and then
	sends SIGTERM to _COMMAND_. It exits with the status of _COMMAND_. An instance with a TTL gets calls at once, so use *--http* or *--tcp* for a
	program that starts slowly.

## service deregister, service delete

*deregister* removes one instance, and the name stays with its owner. *delete* removes all instances and frees the name. If there are instances, it
asks on a terminal, and needs *--yes* elsewhere. Both take *--dry-run*. A program that still renews its instance registers it again.

## service list

Lists the services, or the matching instances of one service. The answer is linearizable, but the command fetches 1,000 rows at a time, so a longer list
is not a single snapshot. *--local* reads the daemon's own copy, which needs no quorum, and reports its age.

## service describe, service top

Both begin with one sentence that says what is failing. Each daemon counts its own calls and has its own breakers. So the commands add up all daemons
that the configuration, *--api* or the credentials name, and report those that did not answer. They show at most 1,000 rows, failing ones first.

*describe* shows the owner, and for each instance its health, its breaker, and when and why it last failed. With _INSTANCE_, it shows that instance's
registration and health history. *top* shows calls, errors and latency over the last 5 to 10 seconds, by service or by instance. On a
terminal it redraws every second, unless you give *--once*. It exits with 3 while a service is degraded or down.

## service call

Sends a request to a healthy instance, and prints the response as it arrives. Both bodies may be binary and of any size. On a terminal, control characters appear
as text, as with *read*; *-o* has no effect. The command exits with 1 if the call fails or the status is 400 or above. If a daemon dies after it has accepted the call,
the command retries at the next daemon only for GET, HEAD, OPTIONS, PUT and DELETE, and only if it has written no output and read nothing from a pipe.

*-X*, *--method*=_METHOD_
	GET by default, and POST with a body.

*-H*, *--header*=_'NAME: VALUE'_
	Can be repeated. There is no default Content-Type.

*-d*, *--data*=_TEXT_; *-f*, *--file*=_FILE_
	The body; the file _-_ is standard input. Without either, *-X* POST, PUT and PATCH send standard input, unless that is a terminal.

*-i*, *--include*
	Print the status and the headers first. The header Quorate-Instance names the instance.

*--timeout*=_SECONDS_
	Limits the whole call. Without it, the instance has 30 seconds to begin its response.

## service watch

Shows the instances as _present_, then _synced_, and then each change with its index, until interrupted. *--from* starts at that change instead,
and *--new* at the next one. If a daemon dies, or is silent for 45 seconds, the command continues at the next daemon without a gap or a repeat. If all are
down, it waits. If the daemons no longer have the next changes, the command prints _reset_ and then all instances again. With *-o json*,
each event is an object on a line of its own.

## login

Logs you in with a browser, by the authorization code flow with PKCE. The command prints an address, opens it with the program that _$BROWSER_ names
or with *xdg-open*(1), and waits five minutes for the browser to return to _http://127.0.0.1:PORT/callback_. Later commands, and your programs
that use the library, then act as you. Commands renew the login after half of the token's lifetime, even while they run. The library does not renew it.

*--provider*=_NAME_
	An issuer, or *quorate* for the built-in provider. Default: the first issuer, if there is one.

*--port*=_N_
	The port that the browser returns to. Default: any free port. Over ssh, forward it: *ssh -L* _N_:127.0.0.1:_N_.

*--client*=_NAME_
	Log in as this client. The command reads the secret from *--secret-file*, a prompt or standard input, and stores it in the login's file.

## logout, whoami

*logout* revokes the login at its provider and removes its file. If the provider does not revoke it, the command still removes the file, and
exits with 1. *whoami* shows your subject, your roles, and how the daemon authenticated you.

## auth enable

Secures a running cluster, which needs a control daemon beside each node. The command creates the key file if no node has a key, and waits until all nodes
have it. It makes the nodes encrypt their traffic (*both*), and then makes nodes and daemons require credentials (*required*). Finally it lists
the subjects that have access. Clients with credentials are not affected. You cannot undo this, so on a terminal the command asks first.

If a node lacks the key file, the command says what to copy where, and exits with 3. Run it again then: it continues where it stopped. With
*--mode both* it stops before the last step, so that programs can get their credentials first.

## auth can-i

Reports whether you, or the subject _user:NAME_ or _client:NAME_, have this right, and through which role. Exits with 1 if not. _RESOURCE_ is the name of a log, or
*nodes*, *services*, *identity* or *audit*; *logs:*_NAME_ is always a log, and *services:*_NAME_ a service. With *consume*, or as *consumer-groups:*_NAME_, it is a consumer group.
Without _RESOURCE_, the question covers all logs, services or consumer groups.

## user, client, role: list|create|alter|delete NAME

Each change lists the rights that subjects lose by it. With *--dry-run* it changes nothing. *alter* replaces the settings that its options name, and always
replaces a whole list; *role alter* replaces all grants. On a terminal, *delete* asks first, unless you give *--yes*. The loss of a right takes effect
within a second.

Options of *user*:

*--role*=_ROLE_[,...]
	All of its roles. *admin*, *operator*, *writer* and *reader* are built in.

*--certificate*=_NAME_|*none*
	Client certificates with this distinguished name, such as _CN=app,O=Acme_, identify the user or client to servers that have *--client-ca*.

*--password-file*=_FILE_, *--password*, *--no-password*
	*create* reads the password from the first line of _FILE_, from standard input, or twice from a prompt. *alter* does so with *--password*. A user
	without a password cannot log in, unless Kafka's tools then give it a SCRAM credential.

*--scram-file*=_FILE_
	Its SCRAM keys, as _/usr/share/quorate/Move.java_ exports them from Kafka. Use it with *--no-password*.

*--scram*=*on*|*off*
	Whether Kafka's clients may use SCRAM for it. *on* needs a new password or secret, and makes a stolen disk reveal a weak password sooner.

Options of *client*, besides *--role*, *--certificate* and *--scram*:

*--write*=_FILE_
	Write the secret and the daemons' addresses to a credentials file with mode 0600. A program finds it through _$QUORATE_CREDENTIALS_. Without this option,
	the command shows the secret, once.
	If the daemons use TLS, give *--ca* too, unless the program's machine trusts their certificate.

*--redirect*=_URI_, *--public*
	For an application that logs people in. *--redirect* is an address that the browser returns to, and can be repeated. With *create*, *--public* omits the secret.

Options of *role*, which can all be repeated:

*--append*=_LOGS_, *--read*=_LOGS_, *--admin*=_LOGS_
	Grant the verb on one log, or on all logs with a prefix: _orders\*_. No verb implies another.

*--describe*=_LOGS_, *--create*=_LOGS_, *--trim*=_LOGS_, *--delete*=_LOGS_, *--describe-group*=_GROUPS_
	Narrow rights: only to see logs, to create them, to trim them, or to trim and delete them; and to see groups in Kafka's protocol.

*--consume*=_GROUPS_
	Likewise for consumer groups: to join them, commit, reset and delete their offsets, on the logs that the subject may read.

*--register*=_SERVICES_, *--lookup*=_SERVICES_, *--call*=_SERVICES_
	Likewise for services: to register instances, to look them up and monitor them, and to call them through a daemon.

*--allow*=_VERB_:_RESOURCE_
	Grant *read* or *admin* on *nodes*, *services* or *identity*, or *read* on *audit*.

## quota list|set

List or change the limits on bytes a second, which hold at each server. _NAME_ is a subject, *default*, *client-id=*_ID_ or *default-client-id*. *set* takes *--dry-run*.

*--append*=_SIZE_|*none*, *--read*=_SIZE_|*none*
	Set or remove a rate. Without a rate of its own, a subject has that of *default*.

## issuer list|add|alter|remove

Manage the external identity providers whose tokens the cluster accepts. Their subjects are _NAME:SUB_. These commands work like the *user* commands. With *alter*, an
empty value clears a setting, and *--map* replaces all mappings. *list -o json* shows all settings.

*--url*=_URL_, *--audience*=_TEXT_
	The _iss_ of its tokens, and the value that their _aud_ must contain. *add* needs both.

*--claim*=_NAME_, *--map*=_VALUE_=_ROLE_
	A subject with the value in that claim (default _roles_) has the role. *--map* can be repeated. A claim that is one string also matches by each word, unless _NAME_ ends in *[]*.

*--type*=*at+jwt*|*JWT*, *--algorithm*=*RS256*|*PS256*
	The _typ_ of its tokens, and the algorithm of RSA keys that name none.

*--jwks-url*=_URL_, *--keys*=_FILE_, *--secret-file*=_FILE_
	Alternatives to discovery: the URL of its keys, the keys themselves as a JWKS, or its secret for HS256.

*--issuer-ca*=_FILE_
	The authorities that sign its certificate. Each daemon reads this file on its own machine.

## token create, token inspect, token revoke

*create* prints an access token for you, or for _user:NAME_ or _client:NAME_. It lasts one day by default, and 90 days at most. *inspect* shows the header and the
claims of a token from _FILE_ or standard input; it does not check the signature. *revoke* ends one token, or all tokens, logins and tickets of a subject. A subject
that keeps its password or secret can get new ones.

## key list, key rotate

Lists the keys that sign access tokens, or creates a new one. Tokens of older keys stay valid until they expire. *--drop* invalidates them
at once. Use it after you have replaced a leaked cluster key.

## cluster key

Creates the configuration's key file, unless the file exists or a node already has a key. Then it shows the ids of the keys, and which nodes have the
same keys. Copy the file to each machine, with the node's user as its owner and mode 0600.

*--rotate* replaces the key while the cluster runs, in three steps: add the new key, put it first, remove the old one. The command takes a step only when
all nodes have the file from the previous step. If the nodes share the file, one call takes all three steps. Otherwise each call takes one step, names the nodes that
need a copy, and exits with 3. Stop after you have copied the file from the third step: another call would start the next rotation.

A holder of the old key can still sign tokens. If it has leaked, or a machine has left, run *key rotate --drop* next.

## audit

Lists changes, logins, tickets and refusals, each with its subject, time, origin and result. Without options, it shows the newest records. With *-o json*,
each record is an object on a line of its own.

*--since* shows what happened from a time on, written as for *read --since*. *--subject* shows what one subject did, such as _user:ada_; _ada_ alone matches a
subject of any kind. Without *--since* or *--from*, it searches the whole audit log.

## bench

Runs *quorate-bench* with the same arguments. It measures the disk, and then either three embedded nodes on that disk or a log of a running cluster.
It prints throughput, latency with a histogram, and the stage that limits. Then it reads back and compares every acknowledged record that the
log keeps. *quorate-bench*(1) lists all options; _/usr/share/doc/quorate/benchmarks/measuring.md_ explains the figures.

## verify DIR; diff DIR DIR...; dump DIR --group N

These commands run *quorate-log* _COMMAND_, which reads the data directories of stopped nodes and writes nothing.

*verify* checks every block, and reports for each group whether a restart would find it intact. If retention has deleted segments, it reports where
the log starts on disk, and the agreed start if that is later. It counts expired records until their space returns. It also checks the snapshots. An _unfinished_ snapshot is the harmless remainder
of a crash. A damaged one makes the command exit with 1.

*diff* compares replicas block by block, from the first entry that all of them have, and names that entry. If one replica ends before another starts,
there is nothing to compare, and the command exits with 1.

*dump* prints the entries of one group, one per line.

*-g*, *--group*=_N_
	Only this group. *dump* requires it.

*-f*, *--from*=_INDEX_; *-n*, *--count*=_N_
	With *dump*: start at this entry, and print at most _N_ entries. If the log starts after _INDEX_, the command says so and prints from its start.

*-j*, *--json*
	Print JSON.

## archive enable

Copies all logs continuously to an S3 bucket or a directory, or changes the settings (_/usr/share/doc/quorate/operations/archive.md_). It creates a missing key
file, checks the URL, and waits for each node's first round. While records are only in the archive, another URL or key needs *--force*.

## archive status

Also shows each node's last round.

## archive disable

Stops the uploads, and deletes nothing. While records are only in the archive, it needs *--force*. Like *archive enable*, it needs *admin* on *identity*.

## archive list URL, archive verify URL, archive retire URL

These run *quorate-log*(1), which also describes *restore --archive*, and *--archive-key* for backups. They need no cluster.

## backup DIR [DIR...] [-o FILE]

Runs *quorate-log backup*. It writes the logs of a node's data directory to one file or to standard output, up to the last entry that the
directory proves to be committed. The node may be running, and the command writes nothing into its directory. It waits some seconds at most for a running node
to note its latest commits, and prints *LEFT OUT* if entries that may have been acknowledged stay unproven. A node that lags has less. For each partition, a line on standard error names the log, counts the
entries, records and bytes, and gives the age of the newest entry. The names of configured logs come from the configuration, if there is one
(*quorate --config* _FILE_ *backup* ...).

Further directories are replicas of the first. If the first _DIR_ is damaged, the command continues with the next one that is intact from that point. Without
such a directory, it names the damaged entry and exits with 1.

*-o*, *--output*=_FILE_
	Write to this file. The command creates or replaces it only when the backup is complete and on stable media.

*-g*, *--group*=_N_
	Only this group.

*--majority-lost*
	Also include entries that the directories cannot prove to be committed. For each group, the command uses the directory whose log reaches furthest. Use it
	on all remaining nodes, stopped, when the majority is lost permanently (_/usr/share/doc/quorate/operations/lost-majority.md_).

*--local-only*
	Leave out offloaded records, which otherwise come from the archive.

*--up-to-damage*
	With *--majority-lost*: if no directory has an intact copy of an entry, end that log before the entry, and abandon the rest. Omit a log
	that cannot be read at all.

## recover --archive URL | BACKUP... | --survivors NODES

Rebuilds this machine's node after a disaster (_/usr/share/doc/quorate/operations/recovery.md_). Run the same command on each machine, and then start the services in any order.
The node and its control daemon must be stopped. Their old files move to _before-recovery-TIME_ in the data directory. If the command is interrupted, repeat it.

*--archive*=_URL_, *--archive-key*=_FILE_, *--at*=_TIME_, *--timeline*=_ID_, *--incomplete*, *--cut*=_MODE_
	As for *quorate-log restore*. The bucket's credentials are those of the control daemon.

*--trial*
	Make a copy that has its offloaded records on its own disks, and no archive.

*--survivors*=_NODES_
	The majority is lost: these nodes exchange their data, and become the only voters. On any other node, the command only moves the old files aside.

*--up-to-damage*
	With *--survivors*: abandon a damaged entry and the later ones of its replica.

*--node*=_N_
	The node to rebuild. The default is the one that has this machine's address.

*--dry-run*
	Show what the node would have, and leave it unchanged.

## restore FILE [FILE...] DIR --node N; restore --check FILE [FILE...]

Runs *quorate-log restore*. It creates the data directory of node _N_ from a backup; *-* is standard input. _DIR_ must be empty or absent.
No node can open the directory until the command has read and verified the whole backup. If the backup is damaged, the command removes what it wrote.
With several backups, each group comes from the one that has the most of it.

Restore the same backup on every node, or on enough for an election. The command prints a fingerprint, and nodes with different fingerprints ignore each other.
So a backup cannot replace a single lost node: start that node with an empty directory, and the other nodes fill it.

*-N*, *--node*=_N_
	The node that the directory is for. A restore from an archive omits the groups of which this node has no replica.

*-g*, *--group*=_N_
	Only this group.

*--cluster*=_NAME_
	Restore the logs for a cluster with this name. Records and offsets stay the same.

*--members*=_N_[,...]
	Continue with these nodes, without the consent of the old majority. Those that were members of a log become its voters; if none was, all of them do. Use it for
	logs that have lost their majority permanently (_/usr/share/doc/quorate/operations/lost-majority.md_). With this option, or with several backups, the command reads each
	backup twice, so none can come from standard input.

*--cut*=*whole*|*partial*|*none*
	The command cuts the ends of the logs so that every transaction is whole, and stops if that is impossible or loses much. *whole* allows any loss,
	*partial* accepts the transactions that stay torn, and *none* keeps every entry.

*--check*
	Only check that the backup is complete and intact, and list its contents.

*quorate-log*(1) describes the other options, which restore from an archive, restore one log, or make a trial copy.

## doctor [-d|--dir DIR]... [--profile dev|lab|bare-metal]

Checks this machine's kernel, memory, processors, interrupts, network and disks. Each check is *ok*, *warn* or *fail*, with the command
that fixes it. Then it lists the profiles that can run here. The directories and the profile default to those of the configuration, if there is one.
If a configured cluster answers within a second, its problems and warnings follow, except with *-o json*. *doctor* changes nothing. It exits with 3 if the
profile cannot run.

## doctor --network

Has the running nodes probe each other, core by core, and shows loss, the largest frame and the round trip of each path. It names the cause and the fix of each
fault, and needs no quorum. It exits with 3 if a path fails or a node cannot be tested.

## doctor --bundle FILE [--network]

Collects versions, configuration, status, metrics, the report of *doctor* and recent messages into a new _.tar.gz_ (*-*: standard output), without secrets or
records. It waits for them for 30 seconds at most, or for *--timeout*, and lists what is missing. It exits with 0 if it has written the archive
(_/usr/share/doc/quorate/operations/bundle.md_).

## scrub

Makes the nodes of this machine verify every byte of their logs now, up to the last entry that was committed when the pass started. A node repairs damaged entries
from another node, and keeps serving. For each node and log, the command prints how much was verified, and how many entries were damaged, repaired and lost.

An entry is *lost* if no node has an intact copy. The message names the log, the entries and the next step. The nodes do not truncate the log. If a copy
returns, with a node that was unreachable or from a backup (_/usr/share/doc/quorate/operations/scrub.md_), the next pass repairs the other nodes from it.

The nodes run the pass, so it continues if you end the command, and a second command joins the running pass. A pass replaces the background scrub
(_storage.scrub_) while it runs, and works even if that is off. Each core reads its logs one after another. It postpones a log that is not serving, and skips and
reports it if it does not return within ten seconds. The command exits with 1 if an entry was lost, a log was skipped, a node stopped, or you
interrupted it.

*--rate*=_SIZE_
	The most bytes per second that each core reads, such as _64M_. The default, 0, means no limit; an append then waits for one read at most.

*--no-wait*
	Start a pass, or show the progress of the running one, and return at once.

## link list, link down|up

Lists, closes and opens the links of this machine's nodes, through the administration sockets in the run directory. While a link is closed, the node neither
sends to that peer nor receives from it.

## dev

Runs a secured cluster of three nodes on 127.0.0.1, with the log _events_, control daemons and a Kafka gateway, until Ctrl-C. Once it is ready, it prints the
addresses, and a user and password for the page and for Kafka; with *-o json*, as one line.

The cluster stays in _DIRECTORY_, by default _~/.local/state/quorate/dev_. *--fresh* first deletes what earlier runs stored there. *--temporary* runs a new
cluster on free ports, and deletes it at the end. *--port* is the port of node 1: by default 7100, or the next free one.

With *--listen 0.0.0.0*, the page and the gateway also serve other hosts, without TLS. *--listen auto* does that only in a container with its own network. *--advertise* says where Kafka's clients reach a forwarded port.
*--open* creates a cluster without security, which has no user and no password.

*--node* _N_ runs only that node, as the Compose file does. With *--hosts* _NAME_, the nodes' hosts are then _NAME_ followed by 1, 2 and 3. *--secrets* _DIRECTORY_ is where they share their key and password.

With a _COMMAND_, the cluster runs until that ends, and the exit status is the command's. Its environment has _$QUORATE_CONFIG_, and each member of the JSON
line, such as _$QUORATE_DEV_KAFKA_.

## setup

Prepares this machine for a node, through drop-in files that survive reboots. It needs root and systemd. It prints its plan and asks, unless *--yes* is given;
*--dry-run* only prints the plan. Its last line says whether a reboot is needed. A second run does only what is missing. If it refuses any part, it changes
nothing and exits with 1. With no option, the card and the CPUs are those of the configuration.

*--device* switches the IOMMU on, and binds the card with this PCI address or interface to vfio-pci. It refuses a card that has an address or a route, or that
belongs to a bond, a bridge or a VLAN. Mellanox cards keep their driver. *--cpus* isolates these CPUs, and sets the governor _performance_. *--huge-pages* reserves
pages of 2 MiB; with *--device*, the default is 1G.

Name two cards for a bond. *--no-iommu* binds them even on a machine without an IOMMU. The cards and the node can then read and write all of the machine's memory.

*--disk* formats an empty disk, and mounts it at _/var/lib/quorate_, which must be empty. The data disk of an earlier setup keeps its data. A disk that holds
anything else is formatted only if *--erase* names it too, and a disk in use never is. Several disks with commas are striped into one array with
*mdadm*(8); if one of them fails, the node loses all its records.

*--encrypt* puts that disk on LUKS2, and prints its recovery key once. *--unlock* _tpm_|_file_ chooses what unlocks it at each boot. *--recovery-key* _FILE_ lets
this machine unlock an encrypted disk again (_/usr/share/doc/quorate/operations/encryption.md_).

*--undo* removes all that *setup* has added, and erases no data. Disable and stop the node first.

## config init

Writes a configuration for a secured cluster of three nodes on this machine, to _./quorate.ini_ or _FILE_ (*-*: standard output). It replaces no file. The
nodes keep their logs below _./quorate-data_ or _DIRECTORY_. The first start of a node creates the key.

## config check, config show

*check* lists every problem in a configuration, with its line and the fix. If each line is valid by itself, it checks that the lines agree
with each other, and then the files in *directory* of *[services]*, except whether a daemon may connect to their addresses. It exits with 2 if it finds a problem. *show* prints the effective configuration, with all defaults and with what the
environment changes; with *-o json*, as an object of sections.

## context list|add|use|remove

Saves clusters under names, in _~/.config/quorate/contexts.ini_ (_$XDG\_CONFIG\_HOME/quorate/contexts.ini_).

*context add* _NAME_ saves the options that locate a cluster: *--api*, *--config*, or *--endpoints* with *--cluster*, and also *--ca*. With *--api*, it
requests the nodes' addresses from that daemon. The first context that you add is in use at once. *context use* _CONTEXT_ selects the cluster for commands that name
none and find no _./quorate.ini_. Without _CONTEXT_, it deselects the context. See *WHICH CLUSTER* above.

## completion bash

Prints the completion script that the package installs. Without the package, run *source <(quorate completion bash)*. It completes commands, options, contexts, and the names of logs and nodes,
for which it waits up to 100 ms. It requests the names of users, clients, roles, issuers, services and instances from a daemon.

# TIMES

*read --since* and *append --timestamp* take a time from 1970 to 2261 in one of these forms:

[[ _10m_, _2h30m_, _7 days ago_
:< an age, by this machine's clock
|  _2026-01-31T11:00:00.5Z_, _2026-01-31 12:00 +01:00_
:< RFC 3339; seconds are optional
|  _2026-01-31 12:00_, _2026-01-31_
:< local time
|  _12:00_, *now*, *today*, *yesterday*
:< local time; a day starts at midnight
|  _@1769857200.5_
:< seconds since 1970

The commands refuse a number without a unit, and a local time that a change of the clocks skips or repeats. Add an offset to such a time.

# EXIT CODES

[[ 0
:< done
|  1
:< failed
|  2
:< wrong usage or configuration
|  3
:< unhealthy: the command worked, but found a problem
|  4
:< a condition or a fence refused an append or a transaction
|  5
:< the nodes aborted a transaction
|  6
:< the outcome of a transaction is not known

# ENVIRONMENT

_QUORATE_CONFIG_
	The configuration, unless *--config* is given.

_QUORATE_API_
	Control daemons, unless *--api* is given.

_QUORATE_API_CA_
	The authorities, unless *--ca* is given.

_QUORATE_CONTEXT_
	The context, unless *--context* is given.

_QUORATE_CREDENTIALS_
	The credentials file, unless *--credentials* is given. Its lines are _name = value_, and may have quotes, comments and *export* as in a shell.

_BROWSER_
	The program that *login* runs, without a shell, to open its address. If the value is empty, *login* runs none.

_QUORATE_SECTION_KEY_
	Overrides a key of the configuration.

_NO_COLOR_
	If set and not empty, turns colours off. Colours appear only on terminals.

# EXAMPLES

Store a file and read it back, byte for byte:

```
quorate append backup --raw /var/log/syslog
quorate read backup --raw | cmp - /var/log/syslog
```

Let a program append to one log, then revoke its access:

```
quorate role create shop --append orders
quorate client create shop --role shop --write shop.credentials
QUORATE_CREDENTIALS=shop.credentials quorate append orders < orders.txt
quorate client delete shop
```

Append records with keys, show the newest ten and wait for more, and copy the last hour to another log:

```
printf 'ada:paid\\nbob:open\\n' | quorate append orders --key-separator : --header source=shop
quorate read orders --last 10 --follow --show time,key
quorate read orders --since 1h -o json | quorate append recent --input json
```

Follow a log as JSON:

```
quorate read events --from end --follow -o json | jq .data
```

Read a log that keeps the last ten gigabytes (_retention\_bytes = 10G_), from the first record that is still there:

```
quorate read events --from start --offsets | head
```

Verify all logs at a limited rate, and send mail if that fails:

```
quorate scrub --rate 100M -o json > scrub.json || mail -s "lost entries" ops < scrub.json
```

Restart the machine of node 3 without interrupting clients:

```
quorate node can-stop 3 --wait && ssh node3 reboot
```

Replace a dead node, and preview the change first:

```
quorate member replace events 3 4 --dry-run
quorate member replace events 3 4
```

Send a backup to another machine, and check it there:

```
quorate backup /var/lib/quorate/1 | ssh elsewhere 'cat > b && quorate restore --check b'
```

Wait until a cluster is healthy:

```
until quorate status >/dev/null; do sleep 1; done
```

# SEE ALSO

*quorated*(8), *quorate-controld*(8), *quorate-kafka*(8), *quorate.ini*(5), *quorate-log*(1), *quorate-bench*(1), *libquorate*(3)
