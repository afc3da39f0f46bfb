/*
 * The list of logs, and one log's partitions with a column for each node.
 *
 * A log may have a thousand partitions: a row is first put into words, and made of elements only
 * when the words have changed.
 */
import {byId, fill, h, kept} from './dom.js';
import {isExpected, stateOf} from './nodes.js';
import {engineOf, isOwn, isPlain, isUnhealthy, survival} from './quorum.js';
import {link} from './route.js';
import {table} from './table.js';
import {bytes, count, exactSize, exactTime, list, size, whole} from './units.js';

const BEHIND_BYTES = 2 ** 20; // less is under way all the time, and no hindrance
const WORDS = {leader: 'leads', follower: 'follows', learner: 'learns', standby: 'waits'};

function retention(log) {
	const bounds = [log.retention_bytes ? exactSize(log.retention_bytes) : null,
			log.retention_age_ms ? exactTime(log.retention_age_ms) : null].filter(Boolean);

	if (log.compaction === 'on' || log.compaction === 'with-retention')
		return `keeps each key's newest record${log.compaction !== 'on' && bounds.length ? `, within ${bounds.join(' or ')}` : ''}`;
	return bounds.length ? `keeps ${bounds.join(' or ')}` : 'keeps everything';
}

/* ---- in words ---- */

/* Nothing for Raft with majorities. */
const rulesOf = log => !isPlain(log?.rules) &&
	`${engineOf(log.rules)}${log.rules.in_force ? '' : ' (not in force yet)'}: ${survival(log.rules)}`;

/* Less than that is not worth a word. */
const behind = lag_bytes => lag_bytes >= BEHIND_BYTES ? `${size(lag_bytes)} behind` : '';

/* What keeps a replica that answers from doing its part; null: nothing. */
function troubleOf(replica) {
	if (replica.diverged?.includes(replica.node))
		return 'has diverged';
	if (replica.condition === 'BUSY')
		return 'starts';
	if (replica.condition !== 'OK')
		return replica.condition.toLowerCase().replaceAll('_', ' ');
	if (replica.stage === 'founding')
		return 'waits for founders';
	if (replica.follows === false)
		return 'does not follow';
	return isUnhealthy(replica) && !['learner', 'standby', 'non-voter'].includes(replica.role) ? replica.health : null;
}

/* What a node is to a partition, and how far behind. */
function placeOf(partition, node) {
	const replica = partition.replicas.get(node.node);
	const cores = node.cores.length;
	const lag = behind(partition.lags.get(node.node));

	if (!partition.hosts.includes(node.node))
		return {style: 'none', word: 'not here'};
	if (!replica && !isExpected(node))
		return {style: 'standby', word: 'not started'};
	if (!replica)
		return {style: 'away', word: node.state === 'up' ? 'missing' : 'away', remark: lag};
	if (troubleOf(replica))
		return {style: 'away', word: troubleOf(replica), remark: lag};
	return {
		style: WORDS[replica.role] ? replica.role : 'odd', word: WORDS[replica.role] ?? replica.role,
		remark: [cores > 1 && replica.role !== 'standby' && `core ${partition.group % cores}`,
			 behind(replica.lag_bytes)].filter(Boolean).join(', '),
	};
}

function quorumOf({voters, outgoing, present, needed, irreplaceable, survives}) {
	return {
		pips: voters.map(node => present.includes(node)),
		spoken: voters.length > 0 && `voters ${list(voters)}, ${needed} needed: `,
		word: irreplaceable ? 'no election'
		    : survives < 0 ? 'no quorum' : survives === 0 ? 'none may fail' : `${survives} may fail`,
		level: survives < 0 ? 'bad' : survives === 0 && voters.length > 1 ? 'warn' : '',
		changes: outgoing.length > 0,
	};
}

/* What a node is to all partitions of a log, in figures. */
function placesOf(partitions, node) {
	const here = partitions.filter(p => p.hosts.includes(node.node));
	const well = here.map(p => p.replicas.get(node.node)).filter(one => one && !troubleOf(one)).map(one => one.role);
	const of = role => well.filter(one => one === role).length;
	const members = well.length - of('standby');

	if (!here.length)
		return {style: 'none', word: 'not here'};
	if (!isExpected(node))
		return {style: 'standby', word: 'not started'};
	if (well.length < here.length)
		return {style: 'away', word: node.state === 'up' ? `${here.length - well.length} not well` : 'away',
			remark: `of ${here.length}`};
	if (!members)
		return {style: 'standby', word: WORDS.standby};
	return {style: of('leader') ? 'leader' : 'follower', word: of('leader') ? `leads ${of('leader')}` : WORDS.follower,
		remark: `of ${members}`};
}

function rowOf(partition, view) {
	const rate = view.pace.of(partition.group);

	return {
		number: partition.partition, group: partition.group, quorum: quorumOf(partition), term: whole(partition.term),
		places: view.status.nodes.map(node => ({node: node.node, ...placeOf(partition, node)})),
		rate: rate ? count(rate.records) : '–', bytes: bytes(partition.log_bytes),
	};
}

export const titleOf = log => isOwn(log) ? `${log.slice(1)} log` : log;

/* ---- one log ---- */

function notes(log, partitions) {
	return [log && retention(log), [log, ...partitions].some(one => one?.durability === 'memory') && h('b', {class: 'bad'}, ' not durable'),
		rulesOf(log) && h('span', {class: 'rules'}, rulesOf(log))];
}

function placeCell({node, style, word, remark}) {
	return h('td', {class: `place ${style === 'none' ? style : ''}`, 'data-node': `node ${node}`},
		 h('span', {class: style === 'none' ? 'unseen' : `role ${style}`}, word),
		 remark && h('small', {}, remark));
}

function quorumView({pips, spoken, word, level, changes}) {
	return h('span', {class: level},
		 h('span', {class: 'pips', 'aria-hidden': 'true'}, pips.map(on => h('i', {class: on ? 'on' : 'off'}))),
		 h('span', {class: 'unseen'}, spoken), word, changes && h('small', {}, 'members change'));
}

function makeRow(row) {
	return h('tr', {},
		 h('th', {scope: 'row'}, h('span', {class: 'label'}, 'partition '), h('strong', {}, row.number), ' ', h('small', {}, `group ${row.group}`)),
		 h('td', {class: 'quorum'}, quorumView(row.quorum)),
		 h('td', {class: 'figure term'}, h('span', {class: 'label'}, 'term '), row.term),
		 h('td', {class: 'figure rate'}, row.rate, h('span', {class: 'label'}, ' records/s')),
		 h('td', {class: 'figure size'}, row.bytes),
		 row.places.map(placeCell));
}

function partitionHead({nodes}) {
	return h('tr', {}, h('th', {scope: 'col'}, 'Partition'), h('th', {scope: 'col'}, 'Failures'),
		 h('th', {scope: 'col', class: 'figure'}, 'Term'),
		 h('th', {scope: 'col', class: 'figure'}, 'Records/s'),
		 h('th', {scope: 'col', class: 'figure'}, 'On disk'),
		 nodes.map(node => h('th', {scope: 'col', class: `place ${stateOf(node).style}`}, `Node ${node.node}`)));
}

/** @param view  {status, partitions, logs, pace}; without `read` on nodes it has only `logs`. */
export function showLog(view, name) {
	const log = !isOwn(name) && view.logs.find(one => one.log === name);
	const partitions = view.partitions.filter(p => p.log === name);
	const button = (action, text) => h('button', {type: 'button', 'data-do': action, 'data-log': name}, text);

	fill(byId('log-buttons'), log && [partitions.length > 0 && button('members', 'Members…'), button('alter-log', 'Settings…'),
					  log.managed && button('delete-only', 'Delete…')]);
	fill(byId('log-notes'), notes(log, partitions));
	if (!view.status)
		return;
	fill(byId('partitions-head'), partitionHead(view.status));
	fill(byId('partitions'), partitions.map(p => rowOf(p, view)).map(row => kept(`g${row.group}`, JSON.stringify(row), () => makeRow(row))));
}

/* ---- all logs ---- */

function hostsOf({partitions}, nodes) {
	return nodes.map(node => {
		const {style, word, remark = ''} = placesOf(partitions, node);
		const text = `node ${node.node}: ${word} ${remark}`.trim();

		return style !== 'none' && h('span', {class: `role ${style}`, role: 'img', title: text, 'aria-label': text}, node.node);
	});
}

/* The cluster's own logs sort after the others. */
const columnsOf = ({nodes}) => [
	{name: 'name', title: 'Log', value: row => `${isOwn(row.name)} ${row.name}`,
	 show: row => [link({log: row.name}, titleOf(row.name)), ' ', h('small', {}, notes(row.log, row.partitions))]},
	{name: 'partitions', title: 'Partitions', isFigure: true, value: row => row.partitions.length},
	{name: 'rate', title: 'Records/s', isFigure: true, value: row => row.rate ?? 0, show: row => row.rate === undefined ? '–' : count(row.rate)},
	{name: 'size', title: 'On disk', isFigure: true, value: row => row.bytes, show: row => bytes(row.bytes)},
	{name: 'failures', title: 'Failures', value: row => row.weakest.survives, show: row => quorumView(quorumOf(row.weakest))},
	{name: 'hosts', title: 'Nodes', value: row => row.partitions[0].hosts.join(), show: row => hostsOf(row, nodes)},
];

/* "ord" finds orders, and so do "orders/1" and the number of that partition's group. */
const isFound = (row, wanted) => titleOf(row.name).toLowerCase().includes(wanted) ||
	row.partitions.some(p => p.name.toLowerCase() === wanted || String(p.group) === wanted);

const STATES = {down: ['no leader', 'bad'], degraded: ['degraded', 'warn'], ok: ['working', 'good']}; // the worst first
const healthOf = ({partitions}) => STATES[Object.keys(STATES).find(health => partitions.some(p => p.health === health))];

/* A sum over the partitions; unknown if no replica of one answers. */
function total(name, title, figure, format) {
	const value = ({partitions}) => partitions.reduce((sum, p) => sum + figure(p), 0);

	return {name, title, isFigure: true, value, show: log => log.partitions.some(p => p.end === null) ? '–' : format(value(log))};
}

/* What /v1/logs says, for a user who may not read the nodes' status. */
const PLAIN_COLUMNS = [
	{name: 'name', title: 'Log', value: log => log.log, show: log => [link({log: log.log}, log.log), ' ', h('small', {}, notes(log, []))]},
	{name: 'partitions', title: 'Partitions', isFigure: true, value: log => log.partitions.length},
	total('count', 'Records', p => p.end - p.start, whole),
	total('size', 'On disk', p => p.log_bytes, bytes),
	{name: 'failures', title: 'State', value: log => healthOf(log)[0], show: log => h('span', {class: healthOf(log)[1]}, healthOf(log)[0])},
];

export const plainLogTable = logs => table({label: 'Logs', columns: PLAIN_COLUMNS, keyOf: log => log.log,
					    empty: 'Your roles cover no existing log. Ask an administrator for a right on the log that you need.'}, logs);

/** A row has a log's sums, and says what its weakest partition survives. */
export function logTable(view) {
	const logs = new Map(view.logs.map(log => [log.log, log]));
	const siblings = new Map(view.partitions.map(p => [p.log, []]));

	view.partitions.forEach(p => siblings.get(p.log).push(p));
	const rows = [...siblings].map(([name, partitions]) => ({
		name, partitions, log: !isOwn(name) && logs.get(name), rate: view.pace.total(partitions)?.records,
		bytes: partitions.reduce((sum, p) => sum + p.log_bytes, 0),
		weakest: partitions.reduce((least, p) => p.survives < least.survives ? p : least),
	}));

	return table({label: 'Logs', columns: columnsOf(view.status), keyOf: row => row.name, isFound, empty: 'There are no logs yet.'}, rows);
}
