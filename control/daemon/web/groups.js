/*
 * Consumer groups: those of all logs, those of one log, one group's partitions, and its reset.
 */
import {logPath} from './api.js';
import {choice, field} from './dialog.js';
import {h} from './dom.js';
import {panel} from './panel.js';
import {link, route} from './route.js';
import {table} from './table.js';
import {clock, many, span, whole} from './units.js';

const PAUSE_MS = 2; // for each group, because a long list is work for the cluster

const pauseMs = ({groups}) => groups.length * PAUSE_MS;
const pathOf = ({log, group}) => `${logPath(log)}/consumer-groups/${encodeURIComponent(group)}`;
const figure = (name, title, show = row => whole(row[name])) => ({name, title, isFigure: true, value: row => row[name], show});

const GROUP = {name: 'name', title: 'Group', value: row => row.group, show: ({log, group}) => link({log, group}, group)};
const LOG = {name: 'log', title: 'Log', value: row => row.log, show: ({log}) => link({log}, log)};
const MEMBERS = figure('members', 'Members', ({members}) => members ? whole(members) : h('span', {class: 'quiet'}, 'none'));
const LAG = [
	figure('lag_records', 'Lag'),
	figure('lag_ms', 'Lag in time', row => row.lag_records ? span(row.lag_ms / 1000) : '–'),
	figure('lost_records', 'Lost', row => row.lost_records ? h('b', {class: 'bad'}, whole(row.lost_records)) : '–'),
	figure('commit_ms', 'Last commit', row => `${span(Math.max(0, Date.now() - row.commit_ms) / 1000)} ago`),
];

const groupTable = (names, groups, empty) =>
	table({label: 'Consumer groups', columns: [...names, MEMBERS, ...LAG], keyOf: row => `${row.group}/${row.log}`, empty}, groups);

export const ofCluster = panel('groups', () => '/v1/consumer-groups', ({groups, taken_ms, unanswered_logs, omitted_groups}) => [
	taken_ms && h('p', {class: 'quiet'}, `As of ${clock(taken_ms)}. Open a group to see its current lag, or to reset it. `,
		      unanswered_logs > 0 && h('b', {class: 'warn'}, `${many(unanswered_logs, 'log')} did not answer in full. `),
		      omitted_groups > 0 && `Not listed: ${many(omitted_groups, 'group')}; each log's view has all of its groups.`),
	groupTable([GROUP, LOG], groups, taken_ms ? 'No consumer group was found.' : 'Asking the cluster…')], pauseMs);

export const ofLog = panel('log-groups', () => `${logPath(route.log)}/consumer-groups`,
			   ({groups}) => groupTable([GROUP], groups, 'No consumer group reads this log.'), pauseMs);

const memberTable = members => table({label: 'Members', prefix: 'members-', keyOf: row => row.member, columns: [
	{name: 'member', title: 'Member', value: row => row.member},
	{name: 'client', title: 'Client', value: row => row.client + (row.instance && ` (instance ${row.instance})`)},
	{name: 'host', title: 'Host', value: row => row.host},
	{name: 'assigned', title: 'Partitions', value: row => row.partitions.join(', ') || 'none'},
]}, members);
const holderOf = (row, members) => members?.find(one => one.partitions.includes(row.partition))?.member ?? row.member ?? '–';

export const one = panel('group', () => pathOf(route), ({log, group, members, lag_records, partitions, kafka_members}) => [
	h('div', {class: 'head'},
	  h('p', {}, 'Reads ', link({log}, log), ` with ${many(members, 'live member')}. Lag in records: `, h('b', {}, whole(lag_records))),
	  h('button', {type: 'button', 'data-do': 'reset-group', 'data-log': log, 'data-group': group}, 'Reset…')),
	kafka_members && [h('h2', {}, 'Members'), memberTable(kafka_members), h('h2', {}, 'Partitions')],
	table({label: 'Partitions', keyOf: row => String(row.partition), columns: [
		{name: 'partition', title: 'Partition', value: row => `partition ${row.partition}`},
		{name: 'member', title: 'Member', value: row => holderOf(row, kafka_members)},
		figure('offset', 'Offset', row => link({log, partition: String(row.partition), offset: String(row.offset)}, whole(row.offset))), ...LAG,
	]}, partitions)]);

/* ---- the reset ---- */

function resetBody({to: [to] = [], time: [time] = [], offset: [offset] = [], partition: [partition] = []}) {
	const target = to === 'time' ? time && {time: new Date(time).toISOString()}
		     : to === 'offset' ? offset && {offset: Number(offset)} : to && {to};

	return target && {...target, ...partition && {partition: Number(partition)}};
}

function moveText({old_offset, offset, start}) {
	const skipped = offset - Math.max(old_offset, start); // retention may have passed the old offset

	if (old_offset === null)
		return `starts at ${whole(offset)}`;
	return `from ${whole(old_offset)} to ${whole(offset)}` +
	       (skipped ? `, which ${skipped > 0 ? 'skips' : 'repeats'} ${many(Math.abs(skipped), 'record')}` : '');
}

export const resetForm = ({log, group}) => ({
	title: `Reset ${group}`,
	log,
	note: `This moves the group's offsets in ${log}. Stop its members first.`,
	danger: true,
	fields: ({to: [to] = []}) => [
		choice('To', 'to', 'radio', [['start', 'the start'], ['end', 'the end'], ['time', 'a time'], ['offset', 'an offset']]),
		to === 'time' && field('Append time', 'time', {type: 'datetime-local', step: 1, max: '9999-01-01T00:00'}, 'in your time zone'),
		to === 'offset' && field('Offset', 'offset', {type: 'number', min: 0}),
		field('Partition', 'partition', {type: 'number', min: 0, placeholder: 'all'})],
	request: values => resetBody(values) ? {method: 'PUT', path: pathOf({log, group}), body: resetBody(values)} : null,
	verb: () => 'Reset the offsets',
	preview: ({partitions}) => h('ul', {class: 'moves'}, partitions.map(move =>
		h('li', {}, h('b', {}, `Partition ${move.partition}`), `: ${moveText(move)}`))),
});
