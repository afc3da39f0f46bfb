/*
 * The daemon's API: JSON in and out, problem documents as errors, and the stream of events.
 */
import {credentials, end, isLoggedIn, renew} from './session.js';

const PATIENCE_MS = 8000;
const SLOW_MS = 60000; // for requests that may wait for leaders, which the daemon reports itself
const ASKS_LEADERS = /^\/v1\/logs\/[^/]+\/(records|consumer-groups|election)/;

/** What went wrong, with the cause and the next step. */
export class Problem extends Error {
	constructor(document) {
		super(document.detail ?? document.title);
		this.title = document.title ?? 'It did not work';
		this.code = document.type?.split('/').pop();
		this.next = document.next?.includes('/openapi.json') ? undefined : document.next; // advice for programs
		this.status = document.status;
	}
}

function problemOf(status, text) {
	try {
		return new Problem(JSON.parse(text));
	} catch {
		return new Problem({title: `The daemon answered ${status}`, detail: text.trim(), status});
	}
}

/* Why there is no whole answer. */
function causeOf(error, response) {
	if (response)
		return error.name === 'TimeoutError' ? 'its answer took too long' : 'its answer broke off';
	return error.name === 'TimeoutError' ? 'it accepted the request and sent nothing back'
					     : 'nothing listens at its address';
}

/* fetch, as whoever is logged in. A token that is refused is renewed once; a login that is of no use any more ends. */
async function send(path, options) {
	const attempt = who => fetch(path, {...options, headers: {...options.headers, ...who}});
	const first = await credentials();
	const response = await attempt(first);

	if (response.status !== 401 || !isLoggedIn())
		return response;
	const same = async () => (await credentials()).Authorization === first.Authorization;

	if (await same() && await renew() && await same())
		return response; // the provider does not answer now
	const second = await same() ? response : await attempt(await credentials());

	if (second.status === 401 && isLoggedIn())
		end(problemOf(401, await second.clone().text()).message);
	return second;
}

/** A name for a request: asked again with the same one, it is carried out once. */
export const newKey = () => [...crypto.getRandomValues(new Uint8Array(16))].map(byte => byte.toString(16).padStart(2, '0')).join('');

/* The API takes full names everywhere, so the page replaces aliases as answers arrive. */
const full_names = new Map();
export const withFullNames = text => text.includes('.k-') ? text.replace(/[\w.-]+/g, word => full_names.get(word) ?? word) : text;

function parseNamed(text) {
	if (!text.includes('.k-'))
		return JSON.parse(text);
	JSON.parse(text, (key, value) => (value?.log_name && key !== 'properties' && full_names.set(value.log, value.log_name), value));
	return JSON.parse(text, function (key, value) {
		return typeof value !== 'string' ? value : key === 'group' ? this.group_name ?? value : withFullNames(value);
	});
}

/** `path` to JSON. Throws Problem; its status is 0 when no whole answer came. */
export async function ask(method, path, body, key) {
	let response, text;

	try {
		response = await send(path, {
			method,
			headers: {Accept: 'application/json', ...(body && {'Content-Type': 'application/json'}), ...(key && {'Idempotency-Key': key})},
			body: body && JSON.stringify(body),
			signal: AbortSignal.timeout(method === 'GET' && !ASKS_LEADERS.test(path) ? PATIENCE_MS : SLOW_MS),
		});
		text = await response.text(); // which takes its time, too, and may break off
	} catch (error) {
		throw new Problem({
			title: 'This control daemon does not answer',
			detail: causeOf(error, response),
			next: 'Check that quorate-controld runs on that machine, or use another node\'s page.',
			status: 0,
		});
	}
	if (!response.ok)
		throw problemOf(response.status, text);
	return response.status === 204 ? null : /^\/v1\/(service|logs\/[^/]+\/records)/.test(path) ? JSON.parse(text) : parseNamed(text);
}

export const get = path => ask('GET', path);
export const logPath = log => `/v1/logs/${encodeURIComponent(log)}`;

/** The check of /readyz with this name, with cause and next step; empty if it passes. */
export async function failedChecks(name) {
	const response = await send('/readyz?verbose=1', {signal: AbortSignal.timeout(PATIENCE_MS)});

	return (await response.text()).split('\n').filter(line => line.startsWith(`[-]${name}:`)).map(line => line.slice(3));
}

/* One block of a stream of server-sent events: {id, data}. */
function parseEvent(block) {
	const event = {data: ''};

	for (const line of block.split('\n')) {
		const [, field, value] = /^(\w*): ?(.*)$/.exec(line) ?? [];

		if (field === 'data')
			event.data += value;
		else if (field === 'id')
			event.id = value;
	}
	return event;
}

async function readStream(response, take) {
	const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
	let rest = '';

	for (;;) {
		const {done, value} = await reader.read();

		if (done)
			return;
		const blocks = (rest + value.replaceAll('\r', '')).split('\n\n');

		rest = blocks.pop();
		blocks.map(parseEvent).filter(event => event.data).forEach(take);
	}
}

const pause = ms => new Promise(done => setTimeout(done, ms));

/**
 * Follow a stream of records from an offset on, for ever: after a break it goes on behind the last one.
 * EventSource would do, but it hands over only types that are known beforehand, and carries no token.
 * @param isWanted  says whether to be connected now.
 * @param take      is given each record.
 * @param tell      is given true when connected, false when not.
 */
export async function follow({path, from, isWanted}, take, tell) {
	const created = new Map(); // the full names of logs that the status lacks, by alias
	let last = null;

	for (let wait_ms = 500;; wait_ms = Math.min(wait_ms * 2, 8000)) {
		while (!isWanted())
			await pause(250);
		const leaving = new AbortController();
		const timer = setInterval(() => isWanted() || leaving.abort(), 1000);

		try {
			const response = await send(`${path}?from=${last === null ? from : Number(last) + 1}`, {
				headers: {Accept: 'text/event-stream', ...(last && {'Last-Event-ID': last})},
				signal: leaving.signal,
			});

			if (!response.ok)
				throw problemOf(response.status, await response.text());
			tell(true);
			wait_ms = 250;
			await readStream(response, event => {
				last = event.id ?? last;
				const record = parseNamed(event.data);
				const {name, properties} = record.args ?? {};

				if (record.type === 'log.create' && name?.includes?.('.k-') && properties?.name)
					created.set(name, properties.name);
				if (created.has(name))
					record.args.name = created.get(name);
				take(record);
			});
		} catch (error) {
			if (!(error instanceof Problem || error instanceof TypeError || leaving.signal.aborted))
				console.error(error);
		}
		clearInterval(timer);
		tell(false);
		await pause(wait_ms);
	}
}
