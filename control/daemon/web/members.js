/*
 * Changing who belongs to a log: what it means for the quorum is shown before the button works.
 */
import {choice, field} from './dialog.js';
import {h} from './dom.js';
import {list, naming, sentence} from './units.js';

const VERBS = [['replace', 'Replace'], ['add', 'Add'], ['remove', 'Remove'], ['promote', 'Promote'],
	       ['transfer', 'Move the lead']];

/* Who may be chosen, over the partitions that are meant. */
function candidates(partitions, nodes) {
	const any = test => nodes.filter(node => partitions.some(p => test(p, node)));
	const isMember = (p, node) => p.voters.includes(node) || p.learners.includes(node);

	return {
		outside: any((p, node) => !isMember(p, node)),
		voters: any((p, node) => p.voters.includes(node)),
		learners: any((p, node) => p.learners.includes(node)),
		members: any(isMember),
	};
}

function chips(view, nodes) {
	return nodes.map(node => {
		const away = view.status.nodes.find(one => one.node === node)?.state === 'away';

		return [node, `node ${node}${away ? ', away' : ''}`];
	});
}

function nodeFields(view, verb, partitions) {
	const who = candidates(partitions, view.status.nodes.map(node => node.node));
	const of = (legend, name, type, nodes) => choice(legend, name, type, chips(view, nodes));

	switch (verb) {
	case 'replace': return [of('This node leaves', 'old', 'radio', who.voters),
				of('This node joins', 'nodes', 'radio', who.outside)];
	case 'add': return [of('These nodes join', 'nodes', 'checkbox', who.outside),
			    choice('They', 'learner', 'radio', [['', 'vote, once they are filled', {checked: true}],
								['1', 'only learn']])];
	case 'remove': return of('These nodes leave', 'nodes', 'checkbox', who.members);
	case 'promote': return of('These learners get a vote', 'nodes', 'checkbox', who.learners);
	default: return of('This node leads', 'nodes', 'radio', who.voters);
	}
}

const verbOf = values => values.verb?.[0] ?? 'replace';

function title(values, log) {
	const nodes = values.nodes ? `node ${list(values.nodes)}` : '';

	switch (nodes && verbOf(values)) {
	case 'replace': return `Replace node ${values.old ?? '…'} by ${nodes}`;
	case 'add': return `Add ${nodes}`;
	case 'remove': return `Remove ${nodes}`;
	case 'promote': return `Promote ${nodes}`;
	case 'transfer': return `Let ${nodes} lead`;
	default: return `Change ${log}`;
	}
}

function requestOf(values, log) {
	const verb = verbOf(values);
	const numbers = all => (all ?? []).map(Number);
	const body = {verb, nodes: numbers(values.nodes)};

	if (!body.nodes.length || (verb === 'replace' && !values.old))
		return null;
	if (verb === 'replace')
		body.old = Number(values.old[0]);
	if (verb === 'add' && values.learner?.[0])
		body.learner = true;
	if (values.partition?.[0])
		body.partition = Number(values.partition[0]);
	if (values.force)
		body.force = [...body.nodes, ...numbers(values.old)];
	return {method: 'POST', path: `/v1/logs/${encodeURIComponent(log)}/members`, body};
}

/* ---- the plan ---- */

function quorum({voters, answering, needed, commit_quorum, survives}) {
	const meaning = survives < 0 ? `${answering.length >= commit_quorum ? 'no election' : 'no quorum'}: ${needed} are needed, ${answering.length} answer`
		      : survives === 0 ? `${needed} of ${voters.length} needed, no other may fail`
				       : `${needed} of ${voters.length} needed, any ${survives} may fail`;

	return h('div', {class: 'votes'},
		 voters.map(node => h('span', {class: answering.includes(node) ? 'disc' : 'disc away'}, node,
				      !answering.includes(node) && h('span', {class: 'unseen'}, ' (away)'))),
		 h('span', {class: survives < 0 ? 'bad' : ''}, meaning));
}

function state(word, {quorums, learners}) {
	return h('div', {class: 'state-of'}, h('dt', {}, word),
		 h('dd', {}, quorums.map(quorum), learners.length > 0 && h('p', {class: 'quiet'}, `node ${list(learners)} learns`)));
}

function one(plan, names) {
	if (plan.to) { // the lead moves
		return h('p', {}, `${list(names)}: `, plan.leader === plan.to ? `node ${plan.to} leads already`
							: `node ${plan.to} leads${plan.leader ? ` instead of node ${plan.leader}` : ''}`);
	}
	return h('div', {class: 'plan'}, h('h3', {}, list(names)),
		 h('dl', {}, state('Now', plan.before), state('Then', plan.after)),
		 h('ol', {}, plan.steps.map(step => h('li', {}, step.text))),
		 plan.warning && h('p', {class: 'warn'}, sentence(plan.warning)),
		 plan.refused && h('p', {class: 'problem'}, plan.refused));
}

/* Partitions for which it means the same are shown as one. */
function preview(plans) {
	const alike = new Map();

	for (const plan of plans) {
		const {partition, group, ...rest} = plan;
		const key = JSON.stringify(rest);

		alike.set(key, [...(alike.get(key) ?? []), plan]);
	}
	return [...alike.values()].map(same => one(same[0], naming(same.map(plan => plan.partition))));
}

const MANY_PARTITIONS = 12; // no longer a button each

function partitionField(all) {
	if (all.length === 1)
		return null;
	if (all.length > MANY_PARTITIONS) {
		return field('Partition', 'partition', {type: 'number', min: 0, max: all.length - 1, placeholder: 'all'},
			     'empty: all of them');
	}
	return choice('Partitions', 'partition', 'radio', [
		['', 'all', {checked: true}], ...all.map(p => [String(p.partition), String(p.partition)])]);
}

const isRefused = plans => plans.some(plan => plan.refused);

function force(values) {
	return h('label', {class: 'check', 'data-key': 'force'},
		 h('input', {type: 'checkbox', name: 'force', value: '1', checked: Boolean(values.force)}),
		 'Force the change, even if it is refused');
}

export function memberForm(log, view) {
	const all = view.partitions.filter(p => p.log === log);
	let offered = false; // stays, so that the focus does

	return {
		title: `Members of ${log}`,
		log,
		fields: values => {
			const chosen = values.partition?.[0];

			return [
				choice('Change', 'verb', 'radio', VERBS.map(([verb, word]) =>
					[verb, word, {checked: verb === verbOf(values)}])),
				partitionField(all),
				h('div', {'data-key': `who-${verbOf(values)}`, class: 'who'},
				  nodeFields(view, verbOf(values), chosen ? all.filter(p => String(p.partition) === chosen) : all)),
				offered && force(values),
			];
		},
		request: values => requestOf(values, log),
		verb: values => title(values, log),
		preview,
		learn: plans => {
			offered ||= isRefused(plans);
		},
		allows: plans => !isRefused(plans),
	};
}
