/*
 * What is under way and what has happened: operations, and the records of the control log.
 */
import {h} from './dom.js';
import {bytes, list, many, shortTime} from './units.js';

const RECENT = 6;

const nodesOf = args => list(args.nodes ?? []);

/* The text of an operation says in what it counts: "bytes; events/0: filling node 4". */
function stageOf({done, total, text}) {
	const [, unit, where] = /^([a-z]+); (.*)$/.exec(text ?? '') ?? [null, '', text];

	return {where, amount: !total ? '' : unit === 'bytes' ? `${bytes(done)} of ${bytes(total)}`
							      : `${done} of ${total} ${unit}`.trim()};
}

/* What a change of members is: the arguments of its record. */
function change(args) {
	switch (args.verb) {
	case 'replace': return `${args.log}: node ${nodesOf(args)} replaces node ${args.old}`;
	case 'transfer': return `${args.log}: node ${args.leader} will lead`;
	default: return `${args.log}: ${args.verb} node ${nodesOf(args)}`;
	}
}

const rebalance = args => args.replicas ? `Raise all logs to ${many(args.replicas, 'replica')}` : 'Spread replicas and leaders';
const reassign = args => `Reassign ${many(Object.keys(args.groups).length || args.groups, 'partition')}`;

function operation(one) {
	const running = one.state === 'running';
	const title = one.kind === 'drain' ? `Drain node ${one.node}` : ({rebalance, reassign}[one.kind] ?? change)(one.args);
	const {where, amount} = stageOf(one);
	const state = !running ? `${one.state} ${shortTime(one.ended_ms)}` : one.cancel_wanted ? 'stops at the next safe point'
								      : amount || 'under way';

	return h('li', {'data-key': String(one.id), class: one.state},
		 h('div', {}, h('strong', {}, title), ' ', h('span', {class: 'quiet'}, state),
		   where && h('p', {class: 'quiet'}, where),
		   running && h('progress', {max: one.total || null, value: one.total ? one.done : null,
					     'aria-label': title})),
		 running && !one.cancel_wanted && h('button', {type: 'button', 'data-do': 'cancel', 'data-id': one.id,
					 'aria-label': `Cancel: ${title}`}, 'Cancel'));
}

export function operations(all) {
	const running = all.filter(one => one.state === 'running');
	const ended = all.filter(one => one.state !== 'running').slice(0, RECENT);

	return all.length ? h('ul', {class: 'operations'}, [...running, ...ended].map(operation))
			  : h('p', {class: 'empty'}, 'Nothing is under way. Changes of members and drained nodes show here.');
}

const SENTENCES = {
	'log.create': args => `log ${args.name} created, ${many(args.partitions, 'partition')}`,
	'log.alter': args => `log ${args.name}: other settings`,
	'log.grow': args => `log ${args.name} grown to ${many(args.partitions, 'partition')}`,
	'log.rename': args => `log ${args.name} renamed to ${args.to}`,
	'log.close': args => `log ${args.name} is being deleted`,
	'log.delete': args => `log ${args.name} deleted`,
	'request.note': args => `a request ${args.action} has ${args.status ? 'ended' : 'begun'}`,
	'log.adopt': args => `log ${args.name} taken back`,
	'log.seed': args => `log ${args.name} entered into the control log`,
	'node.add': args => `a node added at ${args.host}`,
	'node.admit': args => `an invited node joined at ${args.host}`,
	'node.move': args => `node ${args.node} is at ${args.host} now`,
	'node.remove': args => `node ${args.node} removed`,
	'group.host': args => `group ${args.group} is hosted by nodes ${nodesOf(args)}`,
	'node.drain': args => `node ${args.node} will be drained`,
	'node.network': args => `network of node ${args.node}: ${args.state}`,
	'node.resume': args => `node ${args.node} is back in service`,
	'member.change': change,
	'member.rebalance': change,
	'cluster.enlarge': () => 'the cluster may have up to 32,768 partitions',
	'cluster.found': () => "Kafka's read_uncommitted gets undecided records by default",
	'cluster.rebalance': rebalance,
	'cluster.widened': () => 'the logs have their three replicas',
	'cluster.reassign': reassign,
	'operation.step': args => `operation ${args.operation}: ${[stageOf(args).amount, stageOf(args).where].filter(Boolean).join(', ')}`,
	'operation.end': args => `operation ${args.operation} ${args.result}${args.text ? `: ${args.text}` : ''}`,
	'operation.cancel': args => `operation ${args.operation} will stop`,
	'balance': args => `leaders are ${args.on ? 'kept balanced' : 'left where they are'}`,
	'autopilot.set': args => `the autopilot is ${args.pause_ms ? 'paused' : {true: 'on', false: 'off'}[args.on] ?? 'changed'}`,
	'autopilot.act': args => `autopilot: ${args.text}`,
	'audit.create': () => 'the audit log created',
	'services.create': () => 'the log of services created',
	// Of these only who may read identity gets the arguments.
	'security.mode': args => `the mode of security is ${args.mode ?? 'higher'}`,
	'key.create': args => `a new key signs tokens${args.alone ? '; all others are dropped' : ''}`,
	'token.revoke': args => `${args.id ? `token ${args.id}` : 'a token'} revoked`,
	'subject.revoke': args => `all tokens of ${args.subject ?? 'a subject'} revoked`,
	...Object.fromEntries(['user', 'client', 'role', 'issuer'].flatMap(kind =>
		Object.entries({create: 'created', alter: 'changed', delete: 'deleted'}).map(([verb, done]) =>
			[`${kind}.${verb}`, args => [kind, args.name, done].filter(Boolean).join(' ')]))),
};

/** The newest events with one more; of the steps of an operation only the last one stays. Logins are for the audit. */
export function withEvent(events, record, most) {
	if (/^(code|family)\./.test(record.type) || record.type === 'checkpoint')
		return events;
	const isOlder = one => one.type === 'operation.step' && record.type === 'operation.step' &&
			       one.args.operation === record.args.operation;

	return [record, ...events.filter(one => !isOlder(one))].slice(0, most);
}

/** A record of the control log. */
export function event(record) {
	const sentence = SENTENCES[record.type];
	const refused = record.outcome && record.outcome.accepted === false;

	return h('li', {'data-key': String(record.offset), class: refused ? 'refused' : ''},
		 h('time', {datetime: new Date(record.at_ms ?? 0).toISOString()}, shortTime(record.at_ms ?? 0)),
		 h('span', {}, sentence ? sentence(record.args ?? {}) : record.type,
		   refused && h('b', {class: 'bad'}, ` refused: ${record.outcome.detail ?? record.outcome.problem}`),
		   record.by && h('small', {}, ` by ${record.by}`)));
}
