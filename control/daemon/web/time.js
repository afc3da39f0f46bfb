/*
 * Where the microseconds of an append go: the stages of the core that does most, end to end.
 *
 * rx, batch, quorum and ack follow each other. disk runs beside quorum, from the same moment on: it
 * is drawn as the part of the wait that the leader's own disk explains, the rest is the replicas'.
 * That rest is a difference of two quantiles and no quantile itself, so the table has the whole wait.
 * The nodes give quantiles of each stage over the last seconds in which there was something; their
 * sum comes near that of an append.
 */
import {h} from './dom.js';
import {micros} from './units.js';

const PARTS = [
	['rx', 'queue', 'until the core takes it'],
	['batch', 'batch', 'until its batch is closed'],
	['disk', 'disk', 'on the leader\'s own disk'],
	['quorum', 'replicas', 'until a quorum has it'],
	['ack', 'answer', 'until the answer leaves'],
];

function partsOf(stages, quantile) {
	const of = name => stages[name][quantile];
	const disk = Math.min(of('disk'), of('quorum'));

	return {rx: of('rx'), batch: of('batch'), disk, quorum: of('quorum') - disk, ack: of('ack')};
}

const sum = parts => Object.values(parts).reduce((all, part) => all + part, 0);

function bar(title, parts) {
	const total = sum(parts);

	return h('div', {class: 'span'},
		 h('p', {}, title, h('strong', {}, `≈\u202f${micros(total)}`)),
		 h('div', {class: 'bar', 'aria-hidden': 'true'}, PARTS.map(([name, word]) => {
			 const share = total ? parts[name] / total : 0;

			 return h('span', {class: `part ${name}`, style: {'flex-grow': share.toFixed(4)}},
				  share > 0.17 && h('span', {}, word));
		 })));
}

function row([name, word, meaning], stages) {
	return h('tr', {}, h('th', {scope: 'row'}, h('i', {class: `swatch ${name}`}), word),
		 h('td', {class: 'meaning'}, meaning),
		 h('td', {class: 'figure'}, micros(stages[name].p50)), h('td', {class: 'figure'}, micros(stages[name].p99)));
}

/* All cores that lead something, the busiest first. */
function leading(status, pace) {
	const load = new Map();
	const cores = status.nodes.flatMap(node => node.cores.map(core => ({
		key: `${node.node}.${core.core}`, node: node.node, core,
		name: `node ${node.node}${node.cores.length > 1 ? `, core ${core.core}` : ''}`})));

	for (const {key} of cores)
		load.set(key, pace.acked(key));
	return cores.filter(({core}) => core.stages_us.quorum.count > 0).sort((a, b) => {
		const [[now, all], [other_now, other_all]] = [load.get(a.key), load.get(b.key)];

		return other_now - now || other_all - all;
	});
}

let shown = null; // stays until another one has clearly more to do: no jumping to and fro
const FEW = 100;

/** Which core's: a choice, kept by the page. `chosen`: a key, or "" for the busiest. */
export function cores(status, pace, chosen) {
	const all = leading(status, pace);

	if (chosen)
		return {all, at: all.find(one => one.key === chosen) ?? all[0]};
	const before = all.findIndex(one => one.key === shown);

	if (before < 0 || pace.acked(shown)[0] * 2 + FEW < pace.acked(all[0].key)[0])
		shown = all[0]?.key ?? null;
	return {all, at: all.find(one => one.key === shown)};
}

export function picker({all, at}, chosen) {
	return all.length === 0 ? [] : [h('label', {class: 'quiet'}, 'of ', h('select', {'data-pick': 'core'},
		h('option', {value: '', selected: !chosen}, `the busiest: ${at.name}`),
		all.map(one => one).sort((a, b) => a.key.localeCompare(b.key, 'en', {numeric: true})).map(one =>
			h('option', {value: one.key, selected: chosen === one.key}, one.name))))];
}

export function time({at}) {
	if (!at)
		return [h('p', {class: 'empty'}, 'Nothing has been appended since the nodes started. ',
			  'Append a record to see its stages here.')];
	const [typical, slow] = ['p50', 'p99'].map(quantile => partsOf(at.core.stages_us, quantile));

	return [
		bar('A typical append', typical),
		bar('A slow one', slow),
		h('table', {class: 'stages'},
		  h('thead', {}, h('tr', {}, h('th', {scope: 'col'}, 'Stage'), h('th', {scope: 'col', class: 'meaning'}, ''),
				   h('th', {scope: 'col', class: 'figure'}, 'p50'), h('th', {scope: 'col', class: 'figure'}, 'p99'))),
		  h('tbody', {}, PARTS.map(part => row(part, at.core.stages_us)))),
		h('p', {class: 'quiet note'}, `${at.name[0].toUpperCase()}${at.name.slice(1)}, over the last seconds with appends. `,
		  'The bars add up the p50 or the p99; disk and replicas overlap.'),
	];
}
