/*
 * Who looks at the page and what they may see: the way in, and their name. The page asks beforehand
 * what it may do, and so leaves no refusals in the audit log.
 */
import {get, logPath, Problem} from './api.js';
import {byId, fill, h} from './dom.js';
import {link, readAddress, route} from './route.js';
import {arrive, isLoggedIn, logIn, logOut} from './session.js';
import {either, list, sentence} from './units.js';

const EVERY_MS = 5000;

let login = null;   // of /v1/login
let who = null;     // of /v1/whoami
let failure = null; // why a login did not come about, or has ended
let missing = null; // {route, status}: the daemon's 403 or 404 for the log of that visit
let asked = {at: -Infinity};
const withheld = new CSSStyleSheet();

const RESOURCES = ['nodes', 'services', 'audit', 'identity'];
/* A view needs one of its rights. The views that are not named need `nodes`. */
const NEEDS = {logs: ['logs'], log: ['logs'], group: ['logs'], services: ['services'], access: ['identity', 'audit', 'nodes']};

/** What may be asked for. With `logs`, the daemon still decides for each log. `lag` is of the open log. */
export const may = {nodes: true, logs: true, lag: true, services: false, audit: false, identity: false};

const needs = view => NEEDS[view] ?? ['nodes'];
const maySee = view => needs(view).some(right => may[right]);
const isMissing = () => missing?.route === route;
export const maySeeView = () => maySee(route.view) && !isMissing();

/* Whether each button (data-do) may be offered, by the rules of the routes that it calls. */
function offers(can, {log, group}) {
	const any = async (...answers) => (await Promise.all(answers)).includes(true);
	const [ofNodes, ofLog] = [can('admin', {resource: 'nodes'}), log && can('admin', {log})];

	return {
		'drain': ofNodes, 'resume': ofNodes, 'balance': ofNodes, 'alter-log': ofLog,
		'delete-only': log && ofLog.then(alters => !alters && can('delete', {log})), // others find it among the settings
		'members': any(ofNodes, ofLog), 'cancel': any(ofNodes, ofLog),
		'make-log': any(can('admin', {resource: 'logs'}), can('create', {resource: 'logs'})),
		'reset-group': log && group && can('read', {log}).then(reads => reads && can('consume', {consumer_group: group})),
	};
}

async function refusedActions(can, visit) {
	return (await Promise.all(Object.entries(offers(can, visit)).map(async ([action, answer]) => await answer ? [] : action))).flat();
}

/* One style rule hides these buttons, whichever module draws them. */
function withhold(actions) {
	withheld.replaceSync(actions.map(action => `[data-do="${action}"] { display: none }`).join('\n'));
}

/* Ask what the user may do in the open view. */
async function askRights() {
	const visit = route;
	const can = async (verb, object) => (await get(`/v1/can-i?${new URLSearchParams({verb, ...object})}`)).allowed;
	const [caller, reads, refused, ...allowed] = await Promise.all([
		get('/v1/whoami'), visit.log && can('read', {log: visit.log}), refusedActions(can, visit),
		...RESOURCES.map(resource => can('read', {resource}))]);

	who = caller;
	RESOURCES.forEach((resource, at) => (may[resource] = allowed[at]));
	if (visit === route) {
		may.lag = may.nodes || reads;
		withhold(refused);
	}
}

/**
 * Ask for the open log, and return it; null after a failure. If it does not exist or is not the user's
 * to see, one message replaces the view. A refused request is not repeated during a visit.
 */
export async function findLog() {
	const visit = route;
	const before = isMissing() ? missing.status : null;

	if (before === 403)
		return null;
	const [found, status] = await get(logPath(visit.log)).then(log => [log, null], error => [null, error.status]);

	if (visit === route && status !== before && (found || status === 403 || status === 404)) {
		missing = found ? null : {route, status};
		show();
	}
	return found;
}

function buttons(primary) {
	return login.providers.map((provider, at) => h('button', {
		type: 'button', class: primary && at === 0 && 'primary', 'data-provider': provider.name,
	}, !provider.built_in ? `Log in with ${provider.name}` : login.providers.length > 1 ? 'Log in with a password' : 'Log in'));
}

/* Without the control log's quorum, the daemon does not say who is logged in. */
function person() {
	if (!isLoggedIn())
		return login && !login.secured && buttons(false);
	return [who && h('span', {}, h('strong', {}, who.subject), ' ', h('span', {class: 'quiet'}, list(who.roles) || 'no role')),
		h('button', {type: 'button', 'data-log-out': true}, 'Log out')];
}

function door() {
	if (route.view === 'access' && login && !login.secured && !who) {
		return [h('h1', {}, 'This cluster is not secured'),
			h('p', {}, 'Users, roles and the audit log appear here after a login. To require one, run ', h('code', {}, 'quorate auth enable'), '.')];
	}
	if (maySeeView() || !login)
		return null;
	const onward = h('p', {}, link({view: 'logs'}, 'See the logs.'));

	if (isMissing() && missing.status === 404)
		return [h('h1', {}, `There is no log ‘${route.log}’`), h('p', {}, 'It was deleted, or its name is misspelled.'), onward];
	if (who) {
		const right = isMissing() ? `the log ‘${route.log}’` : either(needs(route.view));

		return [h('h1', {}, `You may not see this ${isMissing() ? 'log' : 'view'}`),
			h('p', {}, `No role of ${who.subject} allows reading ${right}. `, h('b', {}, 'Ask an administrator for that right.')), onward];
	}
	return [h('h1', {}, `Log in to see ${login.cluster}`),
		h('p', {class: 'ways'}, buttons(true)),
		(login.unreachable.length > 0 || !login.providers.length) &&
			h('p', {}, login.unreachable.length ? `This daemon cannot reach ${list(login.unreachable)} now. `
							    : 'This daemon lacks the cluster\'s key. ',
			  h('b', {}, 'See what quorate-controld printed.'))];
}

/** Show the parts that belong to the view (data-views), if the rights allow them (data-needs). */
export function show() {
	fill(byId('cluster'), login?.cluster);
	fill(byId('who'), person());
	fill(byId('failure'), failure && h('div', {class: 'problem', role: 'alert'},
					   h('strong', {}, 'You are not logged in'), h('p', {}, sentence(failure))));
	fill(byId('door'), door());
	for (const part of document.querySelectorAll('[data-views]')) {
		const {views, needs: right} = part.dataset;

		part.hidden = !views.split(' ').includes(route.view) || !maySeeView() || may[right] === false;
	}
	for (const tab of byId('views').children)
		tab.hidden = !maySee(tab.hash.replace('#view=', ''));
	byId('views').hidden = !may.logs;
	byId('metrics').hidden = login?.secured === true; // a link carries no token
}

async function ask() {
	login = await get('/v1/login');
	may.logs = isLoggedIn() || !login.secured;
	if (isLoggedIn()) {
		await askRights();
	} else {
		may.nodes = may.services = !login.secured;
		withhold(await refusedActions(async () => !login.read_only, {log: '*', group: '*'})); // the same in every view
	}
}

/** Whether the rights are those of another log or group than the open one. */
export const isOutdated = () => isLoggedIn() && (asked.log !== route.log || asked.group !== route.group);

/** Bring it up to date, if it is some seconds old or `now`. Of a daemon that does not answer the page tells. */
export async function review(now) {
	if (!now && performance.now() - asked.at < EVERY_MS)
		return;
	asked = {at: performance.now(), log: route.log, group: route.group};
	try {
		await ask();
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
	}
	show();
}

/*
 * All providers send the browser back to one address, so one could pass off the code of another that does not name
 * itself (RFC 9700 4.4). A nameless answer is safe only from a sole external provider that does not announce `iss` (RFC 9207 2.4).
 */
const needsIss = provider => provider.sends_iss ||
			     login.providers.filter(one => !one.built_in).length + login.unreachable.length > 1;

function fail(error) {
	failure = error.message;
	show();
}

export async function begin() {
	document.addEventListener('click', ({target}) => {
		const provider = login?.providers.find(one => one.name === target.dataset.provider);

		if (provider) {
			logIn(provider.built_in ? {...provider, client_id: 'quorate-page'} : provider, needsIss(provider)).catch(fail);
		} else if ('logOut' in target.dataset && isLoggedIn()) {
			document.body.classList.add('leaving');
			logOut();
		}
	});
	await arrive().catch(error => (failure = error.message));
	readAddress(); // a login returns to the view from which it began
	document.adoptedStyleSheets = [withheld];
	await review(true);
	if (who && !may.nodes && route.view === 'overview') // the overview is not for this user
		history.replaceState(null, '', '#view=logs');
}
