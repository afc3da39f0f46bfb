/*
 * The page at / of a control daemon: asks once a second for what the open view shows, draws it, and
 * says so when nothing came. What the operator does begins in dialogs.js.
 */
import * as access from './access.js';
import {failedChecks, follow, get, Problem, withFullNames} from './api.js';
import * as audit from './audit.js';
import * as charts from './charts.js';
import * as coordination from './coordination.js';
import {close} from './dialog.js';
import {act} from './dialogs.js';
import {byId, fill, h} from './dom.js';
import {election} from './election.js';
import * as groups from './groups.js';
import {event, operations as operationList, withEvent} from './history.js';
import * as identity from './identity.js';
import {logTable, plainLogTable, showLog, titleOf} from './logs.js';
import {balance, nodes as nodeTable} from './nodes.js';
import {panel} from './panel.js';
import {isOwn, Pace, partitionsOf} from './quorum.js';
import * as records from './records.js';
import {amend, readAddress, route} from './route.js';
import * as services from './services.js';
import {cores, picker, time} from './time.js';
import * as transactions from './transactions.js';
import {clock} from './units.js';
import {banner, discs, exposure, findings, isOld, pauseMs, restorable, verdict} from './verdict.js';

const EVERY_MS = 1000;
const HIDDEN_MS = 5000; // between looks when nobody sees them
const EVENTS = 100; // shown
const BACK = 500;   // of them most may be steps of an operation, of which one is shown

const view = {status: null, partitions: [], logs: [], nodes: [], operations: [], checks: [], pace: new Pace(),
	      problem: null, age_s: 0, route: null}; // `route`: the visit for which the rest was fetched
const scrolled = new Map(); // by address
let fresh_at = performance.now(); // when a newer picture came
let chosen_core = '';
let events = [];
let is_following = false;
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
	if (!control.exists || control.following || (control.controller === null && problems.length > 0))
		return [];
	return orElse(failedChecks('control log'), []);
}

/* ---- what each view asks for, besides the status ---- */

const askOperations = () => orElse(get('/v1/operations'), {});
const askControlLog = ({control}) => control.exists &&
	orElse(get('/v1/logs/_control/members').then(ownLog), view.logs.find(log => isOwn(log.log)));

async function askLogs(status) {
	const [{logs}, own] = await Promise.all([orElse(get('/v1/logs'), view), askControlLog(status)]);

	return {logs: [...logs.filter(log => !isOwn(log.log)), own].filter(Boolean)};
}

async function askLog(status) {
	const found = await (isOwn(route.log) ? askControlLog(status) : await records.look() ?? access.findLog());

	return found && {logs: [...view.logs.filter(log => log.log !== found.log), found]};
}

/* Only the logs' members say whether a node is drained. */
async function askNodes(status) {
	const {nodes} = await orElse(get('/v1/nodes'), view);

	return {nodes, ...nodes.some(node => node.draining) && await askLogs(status)};
}

const askChecks = async status => ({checks: await controlChecks(status)});

/* ---- without the right to read the status ---- */

const plainLogs = panel('logs', () => '/v1/logs', ({logs}) => plainLogTable(logs));

async function lookAtLog(visit) {
	const found = await records.look() ?? await access.findLog();

	if (found && visit === route) {
		Object.assign(view, {status: null, partitions: [], logs: [found]});
		showLog(view, found.log);
	}
}

/* ---- what each view draws ---- */

function drawOverview() {
	const core = cores(view.status, view.pace, chosen_core);

	fill(byId('discs'), discs(view.status));
	fill(byId('archive'), restorable(view.status));
	byId('archive').hidden = !view.status.archive?.enabled;
	fill(byId('time-core'), picker(core, chosen_core));
	fill(byId('time'), time(core));
	fill(byId('operations'), operationList(view.operations));
}

function drawLog() {
	const operations = view.operations.filter(one => one.log === route.log);

	showLog(view, route.log);
	fill(byId('log-operations'), operations.length > 0 && operationList(operations));
}

function drawNodes() {
	fill(byId('nodes'), nodeTable(view));
	fill(byId('balance'), balance(view.status));
	fill(byId('operations'), operationList(view.operations));
}

/* A view with `asks` needs the cluster's status. `panels` ask and draw by themselves, and so does `look`. */
const VIEWS = {
	overview: {title: () => '', asks: [askLogs, askOperations, askChecks], draw: drawOverview, look() {
		transactions.look(); // not awaited: a node that is down delays the answer
		return access.may.services && services.alarm();
	}},
	logs: {title: () => 'Logs', asks: [askLogs], draw: () => fill(byId('logs'), logTable(view)), panels: () => access.may.nodes ? [] : [plainLogs]},
	log: {title: () => titleOf(route.log), tab: 'logs', asks: [askLog, askOperations], draw: drawLog,
	      panels: () => isOwn(route.log) ? [] : [election, ...access.may.lag ? [groups.ofLog] : []], look: () => !access.may.nodes && lookAtLog(route)},
	groups: {title: () => 'Consumer groups', panels: () => [groups.ofCluster]},
	group: {title: () => route.group, tab: 'groups', panels: () => [groups.one], look: access.findLog},
	coordination: {title: () => 'Elections and state machines', panels: () => [coordination.all]},
	nodes: {title: () => 'Nodes', asks: [askNodes, askOperations], draw: drawNodes},
	services: {title: () => 'Services', look: services.look},
	access: {title: () => 'Access', panels: () => [...access.may.identity ? identity.panels : [], ...access.may.nodes ? [identity.quotas] : [], audit]},
};

/* ---- polling ---- */

async function look(visit) {
	try {
		const status = await get('/v1/status?brief=1');
		const parts = visit === route && await Promise.all(VIEWS[visit.view].asks.map(ask => ask(status)));

		if (visit !== route)
			return;
		if (route.log && withFullNames(route.log) !== route.log) // a bookmark with an alias
			location.replace(withFullNames(location.hash));
		Object.assign(view, ...parts, {route});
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

function showTitle() {
	const mark = !VIEWS[route.view].asks ? '' : view.problem ? '? ' : view.status?.healthy === false ? '! ' : '';

	document.title = mark + [VIEWS[route.view].title(), byId('cluster').textContent, 'Quorate'].filter(Boolean).join(' – ');
}

/* Whether it is well, and whether that is news: also while an answer is awaited. */
function showState() {
	const {status} = view;

	view.age_s = (performance.now() - fresh_at) / 1000;
	document.body.classList.toggle('old', view.problem !== null || isOld(view));
	showTitle();
	if (view.route !== route && !view.problem)
		return;
	fill(byId('source'), status && [`seen from node ${status.control.node} at `, h('time', {}, clock(status.taken_ms))]);
	fill(byId('banner'), banner(view));
	if (route.view === 'overview') {
		fill(byId('verdict'), verdict(view));
		fill(byId('open'), status && exposure(status));
		fill(byId('findings'), findings(view));
	}
}

/* While the daemon is silent, a view shows the last picture, which another view may have fetched. */
function draw() {
	if (view.status && access.may.nodes && (view.route === route || view.problem) && !document.hidden)
		VIEWS[route.view].draw?.();
}

function show() {
	showState();
	charts.note(view.problem || isOld(view) ? null : view.pace.total(view.partitions));
	draw();
}

/* Once it is known where the control log ends: the newest events, and then those that come. */
function followEvents(control) {
	const from = Math.max(0, control.applied - BACK);

	follow({path: '/v1/events', from, isWanted: () => !byId('history').hidden}, noteEvent, connected => {
		byId('events-state').textContent = connected ? 'live' : 'not connected';
	});
}

/* Poll until the next navigation, which starts another loop without waiting for this one's answers. */
async function watch(visit) {
	const {asks, panels, look: lookAlone} = VIEWS[visit.view];

	while (visit === route) {
		const begun = performance.now();

		if (access.isOutdated())
			await access.review(true);
		if (visit !== route)
			return;
		access.review();
		if (access.maySeeView()) {
			panels?.().forEach(one => one.look()); // not awaited: a log without a quorum answers late
			await Promise.all([asks && access.may.nodes && look(visit).then(show), lookAlone?.()]);
		} else if (visit.log && access.may.logs) {
			await access.findLog(); // it may be created again
		}
		if (visit !== route)
			return;
		if (!is_following && view.status?.control.exists) {
			is_following = true;
			followEvents(view.status.control);
		}
		const every_ms = Math.max(document.hidden ? HIDDEN_MS : EVERY_MS, asks ? pauseMs(view) : 0);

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

/* ---- navigation ---- */

function enter() {
	const {title, asks, tab = route.view} = VIEWS[route.view];

	close();
	access.show();
	for (const anchor of byId('views').children)
		anchor.ariaCurrent = anchor.hash === `#view=${tab}` ? 'page' : null;
	for (const id of ['log-buttons', 'log-notes', 'log-operations', 'partitions'])
		fill(byId(id));
	fill(byId('title'), title());
	byId('find').value = route.find ?? '';
	if (!asks)
		charts.note(null);
	records.open(route.view === 'log' && access.may.logs && !isOwn(route.log) ? route.log : '');
	showState();
	watch(route);
}

/* Another search or order starts at the first page. */
function rearrange(parameters) {
	amend({...Object.fromEntries(Object.keys(route).filter(name => name.endsWith('page')).map(name => [name, ''])), ...parameters});
	draw();
	VIEWS[route.view].panels?.().forEach(one => one.show());
}

function listen() {
	history.scrollRestoration = 'manual'; // the browser would scroll before the view is back
	addEventListener('hashchange', ({oldURL, newURL}) => {
		scrolled.set(oldURL, scrollY);
		readAddress();
		enter();
		byId('main').focus({preventScroll: true});
		scrollTo(0, scrolled.get(newURL) ?? 0);
	});
	document.addEventListener('click', click => {
		const button = click.target.closest('[data-do]');
		const service = click.target.closest('[data-service]')?.dataset.service;

		if (service) {
			services.toggle(service);
			wake();
		} else if (click.target.dataset.set) {
			click.target.closest('.pager')?.parentElement.scrollIntoView();
			rearrange({[click.target.dataset.set]: click.target.value});
		} else if (button) {
			act(button.dataset.do, button, view);
		}
	});
	byId('find').addEventListener('input', ({target}) => rearrange({find: target.value}));
	document.addEventListener('visibilitychange', () => wake());
	document.addEventListener('change', change => {
		if (change.target.dataset.pick === 'core') {
			chosen_core = change.target.value;
			draw();
		}
	});
}

charts.begin();
records.begin();
access.begin().then(() => {
	listen();
	readAddress();
	enter();
	setInterval(() => document.hidden || showState(), EVERY_MS);
});
