/*
 * What buttons do: data-do names it.
 */
import {ask, get, logPath, Problem} from './api.js';
import {choice, close, field, notify, open} from './dialog.js';
import {byId, fill, h} from './dom.js';
import {resetForm} from './groups.js';
import {memberForm} from './members.js';
import {engineOf, survival} from './quorum.js';
import {go} from './route.js';
import {exactSize, exactTime} from './units.js';

/* ---- logs ---- */

/* By the end of a member's name. The daemon parses these values, so they mean what they mean to the CLI. */
const UNITS = {
	bytes: {format: exactSize, placeholder: 'a size with K, M, G or T', expects: 'a size with its unit, such as 500M or 10G',
		pattern: '[0 ]*|.*[A-Za-z].*'}, // the daemon would take a bare number for bytes
	ms: {format: exactTime, placeholder: 'a time with s, m, h or d', expects: 'a time with its unit, such as 90m, 36h or 7d'},
};

/* The settings of a log are the members with a title in a schema of the daemon's API. */
async function settingsOf(schema) {
	const members = Object.entries((await get('/openapi.json')).components.schemas[schema].properties);

	return members.filter(([, {title}]) => title).map(([name, member]) => ({name, ...member, unit: UNITS[name.split('_').pop()]}));
}

/* What a setting's field holds before the user changes it. */
function initial({name, enum: words, unit}, log) {
	if (words)
		return log?.[name] ?? words[0];
	return log?.[name] ? (unit?.format ?? String)(log[name]) : '';
}

function settingField(setting, log) {
	const {name, title, description, enum: words, unit} = setting;
	const value = initial(setting, log);

	if (words)
		return choice(title, name, 'radio', words.filter(Boolean).map(word => [word, word, {checked: word === value}]));
	return field(title, name, {value, ...unit ? {spellcheck: 'false', placeholder: unit.placeholder, pattern: unit.pattern, 'data-expects': unit.expects}
						  : {type: 'number', min: 0, placeholder: 'default'}}, description);
}

/* Only changed members are sent, so that the others keep their values. An emptied field means 0. */
const changed = (settings, values, log) => Object.fromEntries(settings.flatMap(setting => {
	const text = values[setting.name]?.[0].trim() ?? initial(setting, log);

	return text === initial(setting, log) ? [] : [[setting.name, text && (setting.enum || setting.unit) ? text : Number(text)]];
}));

/* A dry run says what another engine or commit quorum would survive. */
const rulesPreview = (settings, log) => ({
	previews(values) {
		const {engine = 'raft', commit_quorum = 0} = {...log, ...changed(settings, values, log)};

		return engine !== (log?.engine ?? 'raft') || commit_quorum !== (log?.commit_quorum ?? 0);
	},
	preview: ({rules}) => rules && h('p', {}, `With ${engineOf(rules)}, ${survival(rules)}.`),
});

const NAME = '[A-Za-z0-9._][A-Za-z0-9._\\-]{0,248}';

function makeForm(settings) {
	const number = (title, name, max, hint) => field(title, name, {type: 'number', min: 1, max, placeholder: 'default'}, hint);

	return {
		title: 'Create a log',
		...rulesPreview(settings),
		fields: () => [
			field('Name', 'log', {required: true, pattern: NAME, maxlength: 249, spellcheck: 'false',
					      'data-expects': 'only letters, digits, dots, dashes and underscores, and no dash at the start'},
			      'letters, digits, dots, dashes, underscores'),
			h('details', {'data-key': 'more'}, h('summary', {}, 'Partitions, retention and other settings'), h('div', {class: 'fields'},
			  number('Partitions', 'partitions', 1024, 'each has an order of its own'),
			  number('Replicas', 'replicas', 7, 'by default 3, or all nodes if there are fewer'),
			  settings.map(setting => settingField(setting)))),
		],
		request: values => new RegExp(`^${NAME}$`).test(values.log?.[0]) ? {
			method: 'POST', path: '/v1/logs',
			body: {log: values.log[0], partitions: Number(values.partitions[0]) || undefined,
			       replicas: Number(values.replicas[0]) || undefined, ...changed(settings, values)},
		} : null,
		verb: () => 'Create the log',
		done: ({log}, isAwaited) => isAwaited && go({log}),
		obstacle: log => log.partitions.find(partition => partition.obstacle)?.obstacle,
	};
}

function alterForm(log, settings) {
	return {
		title: `Settings of ${log.log}`,
		log: log.log,
		...rulesPreview(settings, log),
		fields: () => [settings.map(setting => settingField(setting, log)),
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
		done({warning}, isAwaited) {
			if (isAwaited)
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
	'make-log': () => tell(settingsOf('NewLog').then(settings => open(makeForm(settings)))),
	'alter-log': ({log}, view) => tell(settingsOf('Retention').then(settings =>
		open(alterForm(view.logs.find(one => one.log === log), settings)))),
	'delete-log': ({log}) => open(deleteForm(log)),
	'delete-only': ({log}) => open(deleteForm(log)),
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
