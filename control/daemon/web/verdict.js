/*
 * Whether the cluster is well, in a sentence, with what is wrong and what to do about it.
 */
import {h} from './dom.js';
import {stateOf} from './nodes.js';
import {isOwn} from './quorum.js';
import {link} from './route.js';
import {dateTime, either, list, many, naming, sentence, span} from './units.js';

const FINDINGS = 8; // of a kind; a node that is away takes hundreds of partitions with it
const OLD_S = 5; // the daemon looks at the nodes every three seconds at least, the page at the daemon every second

/* With many thousand partitions, both pause for half a millisecond for each. */
export const pauseMs = ({partitions}) => partitions.length / 2;
export const isOld = view => view.age_s > Math.max(OLD_S, 3 * pauseMs(view) / 1000);

/* What else may fail, as the partition that has least to spare says. */
function endurance(partitions) {
	const least = Math.min(...partitions.map(p => p.survives));
	const weakest = partitions.filter(p => p.survives === least);

	if (!partitions.length)
		return 'There are no logs yet.';
	if (least > 0)
		return `${least === 1 ? 'Any node' : `Any ${least} nodes`} can fail, and every log keeps working.`;
	const [{present, critical}] = weakest;
	const others = weakest.length === 1 ? '' : `; ${many(weakest.length - 1, 'other partition')} cannot spare a node, either`;

	return present.length === 1 ? `${weakest[0].name} lives on node ${present[0]} alone.`
				    : `${weakest[0].name} would stop if node ${either(critical)} failed${others}.`;
}

/* "cause; next step", as the nodes' findings are written: the step stands out. */
function finding(text, level) {
	const at = text.indexOf('; ');

	return h('li', {class: level}, sentence(at < 0 ? text : text.slice(0, at)), ' ',
		 at >= 0 && h('b', {}, sentence(text.slice(at + 2))));
}

/* The first ones, and how many more. */
function several(texts, level) {
	const rest = texts.length - FINDINGS;

	return rest <= 1 ? texts.map(text => finding(text, level))
			 : [texts.slice(0, FINDINGS).map(text => finding(text, level)),
			    finding(`and ${rest} more; 'quorate status' lists them all`, level)];
}

function elsewhere(status) {
	const others = status?.control?.nodes?.filter(n => n.node !== status.control.node && n.address &&
							   n.state !== 'away' && !n.silent) ?? [];

	return others.length ? h('p', {}, 'The same page: ', others.map((other, i) => [
		i ? ', ' : '', h('a', {href: `${location.protocol}//${other.address}/`}, `node ${other.node}`)]))
			     : null;
}

const heading = (level, text) => h('h1', {id: 'verdict-title', class: level}, text);

function silence({problem, status, age_s}) {
	return [
		heading('bad', problem.title),
		h('p', {}, sentence(problem.message), ' ', problem.next && h('b', {}, sentence(problem.next))),
		status && h('p', {}, `The figures below are ${span(age_s)} old. Appends do not need a control daemon.`),
		elsewhere(status),
	];
}

/** @param view  {status, partitions, problem, age_s, checks} */
export function verdict(view) {
	const {status, partitions, checks} = view;

	if (view.problem)
		return silence(view);
	const logs = partitions.filter(p => !isOwn(p.log));
	const idle = logs.filter(p => p.stopped);
	const weakest = [' ', link({view: 'logs', sort: 'failures'}, 'See the logs.')];
	const warnings = status.warnings.length + checks.length + isOld(view);

	if (idle.length)
		return [heading('bad', `${many(idle.length, 'partition')} cannot be appended to`),
			h('p', {}, `${list(naming(idle.map(p => p.name)))} ${idle.length > 1 ? 'have' : 'has'} no leader with a quorum. `,
			  idle.length < logs.length ? 'The other partitions take appends, but an undecided transaction may hold their readers back.' : 'No log is working.', weakest)];
	if (!status.healthy)
		return [heading('warn', `Every log works, with ${many(status.problems.length, 'problem')}`),
			h('p', {}, endurance(logs), weakest)];
	return [warnings ? heading('warn', `Every log works, with ${many(warnings, 'warning')}`)
			 : heading('good', 'The cluster is healthy'),
		h('p', {}, endurance(logs))];
}

/** One line for the other views, if the overview has bad news. */
export function banner(view) {
	const {status, problem, age_s} = view;
	const text = problem?.title ?? (isOld(view) ? `The figures are ${span(age_s)} old` : status.problems[0]?.split('; ')[0]);
	const silent = text ? [] : status.control.nodes.filter(one => one.silent).map(one => one.node);

	return (text || silent.length > 0) && h('li', {class: text ? 'bad' : 'warn'},
		sentence(text ?? `no control daemon runs on node ${list(silent)}`), ' ', link({view: 'overview'}, 'See the overview.'));
}

/** What is wrong, each with what to do about it. */
export function findings({status, problem, age_s, checks, partitions}) {
	return problem ? [] : [
		isOld({age_s, partitions}) && h('li', {class: 'warn'}, `The figures are ${span(age_s)} old: nothing newer has arrived. `,
				   h('b', {}, 'If this persists, see what quorate-controld printed.')),
		several(status.problems, 'bad'),
		checks.map(text => finding(text, 'warn')),
		status.control?.exists && !status.control.following &&
			h('li', {class: 'warn'}, 'No log, node or role can be changed until the control log is back.'),
		several(status.warnings, 'warn'),
	];
}

/** How much a disaster would lose. */
export function restorable({archive}) {
	if (!archive?.newest_ms)
		return archive?.enabled ? 'The archive is on, but no restorable time is known yet.' : '';
	return `The archive can restore up to ${dateTime(archive.newest_ms)}, ${span(archive.lag_ms / 1000)} ago.`;
}

/** Who could control the cluster, and what is wrong with its keys. */
export const exposure = status => several(status.security ?? [], 'warn');

/** The nodes, a disc each. */
export function discs(status) {
	return status.nodes.map(node => {
		const {style, word} = stateOf(node);

		return h('li', {'data-key': String(node.node), class: style},
			 h('span', {class: 'disc'}, node.node), h('span', {class: 'word'}, word));
	});
}
