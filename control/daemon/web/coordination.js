/*
 * Elections and state machines, in one list.
 */
import {h} from './dom.js';
import {panel} from './panel.js';
import {link} from './route.js';
import {table} from './table.js';
import {clock, exactTime, many, whole} from './units.js';

const STYLES = {halted: 'away', absent: 'partial'};

const stateOf = ({machine}) => machine ? `instances ${machine.state}` : 'held';
const figure = (name, title, value, format) =>
	({name, title, isFigure: true, value: row => value(row) ?? -1, show: row => value(row) === undefined ? '–' : format(value(row))});

const COLUMNS = [
	{name: 'name', title: 'Log', value: row => row.log, show: ({log}) => link({log}, log)},
	{name: 'kind', title: 'Kind', value: row => row.machine ? 'state machine' : 'election'},
	{name: 'condition', title: 'State', value: stateOf, show: row => h('span', {class: `state ${STYLES[row.machine?.state] ?? ''}`}, stateOf(row))},
	{name: 'holder', title: 'Elected', value: row => row.holder?.name ?? '–'},
	figure('epoch', 'Epoch', row => row.holder?.epoch, String),
	figure('lease', 'Lease', row => row.holder?.lease_ms, exactTime),
	figure('instances', 'Instances', row => row.machine?.instances, whole),
];

export const all = panel('coordination', () => '/v1/coordination', ({logs, taken_ms, unanswered_logs}) => [
	taken_ms && h('p', {class: 'quiet'}, `As of ${clock(taken_ms)}. An election is listed while a candidate holds its lease. `,
		      h('code', {}, 'quorate machine describe'), ' says whether a failed command halts a machine. ',
		      unanswered_logs > 0 && h('b', {class: 'warn'}, `${many(unanswered_logs, 'log')} did not answer.`)),
	table({label: 'Elections and state machines', columns: COLUMNS, keyOf: row => row.log,
	       empty: taken_ms ? 'No election or state machine was found.' : 'Asking the cluster…'}, logs)]);
