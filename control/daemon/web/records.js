/*
 * One log, opened by the address #log=NAME: its counts, its offsets, and a list of its records, oldest
 * first. The list is a window without gaps, which grows at either end. It keeps only previews.
 */
import {get, logPath, Problem} from './api.js';
import {appendForm} from './append.js';
import {bytesOf, inline} from './bytes.js';
import {open as openDialog} from './dialog.js';
import {byId, fill, h, kept} from './dom.js';
import * as viewer from './record.js';
import {amend, route} from './route.js';
import {isLoggedIn} from './session.js';
import {bytes, many, whole} from './units.js';

const PAGE = 100;
const SHOWN = 500;
const STEP_BYTES = 8 << 20; // about as much is fetched for Newest or Older
const HEADERS = 4; // in a row
const WAIT_S = 5;
const BREATH_MS = 250; // between two requests of a live tail
const RETRY_MS = 2000;
const TEXT_FIELDS = ['key', 'contains', 'partition', 'offset'];

let log = '';
let refused = ''; // the log whose counts the daemon has refused
let is_missing = false; // the log does not exist, which the view says
let list = null; // of the current search: {query, rows, next, more, hasOlder, problem, isBusy, isDenied, hasSkipped, hasGap}

const pause = ms => new Promise(done => setTimeout(done, ms));
const given = values => Object.fromEntries(Object.entries(values).filter(([, value]) => value));
const isLive = () => byId('records-live').checked;
const isNewest = ({query}) => Object.keys(query).every(name => name === 'partition');

/* ---- drawing ---- */

function rowOf(record) {
	const {partition, offset, append_time} = record;
	const element = h('tr', {},
		h('td', {class: 'quiet'}, append_time && viewer.timeOf(append_time)),
		h('td', {class: 'figure'}, String(partition)),
		h('td', {class: 'figure'}, viewer.recordLink(log, record, String(offset))),
		h('td', {class: 'key'}, viewer.keyOf(record)),
		h('td', {class: 'value'}, inline(bytesOf(record.data, record.base64)),
		  record.timestamp && h('small', {}, 'timestamp ', viewer.timeOf(record.timestamp)),
		  viewer.headersOf(record, 'small', HEADERS)));

	return {partition, offset, element, stamp: append_time ?? ''};
}

function state() {
	const {problem, query, rows, more, hasOlder, hasSkipped, hasGap} = list;
	const button = (id, text) => h('button', {type: 'button', id, 'data-key': id}, text);

	if (list.next === null && !problem)
		return h('p', {class: 'quiet'}, 'Reading…');
	const words = [`${many(rows.length, 'record')} shown.`,
		       query.offset && rows[0]?.offset > Number(query.offset) && `No record has offset ${query.offset}, so the list begins at the next one.`,
		       hasGap && 'The next records were deleted meanwhile, so the list begins again after them.',
		       hasSkipped && 'Records come faster than the page reads them, so it skips to the newest.',
		       isLive() ? 'Waiting for new ones.' : more && 'The log continues.'];

	return [hasOlder && button('records-older', 'Older'), more && !isLive() && button('records-more', 'Newer'),
		problem ? h('p', {class: 'problem'}, viewer.reasonOf(problem, query)) : h('p', {class: 'quiet'}, words.filter(Boolean).join(' '))];
}

/* The box follows new records only while it is scrolled to its end. */
function show() {
	const box = byId('records-box');
	const follows = (isLive() || isNewest(list)) && box.scrollHeight - box.scrollTop - box.clientHeight < 8;

	byId('log-contents').hidden = is_missing;
	fill(byId('records'), list.rows.map(row => kept(`r${viewer.placeOf(row)}`, row.stamp, () => row.element)));
	fill(byId('records-state'), !is_missing && state());
	if (follows)
		box.scrollTop = box.scrollHeight;
}

/* ---- reading ---- */

/* The position before these rows, which the position `next` follows. */
function positionBefore(rows, next) {
	const [offsets, id] = next.split('@');
	const firsts = new Map(rows.toReversed().map(row => [String(row.partition), row.offset]));
	const moved = offsets.split(',').map(pair => pair.split(':')).map(([partition, offset]) => `${partition}:${firsts.get(partition) ?? offset}`);

	return {offsets: moved.join(','), id, isStart: moved.every(pair => pair.endsWith(':0'))};
}

/* A query may have 32 KiB, and this one can hold two positions, so their separators stay unescaped. */
function askPage({log: name, query: {key, contains, partition}}, more) {
	const query = String(new URLSearchParams(given({key, contains, partition, ...more})));

	return get(`${logPath(name)}/records?${query.replaceAll('%3A', ':').replaceAll('%2C', ',')}`);
}

const offsetsOf = position => new Map(position.split('@')[0].split(',').map(pair => pair.split(':')));
const textOf = offsets => [...offsets].map(pair => pair.join(':')).join(',');

/* The query that continues at `next`. With two positions, it names only the partitions that have records left. */
function continuation(next, before) {
	if (!before)
		return {from: next};
	const ends = offsetsOf(before);
	const left = new Map([...offsetsOf(next)].filter(([partition, offset]) => Number(offset) < Number(ends.get(partition) ?? Infinity)));

	return {partition: [...left.keys()].join(','), from: `${textOf(left)}@${next.split('@')[1]}`,
		before: textOf([...ends].filter(([partition]) => left.has(partition)))};
}

/*
 * The last records before a position, or before the log's end. A page ends after 1 MiB, so large
 * records take several. If they would exceed STEP_BYTES, it starts again for fewer of them.
 */
async function readLast(mine, before, count = PAGE) {
	let [rows, size_bytes, page, reached, is_held] = [[], 0, null, new Map(), false];

	do {
		try {
			page = await askPage(mine, {...page ? continuation(page.next, before) : {last: count, before}, deleted: 'skip', limit: count - rows.length});
		} catch (error) {
			if (!page || error.code !== 'held-back')
				throw error;
			is_held = true; // a short list then does not prove that the log has no older records
			break;
		}
		reached = new Map([...reached, ...offsetsOf(page.next)]);
		rows = [...rows, ...page.records.map(rowOf)];
		size_bytes += JSON.stringify(page.records).length;
		const fitting = Math.max(1, Math.floor(STEP_BYTES * rows.length / size_bytes));

		if (page.more && rows.length > 0 && rows.length < count && fitting < count * 0.75)
			return readLast(mine, before, fitting);
	} while (page.more && rows.length < count && mine === list);
	const next = `${textOf(reached)}@${page.next.split('@')[1]}`;

	return {rows, next, more: page.more, hasOlder: (is_held || rows.length === count) && !positionBefore(rows, next).isStart};
}

async function readNewer(mine) {
	const {since, offset} = mine.query;
	const is_first = mine.next === null;

	if (isNewest(mine) && (is_first || (mine.more && isLive())))
		return {...await readLast(mine), hasSkipped: !is_first};
	const query = {...is_first ? {since, from: offset, deleted: 'skip'} : {from: mine.next, wait: isLive() && WAIT_S}, limit: isLive() ? SHOWN : PAGE};
	let hasGap = false;
	const page = await askPage(mine, query).catch(error => {
		hasGap = !is_first && error.code === 'out-of-range';
		return hasGap ? askPage(mine, {...query, deleted: 'skip'}) : Promise.reject(error);
	});
	const rows = [...hasGap ? [] : mine.rows, ...page.records.map(rowOf)];
	const hasOlder = is_first ? Boolean(since || offset) && !positionBefore(rows, page.next).isStart : mine.hasOlder || rows.length > SHOWN;

	return {rows: rows.slice(-SHOWN), next: page.next, more: page.more, hasOlder: hasOlder || hasGap, hasGap: hasGap || (isLive() && mine.hasGap)};
}

async function readOlder(mine) {
	const older = await readLast(mine, positionBefore(mine.rows, mine.next).offsets);
	const rows = [...older.rows, ...mine.rows];
	const {offsets, id} = positionBefore(rows.slice(SHOWN), mine.next);

	return {rows: rows.slice(0, SHOWN), next: `${offsets}@${id}`, more: mine.more || rows.length > SHOWN, hasOlder: older.hasOlder};
}

/* Extend a list by `read`, and show it unless another search has replaced it. */
async function extend(mine, read) {
	try {
		Object.assign(mine, await read(mine), {problem: null});
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
		mine.problem = error;
	}
	if (mine !== list)
		return;
	is_missing = mine.problem?.code === 'no-such-log';
	show();
}

/* The next page, and further ones for as long as the tail is live and the search is the current one. */
async function readOn(mine) {
	if (mine.isBusy || mine.isDenied)
		return;
	mine.isBusy = true;
	do {
		if (!document.hidden || mine.next === null)
			await extend(mine, readNewer);
		if (isLive())
			await pause(mine.problem ? RETRY_MS : BREATH_MS);
	} while (mine === list && isLive() && !(mine.problem?.status >= 400 && mine.problem.status < 429));
	mine.isBusy = false;
}

/* A copy of the list replaces it, so that a read which is still waiting changes nothing. */
async function showOlder() {
	const mine = list = {...list, isBusy: true, hasSkipped: false, hasGap: false};
	const [first] = mine.rows, box = byId('records-box');

	byId('records-live').checked = false;
	await extend(mine, readOlder);
	mine.isBusy = false;
	if (mine === list && first) // the row that was first becomes the last in sight
		box.scrollTop += first.element.getBoundingClientRect().bottom - box.getBoundingClientRect().bottom;
	if (mine === list && isLive())
		readOn(mine);
}

/* The page asks beforehand, and so leaves no refusal in the audit log. After a failure, the result is undefined. */
async function isAllowed(verb) {
	return !isLoggedIn() || (await get(`/v1/can-i?verb=${verb}&log=${encodeURIComponent(log)}`).catch(() => null))?.allowed;
}

/* Start a list for what the fields hold. Returns it after its first page, unless the tail is live. */
async function search() {
	const fields = byId('records-search').elements;

	if (fields.offset.value) {
		fields.partition.value ||= '0';
		fields.since.value = '';
	}
	const query = {...Object.fromEntries(TEXT_FIELDS.map(name => [name, fields[name].value])), since: new Date(fields.since.value).toJSON()};
	const mine = list = {log, query: given(query), rows: [], next: null, more: false, problem: null, isBusy: true};

	amend(query);
	show();
	const [may_read, may_append] = await Promise.all(['read', 'append'].map(isAllowed));

	if (mine !== list)
		return mine;
	Object.assign(mine, {isBusy: false, isDenied: may_read === false});
	byId('records-append').hidden = !may_append;
	if (mine.isDenied) {
		mine.problem = new Problem({detail: 'your roles do not allow reading the records of this log', next: 'ask an administrator for one that does'});
		show();
	} else if (route.record) {
		viewer.open(log, route.record);
	}
	await readOn(mine);
	if (mine === list && !isLoggedIn() && [401, 403].includes(mine.problem?.status)) // an open cluster serves only its own machine
		byId('records-append').hidden = true;
	return mine;
}

function showAppended(name, place) {
	if (name !== log)
		return;
	const where = place && `partition ${place.partition}, offset ${place.offset}`;

	byId('records-search').reset();
	fill(byId('records-appended'), 'The record was appended', where && [' at ', list.isDenied ? where : viewer.recordLink(log, place, where)], '.');
}

/* ---- counts and offsets ---- */

function offsets({partitions, compaction}) {
	const known = partitions.filter(one => one.end !== null);
	const count = known.reduce((sum, one) => sum + one.end - one.start, 0);
	const figures = one => one.end === null ? ['–', '–', '–', '–'] : [one.start, one.end, one.end - one.start].map(whole).concat(bytes(one.log_bytes));

	return [h('summary', {}, known.length < partitions.length ? 'At least ' : (compaction ?? 'off') !== 'off' && 'Up to ', h('strong', {}, many(count, 'record')),
		  ` in ${many(partitions.length, 'partition')}, ${bytes(known.reduce((sum, one) => sum + one.log_bytes, 0))} on disk`),
		h('p', {class: 'quiet'}, 'These counts include the records that were compacted away or aborted.'),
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
		const found = await get(logPath(name));

		if (name === log) {
			fill(byId('log-offsets'), offsets(found));
			if (is_missing && !list.isBusy) { // it may have been created again
				is_missing = !list.isDenied;
				search();
			}
		}
		return found;
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
		if (error.status === 403)
			refused = name;
		if (error.status === 404 && name === log) {
			[is_missing, list] = [true, {...list, rows: [], isBusy: false}];
			fill(byId('log-offsets'));
			viewer.close();
			show();
		}
		return null;
	}
}

/* ---- opening ---- */

/** Show a log's records, with the search and the record that the address names. An empty name stops all reading. */
export function open(name) {
	const fields = byId('records-search').elements;

	[log, list, refused, is_missing] = [name, null, '', false];
	byId('log-contents').hidden = !log;
	byId('records-append').hidden = true;
	fill(byId('log-offsets'));
	fill(byId('records-appended'));
	viewer.close();
	if (!log)
		return;
	for (const field of TEXT_FIELDS)
		fields[field].value = route[field] ?? '';
	fields.since.value = Date.parse(route.since) ? new Date(route.since).toLocaleString('sv') : '';
	byId('records-live').checked = false;
	search().then(mine => mine === list && mine.query.offset && byId('records-head').scrollIntoView());
}

function frame() {
	const field = (title, attributes) => h('label', {class: 'field'}, h('span', {}, title), h('input', attributes));
	const text = name => ({type: 'search', name, spellcheck: 'false', autocomplete: 'off'});
	const number = (name, placeholder) => ({name, placeholder, inputmode: 'numeric', pattern: '[0-9]*', title: 'A whole number', autocomplete: 'off'});
	const column = title => h('th', {scope: 'col', class: ['Partition', 'Offset'].includes(title) && 'figure'}, title);

	return [h('div', {id: 'records-head', class: 'head'}, h('h2', {}, 'Records'), h('p', {id: 'records-appended', role: 'status'}),
		  h('button', {type: 'button', id: 'records-append', hidden: true}, 'Append a record…')),
		h('form', {id: 'records-search', role: 'search', 'aria-label': 'Records'},
		  field('Key', text('key')), field('Value contains', text('contains')),
		  field('Partition', number('partition', 'all')), field('From offset', number('offset')),
		  field('Appended since', {type: 'datetime-local', name: 'since', step: 1}),
		  h('div', {class: 'buttons'}, h('button', {class: 'primary'}, 'Search'), h('button', {type: 'reset'}, 'Newest')),
		  h('label', {class: 'check'}, h('input', {type: 'checkbox', id: 'records-live'}), ' Live tail')),
		h('div', {id: 'records-box', class: 'scroll records', tabindex: 0, role: 'region', 'aria-label': 'Records'},
		  h('table', {}, h('thead', {}, h('tr', {}, ['Appended', 'Partition', 'Offset', 'Key', 'Value'].map(column))), h('tbody', {id: 'records'}))),
		h('div', {id: 'records-state', role: 'status'})];
}

const BUTTONS = {
	'records-more': () => readOn(list),
	'records-older': showOlder,
	'records-append'(name) {
		fill(byId('records-appended'));
		openDialog(appendForm(name, place => showAppended(name, place)));
	},
};

/* A click anywhere in a row opens its record, unless it selects text or asks for a new tab. */
function takeClick(click) {
	const {target} = click;
	const anchor = target.closest('[data-record]') ?? (getSelection().isCollapsed && target.closest('#records tr')?.querySelector('[data-record]'));

	BUTTONS[target.id]?.(log);
	if (anchor && !(click.ctrlKey || click.metaKey || click.shiftKey)) {
		click.preventDefault();
		viewer.open(log, anchor.dataset.record);
	}
}

export function begin() {
	fill(byId('records-part'), frame());
	const form = byId('records-search');

	viewer.begin();
	byId('records-part').addEventListener('click', takeClick);
	form.addEventListener('submit', submit => {
		submit.preventDefault();
		search();
	});
	form.addEventListener('reset', () => setTimeout(() => log && search())); // the fields change after the event
	form.elements.since.addEventListener('input', () => (form.elements.offset.value = '')); // a list has one start
	byId('records-live').addEventListener('change', () => {
		show();
		if (isLive())
			readOn(list);
	});
}
