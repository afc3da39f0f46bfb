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
machine without TLS. A credentials file and the key bring the cluster's authority; otherwise use *--ca* with the output of *quorate cluster ca*.
A credentials file that names daemons is enough to find the cluster. *quorate whoami* shows your subject.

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
	field with spaces, and an unknown value is empty. Text that a spreadsheet would evaluate, such as _=1+1_, gets a leading apostrophe, and so does text that begins with one.
	To get the exact value, remove one leading apostrophe. A number such as _-70_ stays as it is.

*--timeout*=_TIME_
	How long to wait for an answer, in seconds (_2.5_) or with a unit (_500ms_, _2m_). The default is 1 second for *status*, *log* and *member list*, and
	30 seconds for *append* and *read*, including retries. A change of members fails after this long without progress; default 30 seconds.

*-?*, *--help*
	Print the help of a command, like *quorate help* _COMMAND_.

*-V*, *--version*
	Print the version.

# COMMANDS

*quorate help* _COMMAND_ prints the same text with examples, and *DETAILS* says more. A command that would destroy something says what, and asks first. Without a terminal it needs *--yes*.
With *--watch*, *-o json* prints one value per line.

; scripts/check-manual --fix writes the rest of this section.

Many commands have these options:
	- *-w*, *--watch*: again every second, until interrupted
	- *-p*, *--partition*=_P_: one partition of the log: the same as LOG/P
	- *--dry-run*: say what would happen, and change nothing
	- *--yes*: if the change destroys something, do not ask first
	- *--no-wait*: return once it has begun

*status* [*--watch*]
	Show the nodes, the groups, the latency of each stage, and what was dropped. Exits with 3, and says what helps, when a node is unreachable, a log has no leader, a replica is behind, has diverged or does not follow its leader, a disk fails, or the archive fails or is damaged.

*top*
	Show the cluster live: records per second, the latency of each stage, and how far the slowest replica of each log is behind. It needs no control daemon. Keys: q quits; r sorts the logs by records per second, l by lag, n by number. For programs there is 'quorate status --watch -o json'.

*events*
	Show the changes to the cluster, each with its subject and outcome: the newest events, or all from an offset on. The table omits the progress of operations; JSON and CSV have all events. With -o json, each event is an object on a line of its own.
	- *--from*=_OFFSET_: begin with this one
	- *-f*, *--follow*: wait for new ones, until interrupted
	- *--steps*: also show the progress of operations

*group list* [*--watch*]
	List the consensus groups: leader, voters, and the lag of the slowest member. A group is 'degraded' while a member is unreachable or damaged: it works, but survives fewer failures.

*group describe* _GROUP|LOG/PARTITION_ [*--watch*]
	Show the replicas of one group, given by its number or as LOG/PARTITION.

*append* _LOG[/PARTITION] [FILE]_ [*--partition*]
	Append the lines of a file, or of standard input, to a log. Each line is a record.

	A line may hold any bytes. The record does not include the newline; 'read' prints one after each record. With --raw the newline stays in the record, and 'read --raw' returns the exact bytes of the input.

	If the log has several partitions and you name none, records with the same key go to the same partition, in order. Records without a key go to each partition in turn.

	\--input json reads what 'read -o json' prints: an object per line with "data", and optionally "key", "headers" and "timestamp".

	A line that is too long or malformed ends the command. The error names the line, and all earlier lines are in the log.

	\--expect-offset stores the whole input at that offset, or nothing. --fence shuts out all other writers of the partition, until the next --fence or --lift-fence. A writer that a condition or a fence refuses exits with 4.

	\--acks prints a line for every acknowledgement, in the order of the input: the offset of the first record, and the number of records that became durable with it. With several partitions, it prints PARTITION:OFFSET, the number, and the first line's number.
	- *-0*, *--null*: records end with NUL instead of a newline
	- *--acks*: print each acknowledgement when it arrives
	- *--epoch*=_N_: append only while this epoch of an election or a fence lasts
	- *--expect-offset*=_N_: store the whole input at offset N, or nothing
	- *--fence*: take the partition's fence, which refuses all other writers
	- *-f*, *--file*=_FILE_: the same as FILE; '-': standard input
	- *-H*, *--header*=_NAME=VALUE_: add this header to every record; can be repeated
	- *-i*, *--input*=_lines|json_: the format of the input; default lines
	- *--key-field*=_NAME_: each line is a JSON object, and this member is its key
	- *--key-optional*: store a line that lacks the member of --key-field without a key
	- *-k*, *--key*=_KEY_: give every record this key
	- *-K*, *--key-separator*=_TEXT_: each line is a key, this text, and a value; '\\t' is a tab
	- *--lift-fence*: lift the partition's fence, so that all may write again
	- *--raw*: keep each record's newline (or NUL) in the record
	- *--retry*=_SECONDS|forever_: how long to outlast an outage; default 30
	- *--timestamp*=_TIME_: give every record this timestamp: now, RFC 3339 or @SECONDS
	- *-w*, *--window*=_N_: keep at most N records unacknowledged; default: as many as fit

*read* _LOG[/PARTITION]_
	Print the records of a log, one per line.

	The command stops at the end that the log has when it starts, or continues with --follow. It reads all partitions unless you name some. The records of each partition come in order; --last and --since also merge the partitions by append time.

	TIME is an age (10m, 2h30m, 7d), a local time ('2026-01-31 12:00', 12:00, yesterday), RFC 3339 (2026-01-31T11:00:00Z) or @SECONDS since 1970.

	COLUMNS are partition, offset, time (of the append), timestamp (of the producer), key, headers and position, with commas between them. With several partitions, an offset is PARTITION:OFFSET, and --from takes a list of those, such as 0:15,1:40. A position is where --from continues after the record. It ends with @ and the log's id, so that --from refuses it for a new log of the same name.

	With -o json, each record is an object with "data" if it is UTF-8 text or "base64" if it is not, and with its key, headers and timestamp. -o csv prints every column but position. On a terminal, control characters appear as text (ESC as ^[), except with --raw.

	The command skips the records of aborted transactions. It waits for undecided transactions, and fails if that takes longer than --timeout.

	With --consumer-group, the command shares the partitions with the group's other members, resumes at the group's offsets, and commits the records that have reached a file or the next program. --from start, --from end and --since then apply only where the group has no offset yet.
	- *-0*, *--null*: end records with NUL instead of a newline
	- *--from*=_OFFSET|start|end_: where to start; default start, the first record kept
	- *-f*, *--follow*: wait for new records, until interrupted
	- *-g*, *--consumer-group*=_NAME_: read as a member of this group, and commit what is delivered
	- *--idle*=_SECONDS_: with --follow: stop after so long without a record
	- *-k*, *--key*=_KEY_: print only the records with this key
	- *--last*=_N_: start at the N newest records that it would print
	- *--lease*=_SECONDS_: the group replaces a member that is silent for so long; default 10
	- *-n*, *--count*=_N_: stop after N records
	- *--offsets*: the same as --show offset
	- *-p*, *--partition*=_P,..._: only these partitions, such as 0,2 or 4-7; can be repeated
	- *--raw*: print the values' bytes and nothing else
	- *--show*=_COLUMNS_: print these before each value, each followed by a tab; can be repeated
	- *--since*=_TIME_: start at the first record appended at or after TIME
	- *--uncommitted*: also print the records of undecided and aborted transactions
	- *--until*=_OFFSET|TIME_: stop before this offset or append time
	- *--retry*: as for *append*

*log list* [*--watch*]
	List the logs of the cluster.

*log describe* _LOG[/PARTITION]_ [*--watch*]
	Show the partitions of a log: their leaders, and the offsets that they hold. SIZE is rounded to three digits; -o json has the bytes. Only the text form shows the retention, and only if a control daemon answers.

*log settings* _LOG[/PARTITION]_
	Show the settings of a log, such as its retention and its largest record. 0 stands for the default.

*log create* _NAME_ [*--dry-run*]
	Create a log while the cluster runs, and wait until it accepts appends. Its replicas go to the nodes that hold the fewest, or to those of --nodes.
	- *--adopt*: wait until a log is read back from the nodes
	- *--archive-hold*=_WORD_: how long the nodes keep expired records that the archive lacks: until-full, or always, which stops appends instead
	- *--commit-quorum*=_N_: how many replicas must have a record before it is acknowledged; 0: a majority
	- *--compact-after*=_TIME_: compaction leaves younger records alone; 0: 15 minutes, or none if compact\_every is that short; a time such as 7d or 12h
	- *--compact-every*=_TIME_: how often new records are compacted at least; 0: by growth and tombstone age; a time such as 7d or 12h
	- *--compaction*=_WORD_: keep only each key's newest record: off, on, which suspends retention, or with-retention
	- *--engine*=_WORD_: the consensus algorithm, raft or paxos
	- *--first-group*=_N_: Use the files that 'quorate restore --log' has created for all of 'nodes'. It needs the right to administer nodes
	- *--kafka-ahead*=_TIME_: how far a Kafka producer's timestamp may be in the future; 0: one hour; a time such as 7d or 12h
	- *--kafka-behind*=_TIME_: how far a Kafka producer's timestamp may be in the past; 0: no bound; a time such as 7d or 12h
	- *--kafka-time*=_WORD_: whose time the records of Kafka's producers get: producer or append
	- *--local-age*=_TIME_: how long records stay on the nodes; older ones are only in the archive; 0: no bound; a time such as 7d or 12h
	- *--local-bytes*=_SIZE_: how much of each partition stays on the nodes; older records are only in the archive; 0: no bound; a size such as 10G
	- *--nodes*=_N,M,..._: the nodes that may host replicas; without --replicas on each of them
	- *--partitions*=_N_: how many; default 1, or the cluster's default\_partitions
	- *--record-max*=_SIZE_: the largest record, or batch of Kafka's, up to 32M; 0: record\_max of [storage]; a size such as 10G
	- *--replicas*=_N_: of each partition; default 3, or all nodes if fewer
	- *--retention-age*=_TIME_: how long records are kept at least; older ones are deleted; 0: no bound; a time such as 7d or 12h
	- *--retention-bytes*=_SIZE_: how much of each partition is kept at least; older records are deleted; 0: no bound; a size such as 10G
	- *--tombstone-age*=_TIME_: how long compaction keeps the record that deletes a key; 0: one day; a time such as 7d or 12h

*log alter* _LOG_ [*--dry-run*] [*--yes*]
	Change how much of a log is kept at least, its compaction, engine or commit quorum, or add partitions. A retention of 0 sets no bound; without any bound everything is kept. The command asks first if the change would delete or compact stored records, or add partitions to a log that has records. Partitions cannot be removed. With more partitions, most keys go to another one, while their older records stay where they are. A reader may then get a key's new records before its old ones.
	- *--force*: add partitions despite compaction or an election
	- *--nodes*=_N,M,..._: Where the added partitions may be; default: any node. Each has as many replicas as partition 0 has voters
	- *--partitions*=_N_: Add partitions up to this number. Most keys then go to another partition, and their older records stay where they are
	- *--archive-hold*, *--commit-quorum*, *--compact-after*, *--compact-every*, *--compaction*, *--engine*, *--kafka-ahead*, *--kafka-behind*, *--kafka-time*, *--local-age*, *--local-bytes*, *--record-max*, *--retention-age*, *--retention-bytes*, *--tombstone-age*: as for *log create*

*log trim* _LOG[/PARTITION]_ [*--partition*] [*--dry-run*] [*--yes*]
	Delete the records before an offset or an append time, on all nodes. The other records keep their offsets. This cannot be undone, so you have to type the log's name, or use --yes. The records become unreadable at once. The nodes free their space later.
	- *--before*=_OFFSET|TIME_: the first record to keep: an offset, or a time such as 30d, yesterday or 2026-01-31T12:00Z

*log delete* _LOG_ [*--dry-run*] [*--yes*]
	Delete a log with all its records, on all nodes. This cannot be undone, so you have to type its name, or use --yes. Every partition needs a leader, which closes it first.
	- *--force*: delete it even if the archive lacks its end, or partitions cannot be closed; their nodes may then acknowledge appends that are lost
	- *--unchecked*: with --force: even if other logs have no leader; their undecided transactions with this log then wait for your verdict

*log continue* _[LOG[/PARTITION]]_ [*--dry-run*] [*--yes*]
	Let partitions continue that wait after a crash or damage, without the records that they wait for. Without LOG, all waiting partitions continue. A node has cut off the invalid end of a log, which it may have acknowledged. If another node may have those records, start that node instead: then nothing is lost. Otherwise the records from the listed offset on may be lost, and new records take their offsets. This cannot be undone, so you have to confirm it, or use --yes. A partition whose only replica is missing from a new disk or an older copy begins again at offset 0.

*log restore* _LOG_ [*--dry-run*] [*--no-wait*]
	Bring a log back from the archive, with its records, offsets, consumer groups and settings. Without --at, that is the log of this name that was deleted last. The command waits until the archive has reached the time, and then until the log serves. A restore that has begun continues if you interrupt the command.
	- *--as*=_NEW_: The name of the restored log; default: the old name
	- *--at*=_TIME_: the log as it was then, such as 10m or 2027-01-31T12:00Z
	- *--keep-retention*: Keep all limits, even if they delete restored records at once
	- *--no-retention*: Leave out the limit of size too, and not only that of age

*consumer-group list* _[LOG]_ [*--watch*]
	List the consumer groups of a log, or of all logs, with their lag. LAG counts the records that wait for the group, and LAG TIME is the age of the oldest one. LOST counts the records that were deleted before the group processed them.

*consumer-group describe* _LOG CONSUMER-GROUP_ [*--watch*]
	Show a consumer group's offset, lag and member in each partition. LAG counts the records that wait for the group, and LAG TIME is the age of the oldest one. LOST counts the records that were deleted before the group processed them.

*consumer-group reset* _LOG[/PARTITION] CONSUMER-GROUP_ [*--partition*] [*--dry-run*] [*--yes*]
	Move a consumer group's offsets, so that it reads records again or skips them. Stop the group's members first. The command creates a group that does not exist, and asks first if an existing one would skip records.
	- *--to-end*: to the end: skip all records
	- *--to-offset*=_OFFSET_: to this offset, or to one for each partition: 0:15,1:40
	- *--to-start*: to the first kept record
	- *--to-time*=_TIME_: to the first record since a time: 2h, 12:00, 2026-01-31T12:00Z

*consumer-group delete* _LOG CONSUMER-GROUP_ [*--dry-run*] [*--yes*]
	Delete the offsets of a consumer group. The log keeps its records. Stop the group's members first.

*transaction run* _[FILE]_
	Append the JSON lines of a file, or of standard input, to their logs: all or none. Each line is an object with "log" and "data" (or "base64"), and optionally "key", "headers", "timestamp" and "partition". With "expect\_offset", the transaction commits only if the partition ends at that offset. Such a line needs no "data". The commit begins at the end of the input. A bad line, a limit or a signal before that commits nothing. Beyond 256 KiB the records go to the nodes at once, and readers of their partitions wait for the outcome. The exit status is 4 if a condition or a fence refused the transaction, 5 if the nodes aborted it, and 6 if its outcome is not known. Only 0 and 6 can mean a commit.
	- *--max-open*=_SECONDS_: the nodes abort a transaction that holds readers back for so long; default 60

*transaction list* [*--watch*]
	List the undecided transactions, oldest first, and the readers that wait for them. A busy cluster always has some that are a few milliseconds old. HELD BACK counts the records that readers cannot see until the transaction is decided, including those of other writers. GROUPS are the consumer groups that read there.

*transaction describe* _ID_ [*--watch*]
	Show a transaction's state and its undecided parts, without deciding it. HELD BACK counts the records that readers cannot see until the transaction is decided, including those of other writers. GROUPS are the consumer groups that read there.

*transaction resolve* _ID_ [*--yes*]
	Print a transaction's final outcome, and decide it first if it is undecided. The transaction commits if all its parts are prepared. Otherwise it aborts, even if its program is still running. The exit status is 6 if the cluster has forgotten the outcome. \--force is for a transaction with a partition that is lost for good. If the nodes cannot decide, it gives your verdict to the parts in all other partitions. Should the lost partition return, its part may end the other way.
	- *--force*=_commit|abort_: the verdict, if a lost partition keeps the nodes from one

*machine create* _LOG_
	Create the log of a state machine, so that commands may arrive before its first instance. An existing log with three partitions is adopted, if only partition 1 has records. To choose replicas or nodes, run 'quorate log create LOG --partitions 3' first.

*machine describe* _LOG_ [*--watch*]
	Show a state machine's version, snapshots and instances. Exit 3 if it is halted. LAG counts the records that an instance has yet to apply. CALLERS says whether it answers them.

*machine submit* _LOG [COMMAND]_
	Submit a command to a state machine, and print its result. Without COMMAND, all of standard input is the command. The exit code is 4 if the machine refuses it, 5 if it fails in all instances, and 6 if it may or may not apply. With --id, a repetition is safe, and prints the first result.
	- *--id*=_ID_: apply the command only once within five minutes

*machine query* _LOG [QUERY]_
	Let a state machine answer a query, and print the result. This writes nothing. Without QUERY, all of standard input is the query.

*machine skip* _LOG OFFSET_ [*--yes*]
	Let a halted state machine skip the command that it fails at, or that crashes or hangs its instances. The command then has no effect. If an instance that has died had applied it, this takes back what its callers have seen. The skip is void if a live instance applies the command. Restart the instances that hang.
	- *--timer*: skip the timer before that record, if it crashes or hangs

*machine switch* _LOG VERSION_ [*--yes*]
	Switch a state machine to a higher version of its code, at one offset in all instances. Every running instance must support the version. Afterwards, code without it cannot run.

*machine keep* _LOG TIME_ [*--yes*]
	Keep a state machine's commands for at least so long, even if snapshots have replaced them. 0 ends that. 'quorate read LOG/1' prints the commands, among the library's own records.

*machine save* _LOG_
	Let an instance of a state machine save a snapshot, and wait for it.

*machine export* _LOG_
	Print a state machine's latest snapshot, as its program has saved it.

*machine reject* _LOG_ [*--yes*]
	Discard a state machine's latest snapshot, so that new instances load the previous one. Instances that have loaded the snapshot end. Stop the instance that has saved it first.

*elect* _LOG[/PARTITION] [-- COMMAND...]_
	Run a command on one machine at a time. The others wait, and take over when it ends.

	The log needs one partition, and serves only this election: the winner takes its fence, so the log refuses all other writers. The first win in a log without a fence therefore needs the right trim or admin. The command gets the fence's epoch in QUORATE\_EPOCH, for 'append --epoch' or as a fencing token.

	The job is the command and all its descendants. If the lease cannot be renewed, they get SIGTERM, and SIGKILL a sixteenth of the lease later. Both happen before a successor can start, and the exit status is then 4. Otherwise it is the command's. SIGINT, SIGTERM and SIGHUP reach the job as one SIGTERM, and the lease lasts until the job has ended. Ctrl-C reaches it as SIGINT.

	The job is traced with ptrace(2), so that the kernel kills it if this program is killed. Debuggers therefore cannot attach to it, and sudo works in it only for root.

	'quorate log describe' shows the holder.
	- *--lease*=_SECONDS_: replace a silent holder after so long; default 5
	- *--name*=_TEXT_: how others see this candidate; default HOST:PID
	- *--no-trace*: stop only the command's process group; other descendants survive

*service register* _SERVICE ADDRESS:PORT [-- COMMAND...]_ [*--dry-run*]
	Register an instance of a service, or replace the one with its id. The first subject that registers a name owns it. With --keep or a command it stays, renews the TTL, and deregisters the instance when a signal comes or the command ends; it exits as the command does. Without them, the same line again renews a TTL. A command that starts slowly is better off with --http or --tcp: its instance gets no calls before the first check has passed.
	- *--id*=_ID_: of the instance; default ADDRESS:PORT
	- *--keep*: stay until interrupted, and then deregister it
	- *--meta*=_KEY=VALUE_: metadata; may be repeated
	- *--tag*=_TAG_: for lookups; may be repeated
	- *--weight*=_N_: Its share of the calls, from 1; default 1
	- *--zone*=_ZONE_: daemons prefer instances of their own zone
	- *--check-timeout*=_TIME_: of such a check; default 2s
	- *--http*=_PATH_: the daemons GET this path
	- *--interval*=_TIME_: between checks by HTTP or TCP; default 10s
	- *--remove-after*=_TIME_: remove it after it was critical for this long
	- *--tcp*: the daemons connect to its port
	- *--ttl*=_TIME_: it is critical after this long without a renewal

*service deregister* _SERVICE INSTANCE_ [*--dry-run*]
	Remove an instance of a service. The name stays with its owner. A program that still renews the instance registers it again: stop the program instead.

*service list* _[SERVICE]_ [*--watch*]
	List the services, or look up the instances of one.
	- *--health*=_passing|critical|any_: only such instances; default any
	- *--local*: take the daemon's own copy, which needs no quorum
	- *--tag*=_TAG_: only instances with this tag; may be repeated
	- *--zone*=_ZONE_: only instances in this zone

*service describe* _SERVICE [INSTANCE]_ [*--watch*]
	Show a service: what is failing, its owner, and the health, breaker and calls of its instances. Or show one instance, with its registration and the history of its health. It adds up the figures of all control daemons that it reaches, and has them for 1,000 instances, the failing first. 'quorate service list SERVICE' names all.
	- *--local*: as for *service list*

*service call* _SERVICE [PATH]_
	Send a request to a healthy instance of a service, through a control daemon, and print the answer as it comes. Without --data and --file, the methods POST, PUT and PATCH send standard input, unless that is a terminal. Bodies may be binary and of any size. --timeout bounds the whole call; without it the instance has 30 s to begin its answer. The exit code is 1 if the call fails or the status is 400 or above.
	- *-d*, *--data*=_TEXT_: send this as the body
	- *-f*, *--file*=_FILE_: send this file; '-' is standard input
	- *-H*, *--header*=_'NAME: VALUE'_: send this header; may be repeated
	- *-i*, *--include*: print the status and the headers first
	- *-X*, *--method*=_METHOD_: default GET; with a body POST

*service top* _[SERVICE]_ [*--watch*]
	Say what is failing, and show calls, errors and latency of each service, or of each instance of one. It adds up the figures of all control daemons that it reaches. On a terminal it draws again every second, until interrupted. Rates and latencies cover the last 5 to 10 seconds. What fails comes first; it shows at most 1,000 rows. The exit code is 3 while a service is degraded or down.
	- *--once*: print once, on a terminal too

*service watch* _[SERVICE]_
	Show the instances of all services, or of one, and then each change, until interrupted. If a daemon fails, the next one continues without a gap or a repetition. If the daemons no longer have the changes that are due, 'reset' says so, and all instances follow again as 'present', up to 'synced'. With -o json, each event is an object on a line of its own.
	- *--from*=_INDEX_: begin with this change, and not with the instances
	- *--new*: show only what changes from now on

*service delete* _SERVICE_ [*--dry-run*] [*--yes*]
	Remove a service with all its instances, and free its name for other subjects.

*node list* [*--watch*]
	List the nodes: whether they are up, whether they are being drained, and how many groups they lead and host. 'quorate node invite' lets a new machine join.

*node expose* _ADDRESS[:PORT]_
	Let other machines reach the only node of a cluster, so that they can join it. The command edits the configuration file. For a packaged node it then starts or restarts the units. The node keeps its records, and its loopback address for the clients on this machine.
	- *--address*=_IP/BITS_: on that card
	- *--bond*=_active-backup|lacp_: how the two cards of --device A,B work together
	- *--device*=_NAME_: the node's own network card: its PCI address, or an interface
	- *--kafka*: also run a Kafka gateway, on port 9092; machines that join inherit this
	- *--rack*=_NAME_: its rack or availability zone
	- *--set*=_SECTION.KEY=VALUE_: another key of this machine's configuration; 'node' is its own section; can be repeated

*node invite*
	Print the command with which one new machine joins the cluster. Its code works once, and gives that machine the cluster's key. Run this as a user who can read the key.
	- *--life*=_TIME_: how long the code is valid, up to a day (15 minutes)

*node join* _HOST:PORT_
	Make this machine a node of a running cluster, through the control daemon of any node.

	With the --code that 'quorate node invite' prints, the machine receives the configuration and the cluster's key, and then its share of the replicas. With the third node, the logs get three replicas. Run as root on a packaged machine, the command writes both files to /etc/quorate, and starts the units. Otherwise, and with --data, it writes them to DIRECTORY.

	Without a code, the node gets no share, unless it is the third. Run 'quorate node add HOST:PORT' on a machine of the cluster beforehand. For a secured cluster, also copy its key file to DIRECTORY/cluster.key.

	If the command is interrupted, repeat it. If you repeat it later with another --host or --address, the node moves there.
	- *--advertise*=_ADDRESS:PORT_: where clients outside a NAT find this node
	- *--advertise-control*=_ADDRESS:PORT_: where they find its control daemon (the advertised port + 80)
	- *--code*=_CODE_: from 'quorate node invite'; '-' reads it from standard input
	- *--data*=_DIRECTORY_: of the node (./quorate-data); its daemon uses DIRECTORY-control
	- *--host*=_ADDRESS:PORT_: where clients and nodes find this one; otherwise the address that leads to the cluster
	- *--no-rebalance*: with a code: move no replicas to this node; the autopilot still does
	- *--start*: start quorated here, with a control daemon and any gateway beside it
	- *--address*, *--bond*, *--device*, *--kafka*, *--rack*, *--set*: as for *node expose*

*node add* _HOST:PORT_ [*--dry-run*]
	Add a new machine to the running cluster. It gets a number, which all nodes learn at once; then start it there with 'quorated --join'. 'quorated --join' alone is enough where the control daemons accept changes from the new machine.
	- *--control*=_ADDRESS:PORT_: Of its control daemon; by default the client port + 80
	- *--link*=_IP_: IP address on the network between the nodes, where they have one

*node move* _NODE HOST:PORT_ [*--dry-run*]
	Tell all nodes that one of them has a new address. A node that starts with a new 'host' in its own section does this automatically, through its control daemon.
	- *--control*, *--link*: as for *node add*

*node remove* _NODE_ [*--dry-run*]
	Remove a drained node for good. A new node may get its number.

*node can-stop* _NODE_
	Say whether a node can stop now without stopping a partition, and why not. Exits with 0 if it can, and with 3 if not. Ask about one node at a time, just before you stop it.
	- *--force*: ignore partitions that have too few voters to spare one
	- *--max-wait*=_TIME_: like --wait, but for at most this long
	- *--wait*: wait until it can, unless it never will

*node drain* _NODE_ [*--dry-run*] [*--yes*] [*--no-wait*]
	Take a node out of service, before its machine is restarted or because it is gone for good: it hands leadership over, its replicas move to other nodes that can host them, and it gets nothing new until 'quorate node resume'. Waits until it is done; the drain continues if you interrupt the command. Exits with 3 when something stays that no other node can take: you can restart the machine then, but not wipe it.

*node resume* _NODE_
	Put a drained node into service again.

*node balance* _on|off_
	Set whether the cluster moves leadership automatically, so that all nodes lead about the same number of groups.

*cluster key*
	Create the cluster's key file if there is none, and show which keys the nodes have. With --rotate, replace the key while the cluster runs. Copy a new file to each machine that has not joined by an invitation. A rotation has three steps. Where the nodes share the file, one call takes them all. Otherwise each call takes one, and exits with 3: then copy the file to all other machines, however they joined.
	- *--print-next*: for a key file that you edit yourself: print it with a new second key, and change nothing
	- *--rotate*: replace the key, or continue its replacement

*cluster rebalance* [*--dry-run*] [*--no-wait*]
	Spread the replicas of all logs over racks, machines and nodes, as far as the disks have room, and then the leaders. The logs serve meanwhile. Waits until it is done; the rebalance continues if you interrupt the command. Exits with 3 if some partitions could not be changed.
	- *--replicas*=_N_: Raise every partition to so many voters; default: keep their number

*cluster autopilot* _on|off|pause_
	Let the cluster look after itself. The autopilot re-creates the replicas of a dead node, moves replicas off filling disks and onto new nodes, and spreads the leaders. Without an argument, show what it does or waits for. Pause it before a long planned stop; 'on' ends a pause early. 'quorate events' lists its actions with their reasons.
	- *--dead-after*=_TIME_: a node that is missing for this long counts as dead (15 minutes)
	- *--for*=_TIME_: how long the pause lasts (4 hours)

*cluster upgrade* [*--dry-run*]
	Confirm an upgrade. Until then the cluster keeps the formats of the release that it ran before, so that you can go back. This cannot be undone. The command refuses while a node, a control daemon or a Kafka gateway runs an older release or does not answer.
	- *--force*: ignore the nodes, daemons and gateways that do not answer

*member list* _[LOG[/PARTITION]]_ [*--watch*] [*--partition*]
	List the nodes that hold each log, or one log: voters, learners and the progress of each, as the leader knows it.

*member add* _LOG[/PARTITION] NODE..._ [*--partition*] [*--dry-run*] [*--yes*] [*--no-wait*]
	Add nodes to a log. A node joins as a learner, which receives everything and does not count, and becomes a voter when it has been filled and has kept up. Where control daemons run, a log takes any node of the cluster; without them it takes the nodes in 'replicas' or 'standby' of its section. If you repeat it, the command continues where it was interrupted.
	- *--force*=_NODE_: begin the change although the voters that answer would be no quorum, or a node does not answer or lacks room: NODE is the one added or removed; can be repeated
	- *--kept-up*=_TIME_: how long it has to keep up before it votes, such as 10 or 500ms; default 3
	- *--learner*: it stays a learner

*member promote* _LOG[/PARTITION] NODE..._ [*--partition*] [*--dry-run*] [*--yes*] [*--no-wait*]
	Make learners voters at once, even if they are not filled yet.
	- *--force*: as for *member add*

*member remove* _LOG[/PARTITION] NODE..._ [*--partition*] [*--dry-run*] [*--yes*] [*--no-wait*]
	Remove nodes from a log. Removing a voter leaves fewer copies, so the command asks first. A node deletes its replica of a log that was created while the cluster ran, and keeps its files of a log from the configuration file.
	- *--force*: as for *member add*

*member replace* _LOG[/PARTITION] OLD-NODE NEW-NODE_ [*--partition*] [*--dry-run*] [*--yes*] [*--no-wait*]
	Replace a voter, even a dead one, with a new node. The new node joins as a learner and is filled; when it has kept up, one change of voters adds it and removes the old one.
	- *--force*, *--kept-up*: as for *member add*

*member transfer* _LOG[/PARTITION] [NODE]_ [*--partition*] [*--dry-run*] [*--yes*] [*--no-wait*]
	Hand leadership of a log to a node, or to the most up-to-date voter.

*operation list* [*--watch*]
	List operations, which are changes that take a while, such as drains and changes of members: those that run, and those that ended recently.
	- *--running*: only those that run

*operation show* _NUMBER_
	Show one operation: the request, its progress and its result.

*operation wait* _NUMBER_
	Wait until an operation has ended, and show its progress. Exits with 1 if it failed, or with 3 if something stays on a node that was drained.

*operation cancel* _NUMBER_
	Stop an operation at the next point where nothing is left half done.

*login*
	Log in with a browser, or as a client with its secret. Later commands, and programs of this user, then act as that subject. The command prints an address, and opens it with $BROWSER or xdg-open. The login is kept in ~/.config/quorate/credentials/CLUSTER, and renews itself.
	- *--client*=_NAME_: as this client, and not as a person
	- *--port*=_N_: the local port that the browser returns to; default: any
	- *--provider*=_NAME_: an issuer, or 'quorate'; default: the first issuer
	- *--secret-file*=_FILE_: its secret; otherwise a prompt, or standard input

*logout*
	End the login at its provider, and forget it.

*whoami*
	Show your identity in the cluster, its source, and your roles.

*cluster ca*
	Print the certificate of the cluster's own authority, for a browser, curl or another client. With --format, print a Kafka client's properties without a login. Those for Java contain the authority, and those for librdkafka expect it in ca.pem. 'quorate client create --format' writes complete files.
	- *--format*=_KIND_: librdkafka or java: print properties for Kafka's clients

*auth enable* [*--yes*]
	Secure a running cluster: give all nodes a key, let them seal what they send, and then require credentials from every caller. The command says what to copy where, and exits with 3 while it waits for that; then run it again. With --mode both it stops before the last step, so that programs can get their credentials first. There is no way back.
	- *--mode*=_both|required_: how far to go; default required

*auth can-i* _append|read|admin|register|call|consume|describe|create|delete|transact|trim [LOG|RESOURCE]_
	Say whether you, or another subject, may do something. Exits with 1 if not. The verb is append, read, trim, admin, register, call, consume, describe, create, delete or transact. The resource is a log, or nodes, services, identity or audit; logs:NAME is always a log, and services:NAME a service. With consume, or as consumer-groups:NAME, it is a consumer group. Without one, the question is about all logs, services or consumer groups.
	- *--as*=_SUBJECT_: for another: user:NAME, client:NAME

*user list*
	List the users of the built-in provider, and their roles.

*user create* _NAME_ [*--dry-run*]
	Create a user, who can then run 'quorate login' and open the page. The password comes from a prompt, from standard input, or from --password-file.
	- *--certificate*=_NAME|none_: The name of the client certificates that identify it, such as CN=app,O=Acme
	- *--no-password*: it cannot log in
	- *--password-file*=_FILE_: its first line is the password
	- *--role*=_ROLE,..._: all of its roles; can be repeated
	- *--scram*=_on|off_: Kafka's clients may use SCRAM. Switching it on needs a new password or secret
	- *--scram-file*=_FILE_: its SCRAM keys, as Move.java exports them from Kafka
	- *--uid*=_N|none_: The local user that acts as this user on the Unix socket

*user alter* _NAME_ [*--dry-run*]
	Change a user's roles, password or uid.
	- *--password*: ask for a new password
	- *--certificate*, *--no-password*, *--password-file*, *--role*, *--scram*, *--scram-file*, *--uid*: as for *user create*

*user delete* _NAME_ [*--dry-run*] [*--yes*]
	Delete a user. Its logins, tokens and tickets end.

*client list*
	List the clients, and their roles.

*client create* _NAME_ [*--dry-run*]
	Create a client for a program. Its secret is shown once, or written to a file. The program finds the file of --write by QUORATE\_CREDENTIALS. The file also names the daemons and their authority, so it works on any machine. With --format, the file has all properties for a Kafka client instead. librdkafka also needs FILE.pem in its working directory.
	- *--format*=_KIND_: librdkafka or java: write properties for a Kafka client
	- *--public*: It has no secret and no roles, and only acts for users
	- *--redirect*=_URI_: a redirect address for logins; can be repeated
	- *--write*=_FILE_: put its credentials there; a new file gets mode 0600
	- *--certificate*, *--role*, *--scram*: as for *user create*

*client alter* _NAME_ [*--dry-run*]
	Change a client's roles or redirects, or give it a new secret. \--write replaces only a file of the same client, and keeps its format, owner and mode.
	- *--new-secret*: Generate a new secret, and end the client's tokens
	- *--certificate*, *--role*, *--scram*: as for *user create*
	- *--format*, *--redirect*, *--write*: as for *client create*

*client delete* _NAME_ [*--dry-run*] [*--yes*]
	Delete a client. Its tokens and tickets end within a second.

*role list*
	List the roles, and what each of them grants.

*role create* _NAME_ [*--dry-run*]
	Create a role. It permits what the options say, and nothing else. A pattern is the name of a log, a consumer group or a service, or the beginning of names and '\*'. No verb implies another.
	- *--admin*=_LOGS_: create, alter and delete them, and change their members; can be repeated
	- *--allow*=_VERB:RESOURCE_: read or admin of nodes, services or identity; read of audit; can be repeated
	- *--append*=_LOGS_: append to the logs of this pattern; can be repeated
	- *--call*=_SERVICES_: call them through a daemon; can be repeated
	- *--consume*=_GROUPS_: join, reset and delete the consumer groups of this pattern, on logs that it may read; can be repeated
	- *--create*=_LOGS_: only create them; can be repeated
	- *--delete*=_LOGS_: only trim and delete them; can be repeated
	- *--describe*=_LOGS_: only see them; can be repeated
	- *--describe-group*=_GROUPS_: only see them, in Kafka's protocol; can be repeated
	- *--lookup*=_SERVICES_: look them up, and monitor them; can be repeated
	- *--read*=_LOGS_: read them; can be repeated
	- *--register*=_SERVICES_: register instances of the services of this pattern; can be repeated
	- *--trim*=_LOGS_: only trim them; can be repeated

*role alter* _NAME_ [*--dry-run*]
	Replace all grants of a role by those of the options. With --dry-run, the command only lists the rights that each subject would lose.
	- *--admin*, *--allow*, *--append*, *--call*, *--consume*, *--create*, *--delete*, *--describe*, *--describe-group*, *--lookup*, *--read*, *--register*, *--trim*: as for *role create*

*role delete* _NAME_ [*--dry-run*] [*--yes*]
	Delete a role, and remove it from all users, clients and mappings.

*role acls* _[SUBJECT]_
	List the ACLs that Kafka's tools have given to users and clients.

*issuer list*
	List the external identity providers that the cluster trusts. With -o json, it prints all settings of each.

*issuer add* _NAME_ [*--dry-run*]
	Trust an external identity provider. Its subjects are NAME:SUB, and have the roles that --map gives them.
	- *--algorithm*=_RS256|PS256_: The algorithm of RSA keys that name none: RS256 (the default) or PS256
	- *--audience*=_TEXT_: What their aud must be or hold
	- *--claim*=_NAME_: Where roles come from: a name (roles by default), or a path with dots
	- *--client-id*=_ID_: The client id of 'quorate login' and the page at the issuer
	- *--issuer-ca*=_FILE_: the authority that signed its certificate, on the daemons' machines
	- *--jwks-url*=_URL_: Where its keys are, in place of discovery
	- *--keys*=_FILE_: its public keys as a JWKS, instead of fetching any
	- *--map*=_VALUE=ROLE_: map a value of that claim to a role; can be repeated
	- *--scope*=_TEXT_: The scopes that they request
	- *--secret-file*=_FILE_: its secret for HS256, instead of keys
	- *--type*=_at+jwt|JWT_: Their typ: at+jwt (the default) or JWT
	- *--url*=_URL_: The iss of its tokens; discovery begins there

*issuer alter* _NAME_ [*--dry-run*]
	Change a provider's settings. An empty value unsets; --map replaces all mappings.
	- *--algorithm*, *--audience*, *--claim*, *--client-id*, *--issuer-ca*, *--jwks-url*, *--keys*, *--map*, *--scope*, *--secret-file*, *--type*, *--url*: as for *issuer add*

*issuer remove* _NAME_ [*--dry-run*] [*--yes*]
	Stop trusting a provider. The tickets of its subjects end.

*quota list*
	List the quotas.

*quota set* _NAME_ [*--dry-run*]
	Limit the bytes a second that a client appends or reads at each server. NAME is a subject, or 'default' for each subject without a rate of its own. For Kafka's clients it can also be client-id=ID or default-client-id.
	- *--append*=_SIZE|none_: bytes a second that it may append
	- *--read*=_SIZE|none_: bytes a second that it may read

*token create* _[SUBJECT]_
	Print an access token for yourself, or for a user or a client. Standard output gets the token alone. It has the roles that its subject has at each request.
	- *--life*=_TIME_: how long it is valid; default a day

*token inspect* _[FILE]_
	Show a token's claims, from a file or from standard input. The command contacts no daemon, and does not check the signature.

*token revoke* _[FILE]_
	Revoke a token, from a file or from standard input; or one by its id; or all tokens, logins and tickets of a subject. A subject that still has its password or secret can get new ones: delete it, or change that.
	- *--id*=_ID_: The jti of a token of any issuer
	- *--subject*=_SUBJECT_: all tokens of this subject

*key list*
	List the keys that sign access tokens. The key of the nodes is another one: see 'quorate cluster key'.

*key rotate*
	Sign access tokens with a new key from now on. Tokens of older keys stay valid until they expire.
	- *--drop*: forget the older keys: all their tokens end now

*audit*
	Show the audit log: changes, logins, tickets and refusals, each with its subject, time, origin and result. It prints the newest records, or all that the options select. With -o json, each record is an object on a line of its own.
	- *--since*=_TIME_: only what happened from then on, such as 2h, yesterday or 2026-01-31T12:00Z
	- *--subject*=_SUBJECT_: only what this subject did, such as user:ada or uid:1000; a name alone matches any kind
	- *--from*, *--follow*: as for *events*

*doctor*
	Check what this machine can do, and say how to fix what it cannot. Changes nothing. Exits with 3 when the profile cannot run here, or a path fails the network test. Directories and profile come from the configuration, if there is one. If its cluster answers within a second, its problems and warnings follow, except with -o json. \--bundle collects versions, configuration, status, metrics, this report and recent messages, without secrets or records. It waits 30 seconds at most, or --timeout, and lists what is missing. It exits with 0 if it has written the archive.
	- *--bundle*=_FILE_: write a new .tar.gz for a request for help; '-': standard output
	- *-d*, *--dir*=_DIR_: data directory to look at; can be repeated
	- *--network*: test the network between the running nodes instead
	- *--profile*=_dev|lab|bare-metal_: the profile to judge by; default dev

*scrub*
	Read all logs of the nodes of this machine, and repair what is damaged. Every entry that was committed when the pass began is verified. Damaged ones come back from another node while the logs are served. Exits with 1 when something was not read, or is lost because no node has it. If you interrupt the command, the pass continues, and the same command shows it again.
	- *--no-wait*: start the pass, or show its progress, and return
	- *--node*=_NODE_: only this node
	- *--rate*=_SIZE_: the limit in bytes per second for each core of a node, such as 64M; 0, the default: as fast as the disk gives them, one read at a time
	- *--run-dir*=_DIR_: where the sockets are, instead of the configuration's

*archive enable* _URL_ [*--yes*]
	Copy all logs continuously to a bucket or a directory, or change the archive's settings. It checks the URL, and waits for each node's first round. It exits with 3 on a problem. A new URL or key begins a new timeline, which uploads everything again.
	- *--archive-key*=_FILE_: the key, which is created if the file is missing (default: the key in use, else archive.key)
	- *--force*: even if records are only in the current archive
	- *--interval*=_TIME_: Between rounds; at first 30 seconds
	- *--new-timeline*: upload everything again, if the archive is damaged; 'log restore' then reaches no earlier time
	- *--no-wait*: do not wait for the first rounds
	- *--window*=_TIME_: How far back restores reach; at first 7 days

*archive disable* [*--yes*]
	Stop archiving. The objects stay, and can still be restored.
	- *--force*: as for *archive enable*

*archive status* [*--watch*]
	Show the archive's settings, and the times that it can restore. Exits with 3 if it names a problem, such as a node that cannot upload.

*archive list*
	The contents of an archive: see *quorate-log*(1).

*archive verify*
	Check an archive without restoring it: see *quorate-log*(1).

*archive retire*
	Delete a timeline that has ended: see *quorate-log*(1).

*backup*
	The committed logs of a data directory, as a file: see *quorate-log*(1).

*recover* _BACKUP..._ [*--dry-run*] [*--yes*]
	Rebuild this machine's node from an archive, from backups, or from the survivors of a lost majority. Run the same command on each machine, and then start the services in any order. With --control-log, replace only the control log: stop all nodes, and start them once the command has run on all machines. The node and its control daemon must be stopped. Their old files are moved aside, and nothing is deleted. The command prints what would be lost before it asks. If it is interrupted, repeat it; with --survivors, on all survivors. Nodes that were recovered from different data lock each other out, and 'quorate status' says so. The command finds a bucket's credentials as the control daemon does.
	- *--archive*=_URL_: restore this archive
	- *--archive-key*=_FILE_: the key of the archive, or of encrypted backups
	- *--at*=_TIME_: the archive's state at this time; default: the newest
	- *--control-log*: replace only the control log, by that of the backups or by an empty one
	- *--cut*=_MODE_: whole, partial or none: what to do about torn transactions
	- *--incomplete*: accept missing logs, and partitions that end early
	- *--node*=_N_: the node to rebuild; default: the one with this machine's address
	- *--survivors*=_NODES_: the majority is lost: continue with the data of these nodes
	- *--timeline*=_ID_: this timeline of the archive, if several fit
	- *--trial*: make a copy that leaves its source and the bucket alone
	- *--up-to-damage*: with --survivors: end a log before a damaged entry

*restore*
	Restore a backup to a data directory, or check one: see *quorate-log*(1).

*verify*
	Check every block of a data directory, offline: see *quorate-log*(1).

*diff*
	Compare the logs of data directories, offline: see *quorate-log*(1).

*dump*
	Print the entries of a data directory, offline: see *quorate-log*(1).

*bench*
	Measure a cluster, or an embedded one: see *quorate-bench*(1).

*link list*
	List the links of the nodes of this machine.
	- *--node*=_NODE_: only of this node
	- *--run-dir*: as for *scrub*

*link down*
	Close a link: the node neither sends to its peer nor hears from it until the link is opened again.
	- *--node*=_NODE_: the node whose link it is
	- *--peer*=_NODE_: the node at the other end
	- *--run-dir*: as for *scrub*

*link up*
	Open a link that was closed.
	- *--node*, *--peer*: as for *link down*
	- *--run-dir*: as for *scrub*

*dev* _[-- COMMAND...]_
	Run a secured cluster of three nodes on this machine, with its page and a Kafka port, until Ctrl-C. It needs no configuration and no privileges. Other commands, and programs that name no endpoints, find the cluster while it runs. Its records stay in ~/.local/state/quorate/dev. With a COMMAND, the cluster stops when that ends, and its exit status is returned. The command gets QUORATE\_CONFIG, and QUORATE\_DEV\_ENDPOINTS, \_CLUSTER, \_PAGE, \_KAFKA, \_USER, \_PASSWORD and \_CONFIG.
	- *--advertise*=_HOST:PORT_: where Kafka's clients reach a forwarded port
	- *--data*=_DIRECTORY_: keep the cluster there
	- *--fresh*: first delete the records, logs and users of earlier runs
	- *--hosts*=_NAME_: with --node: the nodes' hosts are NAME1, NAME2 and NAME3
	- *--listen*=_ADDRESS_: 0.0.0.0: serve the page and Kafka to other hosts too; auto: only in a container with its own network; default 127.0.0.1
	- *--node*=_N_: run only this node, as the Compose file does
	- *--open*: no security: any client may read and change everything
	- *--port*=_N_: of node 1; default 7100, or the next free one
	- *--secrets*=_DIRECTORY_: with --node: where the nodes share their key and password
	- *--temporary*: a new cluster on free ports, which is deleted at the end

*setup* [*--dry-run*] [*--yes*]
	Prepare this machine for a node: its network card, CPUs, huge pages and data disk. Prints its plan, and asks before it changes anything. The changes survive reboots. Each option is independent of the others; with none, the card and the CPUs are those of the configuration. It refuses a card or a disk that the system uses.
	- *--cpus*=_LIST_: isolate these CPUs, such as 2,3
	- *--device*=_CARD_: give this card to the node: a PCI address or an interface; two with a comma for a bond
	- *--disk*=_DISK_: format this empty disk, and mount it at /var/lib/quorate; several with commas are striped
	- *--encrypt*: put that disk on LUKS2, and print its recovery key
	- *--erase*=_DISK_: format these disks of --disk even if they are not empty
	- *--huge-pages*=_SIZE_: reserve this much memory; with --device, default 1G
	- *--no-iommu*: bind it even without an IOMMU; the card and the node can then read and write all of the machine's memory
	- *--recovery-key*=_FILE_: let this machine unlock an encrypted disk again
	- *--undo*: remove all that setup has added; the data stays on its disk
	- *--unlock*=_HOW_: unlock it at each boot by 'tpm' or 'file'; default: tpm if there is one

*config init* _[FILE]_
	Write a configuration for a secured cluster of three nodes on this machine, with one log. The file is ./quorate.ini unless you name another; '-' is standard output. An existing file is not overwritten. The first start of a node creates the key beside it.
	- *--data*=_DIRECTORY_: where the nodes keep their logs; default ./quorate-data

*config check* _[FILE]_
	List every problem of a configuration, with its line and how to fix it. Exits with 2 when there is one. QUORATE\_SECTION\_KEY in the environment counts, as it does for quorated. The key file and the files in 'directory' of [services] are checked too.

*config show* _[FILE]_
	Print the configuration in effect, with all defaults and with what the environment changes.

*context list*
	List the clusters that are kept under a name, in ~/.config/quorate/contexts.ini.

*context add* _NAME_
	Keep a cluster under a name: the options that say where it is. The address of its page is enough, because a control daemon knows where the nodes are. The first cluster that you add is in use at once.

*context use* _[CONTEXT]_
	Choose the cluster of commands that name none, wherever there is no ./quorate.ini. Without CONTEXT, no context is in use. For one command there is --context, for one shell QUORATE\_CONTEXT.

*context remove* _CONTEXT_
	Forget a cluster's name. The cluster is not touched.

*completion* _bash_
	Print a completion script for bash.

# DETAILS

This section adds to *COMMANDS*. The pages that it names are in _/usr/share/doc/quorate_.

## Watching

See _operations/health.md_, and for *doctor* _operations/network.md_ and _operations/bundle.md_.

*status*
	The stages are rx, batch, disk, quorum and ack, each with its median and 99th percentile over the last seconds with traffic. FREE is the space on the data disk. START is
	the offset of a replica's first record; RECORDS and the size count from there. The last line shows each configured Kafka gateway as *up* or *away* (_gateways_ in JSON).
	Warnings name disabled durability, a wrong clock, a nearly full disk, an absent gateway, a missing or different key, a key file that other users can read, and who could control a
	cluster that does not require credentials. In JSON, those about the security of nodes are in _security_, not in _warnings_.

*top*, *events*, *log describe*
	*top* shows what each node acknowledges, receives, sends and drops, and the latencies of its slowest core. Logs without a leader come first.
	*events* reads the control log, where progress is _operation.step_. In *log describe*, END is one past the last record.

## Records

See _records.md_, _conditions.md_, _elections.md_ and _groups.md_ in _develop_, and _consumer-groups.md_ and _transactions.md_ in _operations_.

*append*
	Each record leaves at once, and may be empty. Its key, headers and timestamp count towards its size. Except with *--raw*, the command refuses input with the byte order mark of UTF-16 or UTF-32.
	It prints a note if values keep the mark of UTF-8, or the CR of CR LF. *-K*, *--key-field* and *-i json* skip that mark and blank lines.
	An empty input still needs a quorum and the right to append, in the named partition or in all, so *append* _LOG_ *</dev/null* is a probe.
	- *-K* splits at the first _TEXT_, and stops at a line without it. _TEXT_ has up to 16 bytes, and may hold \\t, \\n, \\r, \\0, \\\\ and \\xHH. Quotes and CR are ordinary bytes.
	- *--key-field* stores the line unchanged. The key is a string, or the digits of a signed 64-bit integer; null gives none. It stops at a line without the member, unless you add *--key-optional*, and at a key with a lone surrogate. _a.b_ is the member of that name, or else _b_ in _a_.
	- *-i json* accepts CR LF, ignores _partition_, _offset_ and _append\_time_, and refuses unknown members and lone surrogates. *--key* and *--timestamp* apply to objects without their own, and *--header* precedes an object's headers.
	- *--expect-offset* takes up to 65536 lines, with the size of one record. A conflict names the end (_end_ in JSON), even for an empty input.
	- *--fence* (_epoch_ in JSON) and *--lift-fence* act before the first line.
	- *--retry* defaults to *--timeout* if that is given, and covers the start too. *forever* is 49 days. Retries store no line twice. Reading pauses at 65536 unacknowledged records, the largest *--window*, or about 32 MiB.
	- *--raw* with several partitions needs *-p* or a key.
	- *--acks* separates its columns with tabs. With *-o json*, a line has _offset_, _records_, _sent\_ns_ (the library got the last record) and _acked\_ns_, by the monotonic clock; with several partitions also _partition_ and _line_. The summary comes last.

	A terminal shows the progress. Ctrl-C stops sending, and waits for the records in flight; a second one ends the command. If a partition fails, the command stops sending to all, waits for the others, and exits with 1.
	It names the last line sent, the lines that are not in the log, and those in doubt (on a terminal, twelve ranges of each). All other lines up to that one are in the log.

	The summary goes to standard error, or as JSON to standard output: _records_ (acknowledged), _bytes_, _unacknowledged_, _first\_offset_ and _last\_offset_. With several
	partitions, the offsets are in _partitions_, and _last\_line_ is the last line sent. After a failure, _lines\_in\_doubt_ and _lines\_not\_stored_ list ranges as [first, last].

*read*
	- *--from*: if the record is deleted, the error names the first one left. Partitions that a list omits start at their first record. To resume, join the last position of each partition, and give the log's id once: _0:15,1:40@7_. The id is the group number of partition 0, and every suggested position has it. Without a consumer group, an interrupted or failed read of several partitions prints such a list on standard error.
	- *--last* counts all partitions together. Like *--count*, it counts only the records that the command prints, so *--key ada --last 1* gives that key's newest record. For a rare key it may read the whole log.
	- *--until* also merges by append time. An offset needs a single partition, and a time excludes *--follow*.
	- *--follow*: *--timeout* alone sets both *--idle* and *--retry*, and reaching either then exits with 1.
	- *--idle* exits with 0 once the leaders confirm that there is no record, or with 1 if an undecided transaction holds records back for the time of *--retry* beyond that. A member first waits for its share.
	- *--retry* works as for *append*, and reports an outage after two seconds.
	- *--show* prints local times in RFC 3339, headers as _NAME=VALUE_ with commas, a missing column as empty, and a plain offset beside the column *partition*. If keys or headers may hold tabs or newlines, use *-o json*.
	- *-g* excludes *-p*, *--from* with an offset, *--last*, *--until* and *--key*. *--lease* is 0.1 to 600 seconds; a member with a slow reader keeps its share, but delays a handover for one lease at most.

	A member commits a record once it is in a file, or once the next program has read it and the following one from the pipe or socket. If none follows, five seconds or the member's end suffice. It commits once a second and at its end, and then leaves the group. So it ends only when its output has been read.
	After Ctrl-C or SIGTERM it waits five seconds for that, and five for the commit, and exits with 1 if the commit fails. After *kill -9*, the group repeats the records
	since the last commit.

	From a pipe, a read gets one record, or up to 4 KiB after the first 1,024 records. Only the first of them counts until the program reads again, so after *head*(1) the group skips nothing. It repeats the last record that was read, and at most 4 KiB more.
	If the program closes the pipe without reading, the command says so and exits with 1.

	A JSON record has _offset_, and _data_ or _base64_. It may have _key_, _headers_ (objects with _name_ and _value_) and _timestamp_ (RFC 3339 in UTC, nine decimals); binary ones are _key\_base64_, _name\_base64_ and _value\_base64_.
	Several partitions or *--show* add _partition_ and _append\_time_, and *--show* adds _position_. In CSV, a key or value with a NUL is in base64 too, and the headers are one field of JSON.
	*events* and *service call* also show control characters as text on a terminal, but never in a pipe or a file.

*consumer-group reset*, *transaction*, *elect*
	*reset* takes one target, and changes nothing if an offset is outside the kept records. *transaction run* prints the id, and the first offset in each partition; *--max-open* is at most 900.
	*describe* also shows a transaction that has ended. *resolve* asks before it aborts an open one, and exits with 6 if a partition does not answer. For *--force*, type the verdict again, or give *--yes*.
	The *--name* of *elect* has up to 100 printable ASCII characters, without spaces.

## Logs

See _retention.md_, _compaction.md_, _engines.md_ and _archive-restore.md_ in _operations_. *log create*, *alter*, *delete*, *trim*, *restore* and *settings*, *events*, *operation*, *service*, and the *node* commands that change the cluster
need a control daemon. If one fails, another finishes the change, which takes effect once. Sizes and times are written as in the configuration: _10GB_, _1.5 GiB_, _1w_. G, GB and GiB all mean 1024³ bytes.

*log create*
	A log has 1 to 1024 partitions of 1 to 7 replicas. The command waits about three seconds for a node that has just fallen silent, and up to 60, or *--timeout*, for the log. It then exits with 1, but the log remains.
	The daemon refuses in advance if a node lacks the disk space, or its own node the memory; for another node's memory, the command prints the error of that node's daemon. *--dry-run* shows where the partitions would be.

*log alter*
	It also changes logs of the configuration file. It waits five seconds until a new engine or commit quorum is in force, and says so if it is not. It exits with 1 if an added partition has no leader after ten seconds.

*log trim*, *log restore*, *log continue*
	*--before* is at most the end, and not in the future. A dry run does not foresee undecided transactions.
	*restore* waits ten minutes, or *--timeout*, for the archive. If no log of that name was deleted, it restores the newest time. It needs *--as* while the name is taken.
	*continue* waits 30 seconds, or *--timeout*, for leaders. It needs the right to administer the logs, and no control daemon.

## Nodes and members

See _operations/members.md_, _operations/bonds.md_ and _operations/autopilot.md_. Drains, rebalances, restores of logs and changes of members are operations. A command that waits for one reports every 10 seconds.

*node list*, *node expose*, *node join*, *cluster upgrade*
	Without a control daemon, *list* and *upgrade* ask the nodes, and *list* cannot show drains. *expose* needs a secured cluster, sets _host_ and _loopback_, and restores the old file if a packaged node does not start.
	*join --start* writes to _DIRECTORY_ even as root; repeat it to restart the node. A copied _cluster.key_ needs mode 0600. For https, give *--ca*, or _$QUORATE_API_CA_ to *quorated --join*.

*node drain*
	It removes the node's learners, and names each replica that stays, as all do with three replicas on three nodes. Until a node has joined, logs of the configuration file move only to nodes on standby.
	It exits with 0 if the node leads and holds nothing, and with 3 if it is _partial_. It exits with 1 if a partition that could have moved did not, no leader reports its members, or the control log does not know it (*log create --adopt*).

*cluster rebalance*
	*--dry-run* also lists each node's bytes before and after, and the replicas that do not fit.

*member list*
	A *voter* counts towards a quorum, and one of them *leads*. A *leaving* voter is being removed. A node on *standby* is no member, but the configuration lets it become one. MATCH is a member's last entry on disk.
	Without a leader, the command shows the latest list that a replica has, and exits with 3. If only nodes on standby answer, the roles are _?_.

*member add*, *promote*, *remove*, *replace*, *transfer*
	Name several nodes as words, or as _4,5_ or _4-6_; added ones become voters together. Without a partition, all change at once. To turn a voter into a learner, remove it first. You cannot remove the last voter.
	*add* changes nothing if a voter's configuration lacks the new node, and names the nodes to restart. *replace* refuses if both nodes vote, or if the old one is no member and was not replaced by the new one.

	*--dry-run* prints the members before and after, the steps, and how many failures the log survives at each; a silent node counts as failed. It exits with 1 if the change would be refused. *--force* must name each of the nodes.
	After *--no-wait*, a node that the log's section names stays a learner until you repeat the command without it; control daemons finish all other changes.

	The command shows the progress of filling, and outlasts a change of leader. After a timeout it exits with 1, though the change may still complete. Repeat it to continue.
	In JSON, _taken_ means accepted, and _changed_ complete; when a daemon makes the change, *-o json* prints the operation.

## Services

See _operations/services.md_. Names and metadata may use any writing system. If a daemon fails, the commands try the next.

*service register*, *delete*, *list*
	The address may begin with _https://_. *--keep* and a _COMMAND_ need a check. They renew a TTL three times per period, and register a removed instance again. On a signal, they deregister before _COMMAND_ gets SIGTERM.
	*delete* asks first if there are instances. *list* fetches 1,000 rows at a time, so a longer list is not one snapshot. *--local* reports the copy's age.

*service describe*, *top*, *watch*
	*describe* and *top* ask the daemons that the configuration, *--api* or the credentials name, and report the silent ones. *describe* says when and why each instance last failed.
	*watch* leaves a daemon that is silent for 45 seconds, and waits if all are down.

*service call*
	There is no default Content-Type, and *-o* has no effect. If a daemon dies after accepting the call, the command repeats only GET, HEAD, OPTIONS, PUT and DELETE, and only if it has written no output and read nothing from a pipe.

## Access

See _security.md_, _login.md_, _roles.md_, _issuers.md_ and _quotas.md_ in _operations_.

*login*, *logout*
	*login* waits five minutes for the browser to return to _http://127.0.0.1:PORT/callback_. Over ssh, use *--port* _N_ and *ssh -L* _N_:127.0.0.1:_N_. *--client* stores the secret in the login's file.
	Commands renew a login after half of the token's lifetime, even while they run; the library does not. If the provider does not revoke the login, *logout* still removes the file, and exits with 1.

*auth enable*, *auth can-i*, *cluster key*
	*enable* needs a control daemon beside each node, creates the key file if no node has a key, and does not affect clients with credentials. *can-i* names the role that gives the right.
	*cluster key* creates no file if a node has a key. A rotation adds the new key, puts it first, and removes the old one, each once all nodes have the previous file.
	Stop after you have copied the third file: another call would start the next rotation.

*user*, *client*, *role*, *issuer*
	Each change lists the rights that subjects lose, which takes effect within a second. *alter* replaces the settings that its options name, and always a whole list.
	*--certificate* works at servers that have *--client-ca*. A user without a password can still get a SCRAM credential from Kafka's tools. Use *--scram-file* with *--no-password*; _/usr/share/quorate/Move.java_ exports that file.
	*--scram on* makes a stolen disk reveal a weak password sooner. *--write* also stores the daemons' addresses; with TLS, add *--ca* unless the program's machine trusts their certificate. *issuer add* needs *--url* and *--audience*.

*token*, *audit*
	A token lasts 90 days at most. *inspect* also shows its header. Without *--since* or *--from*, *audit --subject* searches the whole log.

## Data directories

See *quorate-log*(1), and _backup.md_, _recovery.md_, _lost-majority.md_, _archive.md_ and _scrub.md_ in _operations_.

*verify*, *diff*, *dump*
	*verify* says for each group whether a restart would find it intact, where it starts on disk, and the agreed start if that is later. It counts expired records until their space returns. A damaged snapshot makes it exit with 1; an
	_unfinished_ one is the harmless remainder of a crash. *diff* names the first entry that all replicas have, and exits with 1 if there is none. If the log starts after *--from*, *dump* says so, and prints from its start.
	The short options are *-g* for *--group*, *-f* for *--from*, *-n* for *--count*, *-j* for *--json*, and *-N* for *--node*.

*backup*
	It writes nothing into the directory, and replaces the file of *-o* only when the backup is on stable media. Standard error counts each partition's entries, records and bytes. It exits with 1 at an entry that no directory has intact.
	Use *--majority-lost* on all remaining nodes, stopped. For the names of configured logs, run *quorate --config* _FILE_ *backup*.

*restore*
	_DIR_ must be empty or absent. No node can open it until the whole backup is verified, and a damaged backup leaves nothing behind. Nodes that print different fingerprints ignore each other. *--cluster* keeps records and offsets.
	From an archive, it omits the groups of which the node has no replica. Those of *--members* that belonged to a log become its voters, or else all of them. With that option or several backups, none can come from standard input.

*archive status*
	It also shows the state of each node's last round.

*scrub*
	A pass replaces the background scrub, and works even if that is off. Each core reads one log after another, and skips a log that does not serve within ten seconds. Without *--rate*, an append waits for one read at most.
	A lost entry truncates nothing. The command also exits with 1 if a node stops, or if you interrupt it.

## This machine

See _operations/setup.md_, _operations/encryption.md_ and _start/dev.md_.

*doctor*
	It checks the kernel, memory, processors, interrupts, network and disks as *ok*, *warn* or *fail*, and lists the profiles that can run. *--network* also exits with 3 if a node cannot be tested, and can be combined with *--bundle*.

*setup*
	A second run does only what is missing. If it refuses any part, it changes nothing, and exits with 1. It refuses a card that has an address or a route, or belongs to a bond, a bridge or a VLAN. Mellanox cards keep their driver.
	*--cpus* also sets the governor _performance_. Huge pages have 2 MiB. The recovery key is printed only once.

*config check*, *context*, *completion*
	Once each line is valid, *check* tests that the lines agree, and then the files of services, except whether a daemon may connect to their addresses.
	It tests the key file if this user can read one. A faulty key file is a problem with *[security]*, and otherwise a warning.
	A context, below _$XDG\_CONFIG\_HOME_ if that is set, saves *--api*, *--config*, or *--endpoints* with *--cluster*, and also *--ca*. The package installs the completion script. It completes commands, options and contexts,
	waits up to 100 ms for the names of logs and nodes, and asks a daemon for users, clients, roles, issuers, services and instances.

# TIMES

*read --since*, *append --timestamp*, and the other options that name a moment take a time from 1970 to 2261 in one of these forms:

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
:< failed, or an offline command such as *verify* found damage or a difference
|  2
:< wrong usage or configuration
|  3
:< unhealthy: the command worked, but found a problem
|  4
:< a condition or a fence refused an append or a transaction, or a state machine refused a command
|  5
:< the nodes aborted a transaction, or a state machine's command failed in all instances
|  6
:< the outcome of a transaction or of a state machine's command is not known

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

Read a log that keeps the last ten gigabytes (_retention\_bytes = 10G_), from the first record that is still there:

```
quorate read events --from start --offsets | head
```

Verify all logs at a limited rate, and send mail if that fails:

```
quorate scrub --rate 100M -o json > scrub.json || mail -s "lost entries" ops < scrub.json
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
