/*
 * Logs, their partitions, and what each node is to them: one row a partition, one column a node.
 *
 * A cluster may have a thousand partitions: a row is first put into words, and made of elements only
 * when the words have changed.
 */
import {h, kept} from './dom.js';
import {arrange} from './folds.js';
import {isExpected, stateOf} from './nodes.js';
import {engineOf, isOwn, isPlain, survival} from './quorum.js';
import {bytes, count, list, many, size, span, whole} from './units.js';

const BEHIND_BYTES = 2 ** 20; // less is under way all the time, and no hindrance
const LOGS_MAX = 200; // shown: the search finds the others
const WORDS = {leader: 'leads', follower: 'follows', learner: 'learns', standby: 'waits'};

function retention(log) {
	const bounds = [log.retention_bytes ? size(log.retention_bytes) : null,
			log.retention_age_ms ? span(log.retention_age_ms / 1000) : null].filter(Boolean);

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
	return replica.follows === false ? 'does not follow' : null;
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
		spoken: `voters ${list(voters)}, ${needed} needed: `,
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

/* A log of many partitions as one row: what its weakest partition may lose, and sums. */
function foldOf(siblings, view, open) {
	const [{log: name}] = siblings;
	const log = view.logs.find(one => one.log === name);
	const weakest = siblings.reduce((least, p) => p.survives < least.survives ? p : least);

	return {
		first: true, log: name, name, open,
		note: [many(siblings.length, 'partition'), log && retention(log)].filter(Boolean).join(', '),
		rules: rulesOf(log),
		volatile: siblings.some(p => p.durability === 'memory'), quorum: quorumOf(weakest), term: '',
		places: view.status.nodes.map(node => ({node: node.node, ...placesOf(siblings, node)})),
		rate: count(view.pace.total(siblings)?.records ?? 0),
		bytes: bytes(siblings.reduce((sum, p) => sum + p.log_bytes, 0)),
		changes: Boolean(log),
	};
}

/* What a log says of itself stands in the row of its first partition, or in that of them all. */
function rowOf(partition, view, {siblings, folds}) {
	const rate = view.pace.of(partition.group);
	const log = view.logs.find(one => one.log === partition.log);
	const first = partition === siblings[0] && !folds;
	const own = isOwn(partition.log);

	return {
		first, log: partition.log, name: own ? `${partition.log.slice(1)} log` : partition.log,
		number: siblings.length > 1 ? `/${partition.partition}` : '',
		note: [`group ${partition.group}`, log && first && retention(log)].filter(Boolean).join(', '),
		rules: first && rulesOf(log),
		volatile: partition.durability === 'memory',
		quorum: quorumOf(partition), term: whole(partition.term),
		places: view.status.nodes.map(node => ({node: node.node, ...placeOf(partition, node)})),
		rate: rate ? count(rate.records) : '–', bytes: bytes(partition.log_bytes),
		changes: Boolean(log) && first && !own,
	};
}

/* ---- as elements ---- */

function buttons({log}) {
	return [h('button', {type: 'button', 'data-open-log': log, 'aria-label': `Open ${log}`}, 'Open'),
		h('button', {type: 'button', 'data-do': 'members', 'data-log': log,
			     'aria-label': `Change members of ${log}`}, 'Members…'),
		h('button', {type: 'button', 'data-do': 'alter-log', 'data-log': log,
			     'aria-label': `Settings of ${log}`}, 'Settings…')];
}

function placeCell({node, style, word, remark}) {
	return h('td', {class: `place ${style === 'none' ? style : ''}`, 'data-node': `node ${node}`},
		 h('span', {class: style === 'none' ? 'unseen' : `role ${style}`}, word),
		 remark && h('small', {}, remark));
}

function quorumCell({pips, spoken, word, level, changes}) {
	return h('td', {class: `quorum ${level}`},
		 h('span', {class: 'pips', 'aria-hidden': 'true'}, pips.map(on => h('i', {class: on ? 'on' : 'off'}))),
		 h('span', {class: 'unseen'}, spoken), word, changes && h('small', {}, 'members change'));
}

function nameOf({name, open, number}) {
	return open === undefined ? [h('strong', {}, name), number]
				  : h('button', {type: 'button', class: 'fold', 'data-do': 'fold', 'data-log': name,
						 'aria-expanded': String(open)}, name);
}

function makeRow(row) {
	return h('tr', {class: row.first ? 'first' : ''},
		 h('th', {scope: 'row'}, nameOf(row),
		   h('small', {}, row.note, row.volatile && h('b', {class: 'bad'}, ' not durable')),
		   row.rules && h('small', {class: 'rules'}, row.rules)),
		 quorumCell(row.quorum),
		 h('td', {class: 'figure term'}, row.term && h('span', {class: 'label'}, 'term '), row.term),
		 h('td', {class: 'figure rate'}, row.rate, h('span', {class: 'label'}, ' records/s')),
		 h('td', {class: 'figure size'}, row.bytes),
		 row.places.map(placeCell),
		 h('td', {class: 'doing'}, row.changes && buttons(row)));
}

export function logHead({nodes}) {
	return h('tr', {}, h('th', {scope: 'col'}, 'Log'), h('th', {scope: 'col'}, 'Failures'),
		 h('th', {scope: 'col', class: 'figure'}, 'Term'),
		 h('th', {scope: 'col', class: 'figure'}, 'Records/s'),
		 h('th', {scope: 'col', class: 'figure'}, 'On disk'),
		 nodes.map(node => h('th', {scope: 'col', class: `place ${stateOf(node).style}`}, `Node ${node.node}`)),
		 h('th', {scope: 'col'}, h('span', {class: 'unseen'}, 'Change')));
}

/** @param view  {status, partitions, logs, pace}; `search` may be empty. */
export function logRows(view, search) {
	const logs = arrange(view.partitions, search);
	const rows = logs.slice(0, LOGS_MAX).flatMap(log => {
		const fold = log.folds && foldOf(log.siblings, view, log.open);

		return [fold && kept(`log-${fold.name}`, JSON.stringify(fold), () => makeRow(fold)),
			log.shown.map(partition => {
				const row = rowOf(partition, view, log);

				return kept(`g${partition.group}`, JSON.stringify(row), () => makeRow(row));
			})];
	});

	if (logs.length > LOGS_MAX)
		rows.push(h('tr', {}, h('td', {class: 'empty', colspan: 99}, `Search to see ${many(logs.length - LOGS_MAX, 'more log')}.`)));
	return rows.length || !search ? rows : h('tr', {}, h('td', {class: 'empty', colspan: 99}, `No log is called ‘${search}’.`));
}
