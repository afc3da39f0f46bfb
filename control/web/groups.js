/*
 * The consumer groups of the open log: a row for each, and for each partition of an opened group.
 */
import {get, Problem} from './api.js';
import {byId, fill, h} from './dom.js';
import {sentence, span, whole} from './units.js';

const GROUPS_MAX = 100; // shown: those with members, and then those with the most lag
const PAUSE_MS = 2; // for each group beyond those, because a long list is work for the nodes
const COLUMNS = ['Offset', 'Lag', 'Lag in time', 'Lost', 'Last commit'];

let view = null; // {log, opened: a group's name or null, isBusy, dueMs}; each click makes a new one

const figure = (text, style) => h('td', {class: `figure ${style ?? ''}`}, text);

/* What a group and a partition both have. */
function figures({lag_records, lag_ms, lost_records, commit_ms}) {
	return [figure(whole(lag_records)), figure(lag_records ? span(lag_ms / 1000) : '–'),
		figure(lost_records ? whole(lost_records) : '–', lost_records ? 'bad' : ''),
		figure(`${span(Math.max(0, Date.now() - commit_ms) / 1000)} ago`)];
}

function partitionRow(group, partition) {
	return h('tr', {class: 'instance', 'data-key': `${group}/${partition.partition}`},
		 h('th', {scope: 'row'}, `partition ${partition.partition}`),
		 h('td', {class: 'quiet'}, partition.member ?? '–'), figure(whole(partition.offset)), figures(partition));
}

function groupRows(group) {
	return [h('tr', {class: 'first', 'data-key': group.group},
		  h('th', {scope: 'row'}, h('button', {type: 'button', class: 'fold', 'data-consumer-group': group.group,
						       'aria-expanded': String(Boolean(group.partitions))}, group.group)),
		  h('td', {class: group.members ? '' : 'quiet'}, group.members ? whole(group.members) : 'none'),
		  figure(''), figures(group)),
		group.partitions?.map(partition => partitionRow(group.group, partition))];
}

function table(groups) {
	const worst = new Set(groups.toSorted((a, b) => Boolean(b.members) - Boolean(a.members) ||
		b.lost_records - a.lost_records || b.lag_records - a.lag_records).slice(0, GROUPS_MAX));

	if (!groups.length)
		return h('p', {class: 'empty'}, 'No consumer group reads this log.');
	return [h('div', {class: 'scroll', tabindex: 0, role: 'region', 'aria-label': 'Consumer groups'}, h('table', {class: 'services'},
			h('thead', {}, h('tr', {}, h('th', {scope: 'col'}, 'Group'), h('th', {scope: 'col'}, 'Members'),
					 COLUMNS.map(title => h('th', {scope: 'col', class: 'figure'}, title)))),
			h('tbody', {}, groups.filter(group => worst.has(group)).map(groupRows)))),
		groups.length > worst.size && h('p', {class: 'quiet'}, `${whole(groups.length - worst.size)} more: see `,
						h('code', {}, 'quorate consumer-group list'))];
}

async function ask({log, opened}) {
	const path = `/v1/logs/${encodeURIComponent(log)}/consumer-groups`;
	const {groups} = await get(path);

	return Promise.all(groups.map(group => group.group === opened ? get(`${path}/${encodeURIComponent(opened)}`) : group));
}

/** Bring the groups up to date, unless the previous request is still under way. */
export async function look() {
	const mine = view;
	let content;

	if (mine.isBusy || performance.now() < mine.dueMs)
		return;
	mine.isBusy = true;
	try {
		const groups = await ask(mine);

		mine.dueMs = performance.now() + (groups.length - GROUPS_MAX) * PAUSE_MS;
		content = table(groups);
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
		content = h('p', {class: 'warn'}, sentence(error.message));
	} finally {
		mine.isBusy = false;
	}
	if (mine === view)
		fill(byId('log-groups'), h('h3', {}, 'Consumer groups'), content);
}

export function open(log) {
	view = {log, opened: null};
	fill(byId('log-groups'));
}

document.addEventListener('click', ({target}) => {
	const name = target.closest('[data-consumer-group]')?.dataset.consumerGroup;

	if (name) {
		view = {log: view.log, opened: name === view.opened ? null : name};
		look();
	}
});
