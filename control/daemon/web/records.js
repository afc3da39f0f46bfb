/*
 * One log, opened by the address #log=NAME: its counts, its offsets, and its records, oldest first.
 * A record's bytes only ever become text nodes.
 */
import {get, logPath, Problem} from './api.js';
import {byId, fill, h, kept} from './dom.js';
import {amend, route} from './route.js';
import {isLoggedIn} from './session.js';
import {bytes, many, sentence, whole} from './units.js';

const PAGE = 100;
const SHOWN = 500;
const LETTERS = 2000; // of one value
const WAIT_S = 5;
const BREATH_MS = 250; // between two requests of a live tail
const RETRY_MS = 2000;

let log = '';
let refused = ''; // the log whose counts the daemon has refused
let list = null; // of the current search: {query, records, next, more, problem, isBusy, hasSkipped}

const pause = ms => new Promise(done => setTimeout(done, ms));
const path = () => logPath(log);
const isLive = () => byId('records-live').checked;
const isSearch = ({query}) => Object.keys(query).length > 0;

/* ---- records ---- */

/* Bytes that came as text, or else in base64. */
function content(text, coded) {
	const all = text ?? coded;

	return all !== undefined && [text === undefined && h('span', {class: 'quiet'}, 'base64 '),
				     h('bdi', {}, all.slice(0, LETTERS)),
				     all.length > LETTERS && h('span', {class: 'quiet'}, ` … and ${whole(all.length - LETTERS)} more characters`)];
}

function timeOf(text) {
	const when = new Date(text);

	return h('time', {datetime: text, title: text},
		 `${when.toLocaleString('sv')}.${String(when.getMilliseconds()).padStart(3, '0')}`);
}

function row(record) {
	return h('tr', {},
		 h('td', {class: 'quiet'}, record.append_time && timeOf(record.append_time)),
		 h('td', {class: 'figure'}, String(record.partition)),
		 h('td', {class: 'figure'}, String(record.offset)),
		 h('td', {class: 'key'}, content(record.key, record.key_base64)),
		 h('td', {class: 'value'}, content(record.data, record.base64),
		   record.timestamp && h('small', {}, 'timestamp ', timeOf(record.timestamp)),
		   record.headers?.map(one => h('small', {}, content(one.name, one.name_base64), ': ', content(one.value, one.value_base64)))));
}

function state() {
	if (list.problem)
		return h('p', {class: 'problem'}, sentence(list.problem.message), ' ', list.problem.next && h('b', {}, sentence(list.problem.next)));
	if (list.next === null)
		return h('p', {class: 'quiet'}, 'Reading…');
	const words = [`${many(list.records.length, 'record')} shown.`,
		       list.hasSkipped && 'Records come faster than the page reads them, so it skips to the newest.',
		       isLive() ? 'Waiting for new ones.' : list.more && 'The log continues.'];

	return [h('p', {class: 'quiet'}, words.filter(Boolean).join(' ')),
		list.more && !isLive() && h('button', {type: 'button', id: 'records-more'}, 'Read on')];
}

/* The box follows new records only while it is scrolled to its end. */
function show() {
	const box = byId('records-box');
	const follows = (isLive() || !isSearch(list)) && box.scrollHeight - box.scrollTop - box.clientHeight < 8;

	fill(byId('records'), list.records.map(record => kept(`r${record.partition}-${record.offset}`, record.append_time ?? '', () => row(record))));
	fill(byId('records-state'), state());
	if (follows)
		box.scrollTop = box.scrollHeight;
}

async function readPage(mine) {
	const skips = mine.more && !isSearch(mine) && isLive();
	const {since, ...filter} = mine.query;
	const first = since ? {since} : !isSearch(mine) && {last: PAGE};
	const start = mine.next === null || skips ? first : {from: mine.next, deleted: 'skip', wait: isLive() ? WAIT_S : 0};
	const page = await get(`${path()}/records?${new URLSearchParams({...filter, ...start, limit: isLive() ? SHOWN : PAGE})}`);

	Object.assign(mine, {records: [...skips ? [] : mine.records, ...page.records].slice(-SHOWN), next: page.next,
			     more: page.more, hasSkipped: mine.hasSkipped || skips, problem: null});
}

/* The next page, and further ones for as long as the tail is live and the search is the current one. */
async function readOn(mine) {
	if (mine.isBusy || mine.isDenied)
		return;
	mine.isBusy = true;
	do {
		try {
			if (!document.hidden || mine.next === null)
				await readPage(mine);
		} catch (error) {
			if (!(error instanceof Problem))
				throw error;
			mine.problem = error;
		}
		if (mine === list)
			show();
		if (isLive())
			await pause(mine.problem ? RETRY_MS : BREATH_MS);
	} while (mine === list && isLive() && !(mine.problem?.status >= 400 && mine.problem.status < 429));
	mine.isBusy = false;
}

/* The page asks beforehand, and so leaves no refusal in the audit log. A failure shows at the next request. */
async function mayRead() {
	return !isLoggedIn() || (await get(`/v1/can-i?verb=read&log=${encodeURIComponent(log)}`).catch(() => null))?.allowed !== false;
}

async function search() {
	const fields = byId('records-search').elements;
	const query = {key: fields.key.value, contains: fields.contains.value, since: new Date(fields.since.value).toJSON()};
	const mine = list = {
		query: Object.fromEntries(Object.entries(query).filter(([, value]) => value)),
		records: [], next: null, more: false, problem: null,
	};

	amend(query);
	show();
	mine.isDenied = !await mayRead();
	if (mine !== list)
		return;
	if (mine.isDenied) {
		mine.problem = new Problem({detail: 'your roles do not allow reading the records of this log', next: 'ask an administrator for one that does'});
		show();
	}
	await readOn(mine);
}

/* ---- counts and offsets ---- */

function offsets({partitions}) {
	const known = partitions.filter(one => one.end !== null);
	const count = known.reduce((sum, one) => sum + one.end - one.start, 0);
	const figures = one => one.end === null ? ['–', '–', '–', '–'] : [one.start, one.end, one.end - one.start].map(whole).concat(bytes(one.log_bytes));

	return [h('summary', {}, known.length < partitions.length && 'At least ', h('strong', {}, many(count, 'record')),
		  ` in ${many(partitions.length, 'partition')}, ${bytes(known.reduce((sum, one) => sum + one.log_bytes, 0))} on disk`),
		h('div', {class: 'scroll', tabindex: 0, role: 'region', 'aria-label': 'Offsets'}, h('table', {},
		  h('thead', {}, h('tr', {}, h('th', {scope: 'col'}, 'Partition'),
				   ['First offset', 'Next offset', 'Records', 'On disk'].map(title => h('th', {scope: 'col', class: 'figure'}, title)))),
		  h('tbody', {}, partitions.map(one => h('tr', {}, h('th', {scope: 'row'}, String(one.partition)),
						       figures(one).map(text => h('td', {class: 'figure'}, text)))))))];
}

/** Bring the counts up to date, and return the log. After a failure the counts stay, and the result is null. */
export async function look() {
	const name = log;

	if (!name || name === refused)
		return null;
	try {
		const found = await get(path());

		if (name === log)
			fill(byId('log-offsets'), offsets(found));
		return found;
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
		if (error.status === 403)
			refused = name;
		return null;
	}
}

/* ---- opening ---- */

/** Show a log's records, with the search that the address names. An empty name stops all reading. */
export function open(name) {
	const {key, contains, since} = byId('records-search').elements;

	[log, list, refused] = [name, null, ''];
	byId('log-contents').hidden = !log;
	fill(byId('log-offsets'));
	if (!log)
		return;
	key.value = route.key ?? '';
	contains.value = route.contains ?? '';
	since.value = Date.parse(route.since) ? new Date(route.since).toLocaleString('sv') : '';
	byId('records-live').checked = false;
	search();
}

function frame() {
	const field = (title, attributes) => h('label', {class: 'field'}, h('span', {}, title), h('input', attributes));
	const text = name => ({type: 'search', name, spellcheck: 'false', autocomplete: 'off'});
	const column = title => h('th', {scope: 'col', class: ['Partition', 'Offset'].includes(title) && 'figure'}, title);

	return [h('h2', {}, 'Records'),
		h('form', {id: 'records-search', role: 'search', 'aria-label': 'Records'},
		  field('Key', text('key')), field('Value contains', text('contains')),
		  field('Appended since', {type: 'datetime-local', name: 'since', step: 1}),
		  h('div', {class: 'buttons'}, h('button', {class: 'primary'}, 'Search'), h('button', {type: 'reset'}, 'Newest')),
		  h('label', {class: 'check'}, h('input', {type: 'checkbox', id: 'records-live'}), ' Live tail')),
		h('div', {id: 'records-box', class: 'scroll records', tabindex: 0, role: 'region', 'aria-label': 'Records'},
		  h('table', {}, h('thead', {}, h('tr', {}, ['Appended', 'Partition', 'Offset', 'Key', 'Value'].map(column))), h('tbody', {id: 'records'}))),
		h('div', {id: 'records-state', role: 'status'})];
}

export function begin() {
	fill(byId('records-part'), frame());
	const form = byId('records-search');

	document.addEventListener('click', ({target}) => target.id === 'records-more' && readOn(list));
	form.addEventListener('submit', submit => {
		submit.preventDefault();
		search();
	});
	form.addEventListener('reset', () => setTimeout(() => log && search())); // the fields change after the event
	byId('records-live').addEventListener('change', () => {
		show();
		if (isLive())
			readOn(list);
	});
}
