/*
 * What buttons do: data-do names it.
 */
import {ask, get, logPath, Problem} from './api.js';
import {choice, close, field, open, problemView} from './dialog.js';
import {byId, fill, h} from './dom.js';
import {resetForm} from './groups.js';
import {memberForm} from './members.js';
import {engineOf, survival} from './quorum.js';
import {go} from './route.js';

function notify(problem) {
	fill(byId('notice'), problemView(problem), h('button', {type: 'button', 'data-do': 'dismiss'}, 'Close'));
}

/* ---- logs ---- */

/* By a member's name, or by its end. */
const UNITS = {record_max_bytes: [', KiB', 1024], bytes: [', GiB', 2 ** 30], ms: [', hours', 3600000]};

/* The settings of a log are the members with a title in a schema of the daemon's API. */
async function settingsOf(schema) {
	const members = Object.entries((await get('/openapi.json')).components.schemas[schema].properties);

	return members.filter(([, {title}]) => title).map(([name, member]) =>
		({name, ...member, unit: UNITS[name] ?? UNITS[name.split('_').pop()] ?? ['', 1]}));
}

const settingFields = (settings, log) => settings.map(({name, title, description, enum: words, unit: [unit, scale]}) => words
	? choice(title, name, 'radio', words.filter(Boolean).map(word => [word, word, {checked: word === (log?.[name] ?? words[0])}]))
	: field(title + unit, name, {type: 'number', min: 0, step: 'any', inputmode: 'decimal', placeholder: log ? 0 : 'default',
				     value: log?.[name] ? log[name] / scale : ''}, description));

/* Only changed members are sent, so that the others keep their values. A new log's empty fields get the defaults. */
const changed = (settings, values, log) => Object.fromEntries(settings.map(({name, enum: words, unit: [, scale]}) =>
	[name, words ? values[name]?.[0] : Math.round(Number(values[name]?.[0] || 0) * scale)]
).filter(([name, value]) => log ? value !== log[name] : values[name]?.[0]));

/* A dry run says what another engine or commit quorum would survive. */
const rulesPreview = (settings, log) => ({
	previews(values) {
		const {engine = 'raft', commit_quorum = 0} = {...log, ...changed(settings, values, log)};

		return engine !== (log?.engine ?? 'raft') || commit_quorum !== (log?.commit_quorum ?? 0);
	},
	preview: ({rules}) => rules && h('p', {}, `With ${engineOf(rules)}, ${survival(rules)}.`),
});

const NAME = '[A-Za-z0-9._][A-Za-z0-9._\\-]{0,248}';

function makeForm(view, settings) {
	const most = view.status.nodes.length;

	return {
		title: 'Create a log',
		...rulesPreview(settings),
		fields: () => [
			field('Name', 'log', {required: true, pattern: NAME, maxlength: 249, spellcheck: 'false'},
			      'letters, digits, dots, dashes, underscores'),
			field('Partitions', 'partitions', {type: 'number', min: 1, max: 1024, placeholder: 'default'},
			      'each has an order of its own'),
			choice('Replicas', 'replicas', 'radio', [1, 2, 3, 4, 5, 6, 7].filter(number => number <= most).map(number =>
				[number, String(number), {checked: number === Math.min(3, most)}])),
			settingFields(settings),
		],
		request: values => new RegExp(`^${NAME}$`).test(values.log?.[0]) ? {
			method: 'POST', path: '/v1/logs',
			body: {log: values.log[0], partitions: Number(values.partitions[0]) || undefined,
			       // A number would keep the log so small when the cluster grows.
			       replicas: most < 3 && Number(values.replicas[0]) === most ? undefined : Number(values.replicas[0]),
			       ...changed(settings, values)},
		} : null,
		verb: () => 'Create the log',
		done: ({log}) => go({log}),
		obstacle: log => log.partitions.find(partition => partition.obstacle)?.obstacle,
	};
}

function alterForm(log, settings) {
	return {
		title: `Settings of ${log.log}`,
		log: log.log,
		...rulesPreview(settings, log),
		fields: () => [settingFields(settings, log),
			       log.managed && h('button', {type: 'button', class: 'danger', 'data-do': 'delete-log',
							   'data-log': log.log}, 'Delete this log…')],
		request: values => Object.keys(changed(settings, values, log)).length
			? {method: 'PATCH', path: logPath(log.log), body: changed(settings, values, log)} : null,
		verb: () => 'Save',
	};
}

function deleteForm(name) {
	return {
		title: `Delete ${name}`,
		danger: true,
		note: 'This deletes all of its records on all nodes, for good.',
		rehearsal: values => ({method: 'DELETE', path: `${logPath(name)}${values.force ? '?force=1' : ''}`}),
		fields: () => [field(`Type ${name} to confirm`, 'confirm', {required: true, spellcheck: 'false'}),
			       choice('If the majority of a partition is gone for good', 'force', 'checkbox',
				      [['1', 'Delete anyway: its nodes may acknowledge appends that are lost']])],
		request: values => values.confirm?.[0] === name
			? {method: 'DELETE',
			   path: `${logPath(name)}?confirm=${encodeURIComponent(name)}${values.force ? '&force=1' : ''}`}
			: null,
		done({warning}) {
			go({view: 'logs'});
			if (warning)
				notify(new Problem({title: `${name} was deleted, but that is not confirmed`, detail: warning}));
		},
		verb: () => `Delete ${name} for good`,
	};
}

/* ---- nodes ---- */

/* What becomes of a group of a node that is drained. */
function drained({partition, leads, learns, to}) {
	const stays = learns ? 'its replica, a learner, is removed' : 'its replica stays: no other node can take it now';
	const replica = to ? `node ${to} takes its replica` : stays;

	return h('li', {}, h('b', {}, partition), `: ${leads ? 'another node leads, ' : ''}${replica}`);
}

function drainForm(node) {
	return {
		title: `Drain node ${node}`,
		note: 'It hands over what it leads, and its replicas move where other nodes have room. Then it can be stopped.',
		fields: () => [],
		request: () => ({method: 'POST', path: `/v1/nodes/${node}/drain`, body: {}}),
		verb: () => `Drain node ${node}`,
		preview: ({groups}) => h('ul', {class: 'plan moves'}, groups.length ? groups.map(drained) : h('li', {}, 'It hosts nothing.')),
	};
}

/* ---- what needs no form ---- */

async function tell(promise) {
	try {
		await promise;
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
		notify(error);
	}
}

const ACTIONS = {
	'members': ({log}, view) => open(memberForm(log, view)),
	'make-log': (_, view) => view.status && tell(settingsOf('NewLog').then(settings => open(makeForm(view, settings)))),
	'alter-log': ({log}, view) => tell(settingsOf('Retention').then(settings =>
		open(alterForm(view.logs.find(one => one.log === log), settings)))),
	'delete-log': ({log}) => open(deleteForm(log)),
	'reset-group': names => open(resetForm(names)),
	'drain': ({node}) => open(drainForm(Number(node))),
	'resume': ({node}) => tell(ask('POST', `/v1/nodes/${node}/resume`)),
	'cancel': ({id}) => tell(ask('DELETE', `/v1/operations/${id}`)),
	'balance': (_, view) => tell(ask('PUT', '/v1/balance', {on: !view.status.control.balance})),
	'dismiss': () => fill(byId('notice')),
	'close': close,
};

/** @param name  of data-do; the button's other data are its arguments. */
export function act(name, button, view) {
	ACTIONS[name]({...button.dataset}, view);
}
