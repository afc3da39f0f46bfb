#!/usr/bin/env bash
# What wrong usage of `quorate` gives: exit codes, and messages that name the cause and the next step.
set -uo pipefail

quorate=$QUORATE_BUILD/control/quorate
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
unset QUORATE_CREDENTIALS QUORATE_CONFIG QUORATE_CONTEXT QUORATE_API NO_COLOR
export XDG_CONFIG_HOME=$work/home

planned=0
expect() { # NAME EXIT-CODE PATTERN ARGUMENT...: the pattern stands somewhere in all output
	local name=$1 code=$2 pattern=$3 output got=0
	shift 3
	output=$("$quorate" "$@" </dev/null 2>&1) || got=$?
	planned=$((planned + 1))
	if [[ $got == "$code" && $output == *"$pattern"* ]]; then
		echo "ok $planned - $name"
	else
		echo "not ok $planned - $name"
		printf '# exit %s, wanted %s with: %s\n' "$got" "$code" "$pattern"
		printf '%s\n' "$output" | sed 's/^/# /'
	fi
}

expect 'no command: the help, and wrong usage' 2 'Watch the cluster:'
expect 'help' 0 'Watch the cluster:' help
expect '--help' 0 'Watch the cluster:' --help
expect 'help of a noun lists its verbs' 0 'quorate member replace' help member
expect '--version' 0 'quorate 0.' --version
expect 'an unknown command suggests the nearest' 2 "did you mean 'status'?" stauts
expect 'a noun is suggested, too' 2 "did you mean 'member'?" membre list
for pair in topic:log Topics:log produce:append consume:read broker:'node list' acls:'role acls' lag:consumer-group; do
	expect "Kafka's word ${pair%:*}" 2 "did you mean '${pair#*:}'?" "${pair%:*}" list
done
expect 'a stranger points at the help' 2 "'quorate help' lists all" frobnicate
expect 'a noun without its verb lists the verbs' 2 "'log' needs one of: list, describe, settings, create, alter, trim, delete" log
expect 'a wrong verb suggests the nearest' 2 "did you mean 'log list'?" log lits
expect 'an unknown option' 2 "unrecognized option '--nonsense'" status --nonsense
expect 'a surplus argument' 2 'Too many arguments' status surplus
expect 'an unknown output' 2 "unknown output 'xml'" status -o xml
expect 'a command without JSON says so, and works' 0 'no JSON output' completion bash -o json
expect 'so does an offline one' 1 'no JSON output' restore --check none -o json
expect 'the same with the option in front' 1 'no JSON output' -o json restore --check none
expect 'a timeout that is none' 2 "'soon' is not a time" status --timeout soon
expect 'no configuration' 2 'use --config FILE, or --api' status
expect 'a configuration that is not there' 2 'missing.ini' --config missing.ini status
expect 'endpoints without a cluster' 2 'use --cluster NAME' --endpoints 127.0.0.1:1 status
expect 'an endpoint without a port' 2 'give HOST:PORT' --endpoints localhost --cluster c status
expect 'an IPv6 endpoint without a port' 2 'the port is missing: [::1]:7100' --endpoints '[::1]' --cluster c status
expect 'one without brackets' 2 'needs brackets: [fd00::1]:7100' --endpoints fd00::1:7100 --cluster c status
expect 'one of a link' 2 "an address with a zone ('%')" --endpoints '[fe80::1%eth0]:7100' --cluster c status
expect 'a port out of range' 2 'give HOST:PORT' --endpoints 127.0.0.1:70000 --cluster c status
expect 'nobody there is unhealthy' 3 'no node of cluster' \
	--endpoints 127.0.0.1:1 --cluster c --timeout 0.2 status
expect 'several endpoints, with blanks' 3 'no node of cluster' \
	--endpoints '127.0.0.1:1, 127.0.0.1:2' --cluster c --timeout 0.2 status
expect 'a time with its unit' 3 'no node of cluster' --endpoints 127.0.0.1:1 --cluster c --timeout '200 ms' status
expect 'both nodes of a replacement are needed' 2 'the node that leaves, and the one that joins' member replace events 3
expect 'they may come as one word' 3 'no node of cluster' \
	--endpoints 127.0.0.1:1 --cluster c --timeout 0.2 member replace events 3,4
expect 'append without a log' 2 'which log?' append
expect 'append with a file that is not there' 1 'missing.txt' \
	--endpoints 127.0.0.1:1 --cluster c append events --file missing.txt
expect 'read from nowhere' 2 "'middle' is not an offset" read events --from middle
expect 'a link needs both ends' 2 'use --node N and --peer M' link down --node 1
expect 'a node has no link to itself' 2 'no link to itself' link up --node 1 --peer 1
expect 'a node that does not run here' 1 'node 1 does not run here' \
	link list --node 1 --run-dir "$work"
expect 'a noun with many verbs' 2 "'member' needs one of: list, add, promote, remove, replace, transfer" member
expect 'members of which log' 2 'which log?' member add
expect 'which member' 2 "which node? 'quorate member list events'" member remove events
expect 'a replacement needs two' 2 'the node that leaves, and the one that joins' member replace events 3
expect 'a node is no word' 2 "'four' is not a node" member add events four
expect 'a node twice' 2 'node 4 is named twice' member replace events 4 4
expect 'a list of nodes' 2 "'x' is not a node" member add events 4,x
expect 'force for another node' 2 'the number of the node' member remove events 4 --force 5
expect 'a time that is none' 2 "'soon' is not a time" member add events 4 --kept-up soon
expect 'a time out of range' 2 "give seconds from 0.001 to 86400, such as 2.5, or a unit" member add events 4 --kept-up 90000
expect 'a transfer goes to one' 2 'Too many arguments' member transfer events 1 2
expect 'a rate that is none' 2 "'fast' is not a rate" scrub --rate fast
expect 'nobody to scrub' 1 'no node runs here' scrub --run-dir "$work"
expect 'doctor: an unknown profile' 2 'there are dev, lab and bare-metal' doctor --profile fast
expect 'completion is for bash' 2 "'bash'" completion fish
expect 'completion for bash' 0 'complete -F _quorate quorate' completion bash
expect 'completion of a noun' 0 'member' completion next -- mem
expect 'completion of a verb' 0 'replace' completion next -- member ''
expect 'completion behind options' 0 'replace' completion next -- --config x.ini member re
expect 'completion of an option, as its help has it' 0 '--follow' completion next -- read events --fo
expect 'completion of a format' 0 'csv' completion next -- log list -o ''
expect 'completion of a file' 0 ':files' completion next -- append events --file ''
expect 'completion of the file behind a log' 0 ':files' completion next -- append events ''
expect 'top is for a terminal' 2 'status --watch -o json' top
expect 'a status is no list' 2 "'quorate status' prints no list" -o csv status
expect 'nor behind the name' 2 'prints no list' status -o csv
expect 'which group' 2 "'quorate group list' names them" group describe

printf '[cluster]\nname = a\n[node 1]\ndata = /x\ncontrol = 127.0.0.1:1\n[log b]\npartitions = 2\n' >good.ini
printf '[cluster]\nnam = a\n[node 1]\ndata = /x\nhost = y\n' >bad.ini
expect 'a sound configuration' 0 "sound: cluster 'a', profile dev, 1 node, 1 log with 2 partitions" config check good.ini
expect 'its first problem' 2 "bad.ini:2: unknown key 'nam'" config check bad.ini
expect 'and its second' 2 "bad.ini:5: host = 'y'" config check bad.ini
cards() {
	printf '[cluster]\nprofile = %s\n[security]\n[log a]\n' "$1"
	printf '[node %s]\ndata = /%s\naddress = 10.0.0.%s/24\ndevice = %s\n' 1 1 1 "$2" 2 2 2 "$3"
} >cards.ini
cards bare-metal eth1 eth1
expect 'interfaces on bare metal' 2 'must be a PCI address' config check cards.ini
cards lab 3b:00.0 0000:3b:00.0
expect 'PCI addresses in a lab' 2 "must be an interface's name" config check cards.ini
cards bare-metal f8615163-df3e-46c5-913f-f2d2f965ed0e eth1
expect 'a file that serves only one node' 0 'warning: node 2 cannot start' config check cards.ini
machines() {
	printf '[control]\nnodes = 1,2,3\n[security]\nmode = off\n'
	printf '[node %s]\ndata = /%s\nhost = %s\n' 1 1 "$1:7100" 2 2 "$2:7200" 3 3 "$3:7300"
} >machines.ini
machines 10.0.0.1 10.0.0.2 10.0.0.2
expect 'a majority on one machine' 0 'nodes 2,3 are on the same machine' config check machines.ini
grep -v -e security -e mode machines.ini >open.ini
expect 'an open cluster off loopback' 2 'host is not a loopback address' config check open.ini
expect 'problems as JSON' 2 '"line": 5' config check bad.ini -o json
expect 'a configuration that is no file' 2 'cannot be read: Is a directory' config check .
printf '\xff\xfe[\0' >wide.txt
expect 'a configuration in UTF-16' 2 'is UTF-16: convert' config check wide.txt
printf '[security]\nkey = %s/wide.key\n' "$work" | cat good.ini - >secured.ini
expect 'a key file that does not exist yet' 0 'sound' config check secured.ini
install -m 600 wide.txt wide.key
expect 'a key file in UTF-16' 2 'wide.key is UTF-16: convert' config check secured.ini
printf '%064x\n' 1 >wide.key
expect 'a sound key file' 0 'sound' config check secured.ini
install -m 600 wide.txt cluster.key
expect 'a faulty key file that no node needs' 0 'warning: key file' config check good.ini
rm cluster.key
expect 'SCRAM keys in UTF-16' 2 'is UTF-16: convert' user create eve --scram-file wide.txt
printf '\xef\xbb\xbf{"roles": []}\r\n' >marked.json
expect 'JSON with a byte order mark is read' 2 'must hold only SCRAM keys' user create eve --scram-file marked.json
printf '[services]\ndirectory = %s/services\n' "$work" | cat good.ini - >services.ini
expect 'a missing directory of services is named' 0 'services was not checked' config check services.ini
mkdir services
echo '{"service": "web", "port": 8001}' >services/a.json
expect 'a sound service file' 0 'sound' config check services.ini
echo '{"service": "web", "port": 8001, "weight": 2}' >services/b.json
expect 'service files that disagree' 2 'services/b.json: a.json describes' config check services.ini
echo '{"service": "web", "port": }' >services/b.json
expect 'a broken service file' 2 'services/b.json: line 1' config check services.ini
expect 'a repeated option warns' 0 'warning: --config takes one value' config show -c bad.ini -c good.ini
expect 'an option of quorate-log warns too' 2 'warning: --group takes one value' dump --group 1 --group 2
expect 'a list of partitions that is none' 2 "'0,x' is not a partition" read events -p 0,x
expect 'partitions beside LOG/P' 2 'events/1 and --partition 0,1 conflict' read events/1 -p 0 -p 1
expect 'a configuration to check' 2 'name the file to check' config check
expect 'a configuration with its defaults' 0 'heartbeat_ms = ' config show good.ini

expect 'a cluster without a control plane' 1 "put '[control] nodes = 1,2,3' (the nodes that keep its log) into good.ini" \
	--config good.ini log create orders
printf '[control]\nnodes = 1\n' >>good.ini
expect 'a control daemon that does not run' 1 'start one with '"'quorate-controld --config good.ini" \
	--config good.ini operation list
expect 'a control daemon that was named' 1 'no control daemon answers at http://127.0.0.1:1' events --api 127.0.0.1:1
expect 'one at an IPv6 address' 1 'no control daemon answers at http://[::1]:1' events --api '[::1]:1'
expect 'one without brackets around its address' 2 'as in http://[fd00::1]:7180' events --api http://::1:7180/
expect 'a change of nothing' 2 'use --retention-bytes or --retention-age' log alter orders
expect 'a size that is none' 2 'retention_bytes' log create orders --retention-bytes much
expect 'nodes without partitions' 2 'use --partitions too' log alter orders --nodes 1
expect 'a trim without a point' 2 'use --before' log trim orders
expect 'a trim before no point' 2 "--before: 'soon'" log trim orders --before soon
expect 'a trim before too large an offset' 2 'is not an offset' log trim orders --before 9223372036854775808
expect 'an audit since no time' 2 "--since: 'soon'" audit --since soon
expect 'an operation by its name' 2 'give its number' operation wait drain
expect 'a node to drain' 2 "'quorate node list' names them" node drain
expect 'an unknown word for the autopilot' 2 "'maybe' is not 'on', 'off' or 'pause'" cluster autopilot maybe
expect 'a time without a pause' 2 "--for applies only to 'pause'" cluster autopilot on --for 1h
expect 'a node that would be dead at once' 2 'from 5s to 30d' cluster autopilot on --dead-after 1s
expect 'neither on nor off' 2 "'maybe' is neither 'on' nor 'off'" node balance maybe

expect 'a user needs a password' 2 'no password came from standard input' user create ada
expect 'a password is no argument' 2 "doesn't allow an argument" user alter ada --password=sesame
expect 'a password, or none' 2 'the password options conflict' user create ada --password-file x --no-password
expect 'a number beyond the range of its field' 2 "'8' is not a number of replicas: give 1 to 7" log create orders --replicas 8
expect 'a time beyond the range of its field' 2 'from 5s to 30d' cluster autopilot pause --for 31d
expect 'a time without its unit' 2 'is not a duration' archive enable /archive --window 30
expect 'a moment that is none' 2 "--at: 'soon'" log restore orders --at soon
expect 'a rate of nothing' 2 'is not a rate' quota set default --append 0
expect 'the beginning of a choice' 2 "'bot' is neither 'both' nor 'required'" auth enable --mode bot
expect 'an empty choice' 2 "'' is neither 'on' nor 'off'" user alter ada --scram ''
expect 'a role that is not UTF-8' 2 'is not UTF-8' user alter ada --role $'reader,\xff'
expect 'an option that only a new client has' 2 'unrecognized option' client alter shop --public
expect 'a uid that is none' 2 "'ada' is not a uid" user create ada --uid ada
expect 'a user that stays as it is' 2 'nothing to change' user alter ada
expect 'a role that permits nothing' 2 '--register, --lookup, --call or --allow' role create idle
expect 'a grant without a resource' 2 'give VERB:RESOURCE' role create shop --allow read
expect 'a mapping without a role' 2 'give VALUE=ROLE' issuer add corp --map ops
expect 'credentials replace no file' 2 'good.ini already exists' client create shop --write good.ini
printf '%064x\n' 1 >a.key
printf 'client_id = shop\nclient_secret = s\n' >shop.native
printf 'sasl.username=client:shop\n' >shop.properties
chmod 600 a.key shop.native shop.properties
for file in a.key shop.native shop.properties .; do
	expect "a new secret spares $file" 2 "not a private file of client 'sho'" client alter sho --new-secret --write "$file"
done
for file in shop.native shop.properties; do
	expect "$file keeps its format" 2 'has another format' client alter shop --new-secret --write "$file" --format java
done
expect 'a login replaces no key' 2 'a.key:1: expected' login --credentials a.key --api 127.0.0.1:1
expect 'a logout deletes no key' 2 'a.key:1: expected' logout --credentials a.key --api 127.0.0.1:1
expect 'credentials that are missing' 2 'the credentials file nope' status --credentials nope
expect 'credentials of another kind' 2 'good.ini:1: expected' status --credentials good.ini
expect 'credentials without a daemon' 2 'name no control daemon' status --credentials shop.native
echo 'api = 127.0.0.1:1' >>shop.native
expect 'credentials whose daemon is down' 1 "to 'api' in shop.native" user list --credentials shop.native
expect 'no secret to write' 2 'use --new-secret' client alter shop --write shop.credentials
expect 'a subject without its kind' 2 'give user:ada or client:ada' token create ada
expect 'what is no token' 1 'not a signed JWT' token inspect good.ini
expect 'two things to revoke' 2 'one at a time' token revoke --id 1 --subject user:ada
expect 'there is no way back' 2 "neither 'both' nor 'required'" auth enable --mode off
expect 'a secret of nobody' 2 'use --client NAME' login --secret-file x
expect 'a rotation needs a key' 1 'cluster.key' --config good.ini cluster key --rotate
expect 'nothing to log out of' 0 'there is no login' --config good.ini logout
expect 'credentials that are not there' 2 'missing.credentials' --credentials missing.credentials --api 127.0.0.1:1 whoami
expect 'completion of a verb of identity' 0 'can-i' completion next -- auth ''
expect 'completion of its options' 0 '--new-secret' completion next -- client alter shop --n
expect 'completion of a choice' 0 'admin' completion next -- auth can-i ''

expect 'no context yet' 2 'create it with' --context prod status
expect 'a context needs a place' 2 'say where cluster' context add prod
expect 'a context' 0 'in use: prod' context add prod --endpoints 127.0.0.1:1 --cluster c
expect 'a second one is not in use' 0 'in use: prod' context add lab --config good.ini
expect 'both are listed' 0 "lab,false,,,$work/good.ini," context list -o csv
expect 'the one in use is asked' 3 "no node of cluster 'c'" log list --timeout 0.2
expect 'another is named' 0 'b  ' --context lab log list --timeout 0.2
expect 'nearly a name' 2 "did you mean 'prod'?" --context prd status
expect 'what the line says goes first' 3 "no node of cluster 'd'" \
	--endpoints 127.0.0.1:1 --cluster d --timeout 0.2 status
expect 'a cluster far away' 0 'in use: prod' context add far --endpoints 127.0.0.1:1 --cluster f --api 127.0.0.1:9
export QUORATE_CONTEXT=far # of a cluster that the line names no other one may be asked
expect 'an address goes before the environment' 1 'answers at http://127.0.0.1:2' --api 127.0.0.1:2 log list
expect 'a configuration does, also for daemons' 1 'quorate-controld --config good.ini' --config good.ini operation list
expect 'and before a context' 1 'quorate-controld --config good.ini' --context far --config good.ini operation list
unset QUORATE_CONTEXT
expect 'an error names the cluster, and what has chosen it' 3 \
	"this was about cluster 'c' chosen by the context 'prod' in use" log list --timeout 0.2
expect 'chosen by an option' 3 "this was about cluster 'f' chosen by --context far" --context far status --timeout 0.2
expect 'by endpoints' 3 "cluster 'd' chosen by --endpoints 127.0.0.1:1" \
	--endpoints 127.0.0.1:1 --cluster d --timeout 0.2 status
expect 'by a configuration' 1 "cluster 'a' chosen by --config good.ini" --config good.ini operation list
expect 'by an address' 1 'the cluster chosen by --api 127.0.0.1:2' --api 127.0.0.1:2 log list
QUORATE_CONFIG=good.ini expect 'by the environment' 1 "cluster 'a' chosen by QUORATE_CONFIG=good.ini" operation list
QUORATE_CONTEXT=far expect 'by a context of the environment' 3 "'f' chosen by QUORATE_CONTEXT=far" status --timeout 0.2
expect 'what destroys says where, before it does' 1 "this changes cluster 'c' chosen by the context 'prod' in use" \
	log delete orders --yes --timeout 0.2
expect 'so does the removal of a member' 3 "this changes cluster 'c'" member remove orders 2 --timeout 0.2
expect 'and its replacement' 3 "this changes cluster 'c'" member replace orders 2 3 --timeout 0.2
for command in 'cluster rebalance' 'service deregister web one' 'token revoke --id x' 'key rotate'; do
	read -ra words <<<"$command"
	expect "so does $command" 1 'this changes' "${words[@]}" --api "unix:$work/none.sock" --timeout 0.2
done
expect 'what only looks does not' 0 "b  " --context lab log list --timeout 0.2
"$quorate" context use far >/dev/null
expect 'the daemon of a context in use' 1 'answers at http://127.0.0.1:9' events
QUORATE_API=127.0.0.1:3 expect 'one that the environment names goes before it' 1 'answers at http://127.0.0.1:3' events
QUORATE_API=127.0.0.1:3 expect 'and behind that of a context that is named' 1 'answers at http://127.0.0.1:9' --context far events
"$quorate" context use prod >/dev/null
sed 's/^name = a/name = here/' good.ini >quorate.ini
expect 'the configuration here goes before the context in use' 1 \
	"./quorate.ini says which cluster is meant, and not the context 'prod' in use" log delete orders --yes
expect 'and is named as what has chosen' 1 "this changes cluster 'here' chosen by ./quorate.ini" log delete orders --yes
expect 'a context that is named goes before the configuration here' 3 "about cluster 'f' chosen by --context far" \
	--context far status --timeout 0.2
QUORATE_CONTEXT=far expect 'so does one of the environment' 3 "about cluster 'f' chosen by QUORATE_CONTEXT=far" \
	status --timeout 0.2
QUORATE_API=127.0.0.1:3 expect 'a daemon that is chosen apart is named as well' 1 \
	"cluster 'here' chosen by ./quorate.ini, and the control daemon at 127.0.0.1:3" log delete orders --yes
rm quorate.ini
expect 'completion behind an address that bash cut at its colons' 0 'replace' \
	completion next -- --endpoints '[' :: '1]' : 7100 --cluster c member re
expect 'completion of a context' 0 'lab' completion next -- context use l
expect 'a name is forgotten' 0 'in use: none' context remove prod

for verb in describe delete; do
	expect "$verb of one partition" 2 "covers all partitions: give 'orders' alone" consumer-group "$verb" orders/1 billing
done
expect 'a reset without a target' 2 'give --to-start, --to-end' consumer-group reset orders billing
expect 'a reset with two targets' 2 'only one of' consumer-group reset orders billing --to-start --to-end
expect 'a reset to what is no offset' 2 "'@7' is not an offset" consumer-group reset orders billing --to-offset @7
expect 'a reset that names partitions twice' 2 'give the log alone' consumer-group reset orders/1 billing --to-offset 0:5
expect 'a verdict that is none' 2 'give commit or abort' transaction resolve 1-2-3 --force yes
expect 'a transaction that may stay open too long' 2 'give 1ms to 15m' transaction run --max-open 1h

expect 'wrong usage of a command of quorate-log names its own help' 2 'quorate archive retire --help' archive retire --bogus
expect 'its help ends the parsing' 0 'Usage: quorate verify' verify --help --bogus

mkdir foreign && touch foreign/notes
expect 'dev --fresh deletes nothing in a directory with other files' 1 'has other files' dev --data foreign --fresh -- true

# Every command explains itself, with an example.
for command in status top events 'node list' 'node drain' 'node resume' 'node balance' 'cluster autopilot' 'operation list' \
	'operation show' 'operation wait' 'operation cancel' 'log create' 'log alter' 'log trim' 'log delete' 'log continue' 'group list' 'group describe' 'config check' 'config show' 'context list' 'context add' \
	'context use' 'context remove' 'log list' 'log describe' 'member list' 'member add' 'member promote' 'member remove' \
	'member replace' 'member transfer' append read doctor scrub 'link list' 'link down' 'link up' completion \
	login logout whoami audit 'auth enable' 'auth can-i' 'cluster key' 'cluster ca' 'config init' {user,client,role}' '{list,create,alter,delete} \
	'transaction '{run,list,describe,resolve} 'archive '{enable,disable,status,list,verify,retire} backup restore verify diff dump \
	'consumer-group '{list,describe,reset,delete} 'issuer '{list,add,alter,remove} 'token '{create,inspect,revoke} 'key '{list,rotate}; do
	# shellcheck disable=SC2086 # two words
	expect "help of '$command' has an example" 0 "quorate $command" help $command
	# shellcheck disable=SC2086 # likewise
	expect "help of '$command' is its own" 0 "Usage: quorate $command " help $command
done

# Without a terminal there are no escapes, and the doctor's object is JSON.
"$quorate" doctor --dir "$work" >doctor.txt
expect_file() { # NAME COMMAND...
	local name=$1
	shift
	planned=$((planned + 1))
	if "$@"; then echo "ok $planned - $name"; else echo "not ok $planned - $name"; fi
}
no_escapes() { ! grep -q $'\033' doctor.txt; }
is_json() { "$quorate" doctor --dir "$work" -o json | python3 -c 'import json, sys; json.load(sys.stdin)["profiles"]["dev"]'; }
expect_file 'a file gets no colours' no_escapes
expect_file "the doctor's object parses" is_json

echo "1..$planned"
