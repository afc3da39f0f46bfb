/*
 * Nodes: where they are, what they lead, and taking one out of service.
 */
import {h} from './dom.js';
import {isUnhealthy} from './quorum.js';
import {many, size, span} from './units.js';

const APART_S = 1; // clocks that are further apart deserve a word

function cores(node) {
	const up_s = Math.min(...node.cores.map(core => core.uptime_s));

	return node.cores.length ? `${many(node.cores.length, 'core')}, up ${span(up_s)}` : '–';
}

/** A node that no log uses may not have been started yet: it is missed by nobody. */
export const isExpected = node => node.state !== 'away' || node.in_use !== false;

export function stateOf(node) {
	if (node.state === 'up' && isUnhealthy(node))
		return {style: 'partial', word: node.health};
	return isExpected(node) ? {style: node.state, word: node.state} : {style: 'unused', word: 'not started'};
}

/* What is left of its disk, and what its clock does to deletion by age. */
function conditionOf({disk_bytes, disk_free_bytes, clock_offset_s, deletion_paused}) {
	const apart = Math.abs(clock_offset_s ?? 0) >= APART_S;

	return [disk_bytes && h('span', {class: disk_free_bytes < disk_bytes / 10 ? 'warn' : ''}, `${size(disk_free_bytes)} free`),
		apart && h('span', {class: 'warn'},
			   `clock ${span(Math.abs(clock_offset_s))} ${clock_offset_s < 0 ? 'behind' : 'ahead'}`),
		deletion_paused && h('span', {class: 'warn'}, 'deletion by age paused')].filter(Boolean);
}

/* Only a node that is called drained can be given up: its newest drain is done, and it votes nowhere since. */
function serviceOf({node}, {operations, partitions}) {
	const drain = operations.find(one => one.kind === 'drain' && one.node === node);
	const votes = partitions.some(one => one.voters.includes(node));

	if (drain?.state === 'running')
		return 'draining';
	return drain?.state === 'done' && !votes ? 'drained' : 'out of service';
}

function daemonOf({node}, control) {
	const {address, silent} = control?.nodes.find(one => one.node === node) ?? {};

	if (silent)
		return h('span', {class: 'warn'}, 'control daemon down');
	return [control?.node === node ? 'this page'
		: address && h('a', {href: `${location.protocol}//${address}/`, 'aria-label': `Page of node ${node}`}, 'its page'),
		control?.controller === node && h('span', {class: 'quiet'}, ', carries out operations')];
}

function row(node, view) {
	const {status: {control}, nodes: all} = view;
	const more = all.find(one => one.node === node.node);
	const draining = more?.draining;
	const {style, word} = stateOf(node);
	const condition = conditionOf(node);

	return h('tr', {'data-key': String(node.node)},
		 h('th', {scope: 'row'}, `Node ${node.node}`),
		 h('td', {}, h('span', {class: `state ${style}`}, word),
		   draining && h('span', {class: 'state partial'}, serviceOf(node, view))),
		 h('td', {class: 'address'}, node.address),
		 h('td', {}, cores(node)),
		 h('td', {class: 'condition'}, condition.length ? condition : '–'),
		 h('td', {}, more && node.state !== 'away' ? `leads ${more.leads} of ${more.hosts}` : '–'),
		 h('td', {}, daemonOf(node, control)),
		 h('td', {class: 'buttons'}, h('button', {
			 type: 'button', 'data-do': draining ? 'resume' : 'drain', 'data-node': node.node,
			 'aria-label': draining ? `Put node ${node.node} back into service` : `Drain node ${node.node}`,
		 }, draining ? 'Resume' : 'Drain…')));
}

/** @param view  {status, nodes, operations} */
export function nodes(view) {
	return h('div', {class: 'scroll', tabindex: '0', role: 'region', 'aria-labelledby': 'title'},
		 h('table', {class: 'nodes'}, h('tbody', {}, view.status.nodes.map(node => row(node, view)))));
}

export function balance({control}) {
	return control ? [h('button', {type: 'button', class: 'switch', 'data-do': 'balance', role: 'switch',
				       'aria-checked': String(Boolean(control.balance))}, 'Keep leaders balanced')] : [];
}
