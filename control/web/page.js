/*
 * The page at / of a control daemon: asks once a second, shows what came, and says so when nothing
 * did. What the operator does begins in dialogs.js.
 */
import * as access from './access.js';
import {failedChecks, follow, get, Problem} from './api.js';
import * as audit from './audit.js';
import * as charts from './charts.js';
import {act} from './dialogs.js';
import {byId, fill, h} from './dom.js';
import {isWorthSearching, toggle} from './folds.js';
import {event, operations as operationList, withEvent} from './history.js';
import {logHead, logRows} from './logs.js';
import {balance, nodes as nodeTable} from './nodes.js';
import {isOwn, Pace, partitionsOf} from './quorum.js';
import * as records from './records.js';
import * as services from './services.js';
import {cores, picker, time} from './time.js';
import * as transactions from './transactions.js';
import {clock} from './units.js';
import {discs, exposure, findings, isOld, pauseMs, verdict} from './verdict.js';

const EVERY_MS = 1000;
const HIDDEN_MS = 5000; // between looks when nobody sees them
const EVENTS = 100; // shown
const BACK = 500;   // of them most may be steps of an operation, of which one is shown

const view = {status: null, partitions: [], logs: [], nodes: [], operations: [], checks: [], pace: new Pace(),
	      problem: null, age_s: 0};
let fresh_at = performance.now(); // when a newer picture came
let chosen_core = '';
let events = [];
let wake = () => {}; // ends the wait for the next look

/* What may fail alone: the page shows the rest. */
async function orElse(promise, otherwise) {
	try {
		return await promise;
	} catch (error) {
		if (!(error instanceof Problem))
			console.error(error);
		return otherwise;
	}
}

/* The control log as one of the logs. */
function ownLog({log, partitions}) {
	return {log, partitions: partitions.map(partition => ({...partition, members: partition}))};
}

/* Why the control log does not come, unless the nodes' findings say it. */
async function controlChecks({control, problems}) {
	if (!control.exists || control.following || problems.some(text => text.startsWith('_control')))
		return [];
	return (await orElse(failedChecks(), [])).filter(text => text.startsWith('control log'));
}

async function ask() {
	const [status, {logs}, {nodes}, {operations}, own] = await Promise.all([
		get('/v1/status?brief=1'), orElse(get('/v1/logs'), view), orElse(get('/v1/nodes'), view),
		orElse(get('/v1/operations'), view),
		view.status?.control.exists && orElse(get('/v1/logs/_control/members').then(ownLog),
						      view.logs.find(log => isOwn(log.log)))]);

	Object.assign(view, {nodes, operations, logs: [...logs.filter(log => !isOwn(log.log)), own].filter(Boolean)});
	view.checks = await controlChecks(status);
	return status;
}

async function look() {
	try {
		const status = await ask();

		if (status.taken_ms !== view.status?.taken_ms)
			fresh_at = performance.now();
		view.status = status;
		view.problem = null;
		view.partitions = partitionsOf(status, view.logs);
		view.pace.note(status.taken_ms, view.partitions, status);
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
		view.problem = error;
		if (error.status === 401 || error.status === 403)
			await access.review(true);
	}
}

function showTop(status) {
	const here = status.control.node;

	fill(byId('cluster'), h('strong', {}, status.cluster));
	fill(byId('source'), `seen from node ${here} at `, h('time', {}, clock(status.taken_ms)));
	document.title = `${view.problem ? '?' : status.healthy ? '' : '! '}${status.cluster} – Quorate`;
}

/* Whether it is well, and whether that is news: also while an answer is awaited. */
function showState() {
	view.age_s = (performance.now() - fresh_at) / 1000;
	document.body.classList.toggle('old', view.problem !== null || isOld(view));
	if (view.status || view.problem)
		fill(byId('verdict'), verdict(view));
	if (view.status) {
		showTop(view.status);
		fill(byId('open'), exposure(view.status));
		fill(byId('findings'), findings(view));
	}
}

function showLogs() {
	const search = byId('find');

	search.hidden = !search.value && !isWorthSearching(view.partitions);
	fill(byId('logs-rows'), logRows(view, search.value));
}

function show() {
	const {status} = view;

	showState();
	if (!status)
		return;
	charts.note(view.problem || isOld(view) ? null : view.pace.total(view.partitions));
	if (document.hidden)
		return; // the title in its tab says whether to look
	const core = cores(status, view.pace, chosen_core);

	fill(byId('discs'), discs(status));
	fill(byId('time-core'), picker(core, chosen_core));
	fill(byId('time'), time(core));
	fill(byId('logs-head'), logHead(status));
	showLogs();
	fill(byId('nodes'), nodeTable(view));
	fill(byId('balance'), balance(status));
	fill(byId('operations'), operationList(view.operations));
}

/* Once it is known where the control log ends: the newest events, and then those that come. */
function followEvents(control) {
	const from = Math.max(0, control.applied - BACK);

	follow({path: '/v1/events', from, isWanted: () => access.may.nodes}, noteEvent, connected => {
		byId('events-state').textContent = connected ? 'live' : 'not connected';
	});
}

async function watch() {
	let following = false;

	for (;;) {
		const begun = performance.now();

		access.review();
		audit.watch(() => access.may.audit);
		if (access.may.nodes)
			transactions.look(); // not awaited: a node that is down delays the answer
		await Promise.all([access.may.nodes && look().then(show), services.look(access.may.services), records.look()]);
		if (!following && view.status?.control.exists) {
			following = true;
			followEvents(view.status.control);
		}
		const every_ms = Math.max(document.hidden ? HIDDEN_MS : EVERY_MS, pauseMs(view));

		await new Promise(done => {
			wake = done;
			setTimeout(done, Math.max(100, every_ms - (performance.now() - begun)));
		});
	}
}

function noteEvent(record) {
	events = withEvent(events, record, EVENTS);
	if (events.length)
		fill(byId('events'), events.map(event));
}

function listen() {
	document.addEventListener('click', click => {
		const button = click.target.closest('[data-do]');
		const service = click.target.closest('[data-service]')?.dataset.service;

		if (service) {
			services.toggle(service);
			wake();
		} else if (button?.dataset.do === 'fold') {
			toggle(button.dataset.log);
			showLogs();
		} else if (button) {
			act(button.dataset.do, button, view);
		}
	});
	byId('find').addEventListener('input', () => view.status && showLogs());
	document.addEventListener('visibilitychange', () => wake());
	document.addEventListener('change', change => {
		if (change.target.dataset.pick === 'core') {
			chosen_core = change.target.value;
			show();
		}
	});
}

listen();
charts.begin();
setInterval(() => document.hidden || showState(), EVERY_MS);
access.begin().then(records.begin).then(watch);
