/*
 * Who looks at the page and what they may see: the way in, and their name. The page asks beforehand
 * what it may do, and so leaves no refusals in the audit log.
 */
import {get, Problem} from './api.js';
import {byId, fill, h} from './dom.js';
import {readAddress, route} from './route.js';
import {arrive, isLoggedIn, logIn, logOut} from './session.js';
import {either, list, sentence} from './units.js';

const EVERY_MS = 5000;

let login = null;   // of /v1/login
let who = null;     // of /v1/whoami
let failure = null; // why a login did not come about, or has ended
let asked_at = -Infinity;

const RESOURCES = ['nodes', 'services', 'audit', 'identity'];
/* A view needs one of its rights. The views that are not named need `nodes`. */
const NEEDS = {log: ['logs'], group: ['logs'], services: ['services'], access: ['identity', 'audit']};

/** What may be asked for. With `logs`, the daemon still decides for each log. */
export const may = {nodes: true, logs: true, services: false, audit: false, identity: false};

const needs = () => NEEDS[route.view] ?? ['nodes'];
export const maySeeView = () => needs().some(right => may[right]);

const mayRead = async resource => (await get(`/v1/can-i?verb=read&resource=${resource}`)).allowed;

function buttons(primary) {
	return login.providers.map((provider, at) => h('button', {
		type: 'button', class: primary && at === 0 && 'primary', 'data-provider': provider.name,
	}, !provider.built_in ? `Log in with ${provider.name}` : login.providers.length > 1 ? 'Log in with a password' : 'Log in'));
}

function person() {
	if (!who)
		return login && !login.secured && buttons(false);
	return [h('span', {}, h('strong', {}, who.subject), ' ', h('span', {class: 'quiet'}, list(who.roles) || 'no role')),
		h('button', {type: 'button', 'data-log-out': true}, 'Log out')];
}

function door() {
	if (maySeeView() || !login)
		return null;
	if (who) {
		return [h('h1', {}, 'You may not see this view'),
			h('p', {}, `No role of ${who.subject} allows reading ${either(needs())}. `,
			  h('b', {}, 'Ask an administrator for one that does, such as operator.'))];
	}
	if (!login.secured) {
		return [h('h1', {}, 'This cluster is not secured'),
			h('p', {}, 'Users, roles and the audit log appear here after a login. To require one, run ', h('code', {}, 'quorate auth enable'), '.')];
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

		part.hidden = !views.split(' ').includes(route.view) || !(right ? may[right] : maySeeView());
	}
	byId('views').hidden = !may.logs;
	byId('metrics').hidden = login?.secured === true; // a link carries no token
}

async function ask() {
	login = await get('/v1/login');
	may.logs = isLoggedIn() || !login.secured;
	if (isLoggedIn())
		[who, may.nodes, may.services, may.audit, may.identity] = await Promise.all([get('/v1/whoami'), ...RESOURCES.map(mayRead)]);
	else
		may.nodes = may.services = !login.secured;
}

/** Bring it up to date, if it is some seconds old or `now`. Of a daemon that does not answer the page tells. */
export async function review(now) {
	if (!now && performance.now() - asked_at < EVERY_MS)
		return;
	asked_at = performance.now();
	try {
		await ask();
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
		return;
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

		if (provider)
			logIn(provider.built_in ? {...provider, client_id: 'quorate-page'} : provider, needsIss(provider)).catch(fail);
		else if ('logOut' in target.dataset)
			logOut();
	});
	await arrive().catch(error => (failure = error.message));
	readAddress(); // a login returns to the view from which it began
	await review(true);
}
