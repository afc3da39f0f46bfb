/*
 * One record in a dialog of its own, opened by the address #log=NAME&record=PARTITION:OFFSET.
 */
import {get, logPath, Problem} from './api.js';
import {bytesOf, formatted, headOf, hexDump, hexOf, inline, isBinary, sizeOf, textOf, visible} from './bytes.js';
import {byId, fill, h} from './dom.js';
import {amend, link, route} from './route.js';
import {many, sentence, size} from './units.js';

const SHOWN_BYTES = 2 << 20; // of a value or a key; a download has all
const HEADER_BYTES = 16 << 10;
const HEADERS = 200;
const BLOCK_CHARACTERS = 16 << 10;
const FORMATS = {text: 'Text', json: 'JSON', hex: 'Hex'};

const dialog = h('dialog', {id: 'record', 'aria-labelledby': 'record-title'});
let shown = null; // {route, log, place, record, value, text, json, format}

export const placeOf = ({partition, offset}) => `${partition}:${offset}`;
/** A link to a record. A plain click opens the record over the current list. */
export function recordLink(log, record, text) {
	const anchor = link({log, record: placeOf(record)}, text);

	anchor.dataset.record = placeOf(record);
	return anchor;
}

export function timeOf(text) {
	const when = new Date(text);

	return h('time', {datetime: text, title: text},
		 `${when.toLocaleString('sv')}.${String(when.getMilliseconds()).padStart(3, '0')}`);
}

export function keyOf(record, max_bytes) {
	const key = bytesOf(record.key, record.key_base64);

	return key && inline(key, max_bytes);
}

/** The first `count` headers, each in an element `tag`. */
export const headersOf = ({headers = []}, tag, count, max_bytes) => [
	headers.slice(0, count).map(one => h(tag, {}, inline(bytesOf(one.name, one.name_base64), max_bytes), h('span', {class: 'quiet'}, ': '),
					     inline(bytesOf(one.value, one.value_base64), max_bytes))),
	headers.length > count && h(tag, {class: 'quiet'}, `and ${many(headers.length - count, 'more header')}`)];

/* ---- drawing ---- */

const button = (action, text, attributes) => h('button', {type: 'button', 'data-record-do': action, ...attributes}, text);

function facts(record) {
	const fact = (name, ...content) => [h('dt', {}, name), h('dd', {}, content)];
	const time = (name, text) => text && fact(name, timeOf(text), ' ', h('small', {}, text));
	const none = () => h('i', {class: 'quiet'}, 'none');

	return h('dl', {tabindex: 0}, time('Appended', record.append_time), time('Timestamp', record.timestamp),
		 fact('Key', keyOf(record, SHOWN_BYTES) ?? none()),
		 fact('Headers', record.headers ? headersOf(record, 'div', HEADERS, HEADER_BYTES) : none()));
}

/* A clipboard holds text, and some end it at a NUL. So other bytes are copied in hex. */
const copiedFormat = ({record, format}) => record.data === undefined || record.data.includes('\0') ? 'hex' : format;

/* Cut long texts into blocks after a line feed. The browser lays out only the blocks that are in sight. */
function blocksOf(parts) {
	const blocks = [h('div')];

	for (let part of parts) {
		for (let end; (end = part.indexOf?.('\n', BLOCK_CHARACTERS) + 1) > 0; part = part.slice(end)) {
			blocks.at(-1).append(part.slice(0, end));
			blocks.push(h('div', {class: 'later'}));
		}
		blocks.at(-1).append(part);
	}
	return blocks;
}

function showValue() {
	const {value, text, json, format} = shown;
	const content = format === 'hex' ? [hexDump(value.subarray(0, SHOWN_BYTES), dialog.clientWidth < 680 ? 8 : 16)]
					 : visible(format === 'json' ? json : text, true);

	byId('record-value').replaceChildren(h('div', {class: `stored ${format}`}, blocksOf(content)));
	byId('record-value').scrollTo(0, 0);
	fill(byId('record-copy'), `Copy ${{text: 'text', json: 'JSON', hex: 'hex'}[copiedFormat(shown)]}`);
	fill(byId('record-said'));
}

function showRecord(record) {
	const value = bytesOf(record.data, record.base64);
	const text = textOf(headOf(value, SHOWN_BYTES));
	const json = record.data !== undefined && value.length <= SHOWN_BYTES ? formatted(text) : null;
	const format = json !== null && /^[{[]/.test(json) ? 'json' : isBinary(value) ? 'hex' : 'text';

	Object.assign(shown, {record, value, text, json, format});
	fill(byId('record-body'), facts(record),
	     h('div', {class: 'head'},
	       h('p', {}, h('b', {}, 'Value'), ` ${sizeOf(value)}`,
		 value.length > SHOWN_BYTES && h('b', {class: 'warn'}, `. This shows the first ${size(SHOWN_BYTES)}; a copy or a download has all.`)),
	       h('fieldset', {'aria-label': 'Format'}, Object.entries(FORMATS).filter(([name]) => name !== 'json' || json !== null).map(([name, title]) =>
			h('label', {class: 'chip'}, h('input', {type: 'radio', name: 'record-format', value: name, checked: name === format}), h('span', {}, title))))),
	     h('div', {id: 'record-value', tabindex: 0, role: 'region', 'aria-label': 'Value'}),
	     h('div', {class: 'buttons'}, h('p', {id: 'record-said', role: 'status', class: 'quiet'}),
	       button('link', 'Copy link'), button('copy', '', {id: 'record-copy'}),
	       button('envelope', 'Download record', {title: 'JSON with the key, the headers and the times'}),
	       button('download', 'Download value', {class: 'primary', title: 'The stored bytes'})));
	showValue();
}

/* ---- copies and downloads ---- */

async function copy(text) {
	try {
		await navigator.clipboard.writeText(text);
		fill(byId('record-said'), 'Copied.');
	} catch {
		fill(byId('record-said'), 'The browser does not allow copying here.');
	}
}

function download(content, ending) {
	const href = URL.createObjectURL(new Blob([content], {type: 'application/octet-stream'}));

	h('a', {href, download: `${shown.log}-${shown.place.replace(':', '-')}.${ending}`}).click();
	setTimeout(() => URL.revokeObjectURL(href), 60000);
}

const ACTIONS = {
	close: () => dialog.close(),
	link: ({log, record}) => copy(recordLink(log, record).href),
	copy: ({record, value, json}) => copy(copiedFormat(shown) === 'hex' ? hexOf(value) : shown.format === 'json' ? json : record.data),
	envelope: ({record}) => download(`${JSON.stringify(record)}\n`, 'record.json'),
	download: ({record, value, json}) => download(value, json !== null ? 'json' : record.data === undefined || isBinary(value) ? 'bin' : 'txt'),
};

/* ---- opening ---- */

/** Why a read failed. The API's advice for a bad position is meant for programs. */
export function reasonOf({code, message, next}, {partition, offset}) {
	if (code === 'no-such-partition')
		return `This log has no partition ${partition}.`;
	if (code === 'out-of-range' && offset)
		return `Partition ${partition} ends before offset ${offset}.`;
	const advice = code === 'log-unavailable' && !partition ? 'to read one of the other partitions, search for its number' : next;

	return [sentence(message), ' ', advice && h('b', {}, sentence(advice))];
}

/* Returns the record, or the reason why there is none. */
async function read(log, partition, offset) {
	const query = new URLSearchParams({partition, from: offset, limit: 1, deleted: 'skip'});

	try {
		const {records: [record], next} = await get(`${logPath(log)}/records?${query}`);

		if (record?.offset === Number(offset))
			return {record};
		return {reason: next.startsWith(`${partition}:${offset}@`) ? 'No record has this offset yet.'
			: 'No record has this offset: retention or compaction has removed it, or its transaction was aborted.'};
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
		return {reason: error.code !== 'no-such-log' && reasonOf(error, {partition, offset})};
	}
}

export const close = () => dialog.close();

/** @param place  "PARTITION:OFFSET". Any other text opens nothing. */
export async function open(log, place) {
	const [, partition, offset] = /^(0|[1-9]\d{0,3}):(0|[1-9]\d{0,14})$/.exec(place) ?? [];

	if (!offset)
		return;
	const mine = shown = {route, log, place};

	amend({record: place});
	dialog.replaceChildren(h('div', {class: 'head'}, h('h2', {id: 'record-title'}, `${log}, partition\u00a0${partition}, offset\u00a0${offset}`), button('close', 'Close')),
			       h('div', {id: 'record-body'}, h('p', {class: 'quiet'}, 'Reading…')));
	if (!dialog.open)
		dialog.showModal();
	const {record, reason} = await read(log, partition, offset);

	if (mine !== shown)
		return;
	if (record)
		showRecord(record);
	else if (reason)
		fill(byId('record-body'), h('p', {class: 'problem', role: 'alert'}, reason));
	else
		close(); // the view says that the log does not exist
}

export function begin() {
	document.body.append(dialog);
	dialog.addEventListener('click', ({target}) => ACTIONS[target.dataset.recordDo]?.(shown));
	dialog.addEventListener('change', ({target}) => {
		shown.format = target.value;
		showValue();
	});
	dialog.addEventListener('close', () => {
		if (dialog.open) // the event comes late, and another record is open by now
			return;
		if (shown?.route === route)
			amend({record: ''});
		shown = null;
		dialog.replaceChildren();
	});
}
