/*
 * Stored bytes as text, formatted JSON or hex. Different bytes never look the same because of a
 * character that is invisible or reorders its neighbours: such a character appears as an escape.
 * Bytes only ever become text nodes.
 */
import {h} from './dom.js';
import {whole} from './units.js';

const PREVIEW_BYTES = 240;
const PREVIEW_HEX_BYTES = 32;
const MARKS_MAX = 5000; // elements in one text; many more would freeze the browser
const FORMATTED_MAX = 8 << 20; // characters; deep nesting multiplies the size

/* Control, format and unassigned characters, blanks other than the space, and a space at either end. */
const INVISIBLE = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\u2800\ufffc]|^ | $/gu;
const RIGHT_TO_LEFT = /(?:(?!\p{C})[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc])+/u.source;
const SPECIAL = new RegExp(`(${INVISIBLE.source})|${RIGHT_TO_LEFT}(?: ${RIGHT_TO_LEFT})*`, 'gu');
const MULTIBYTE = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;
const ESCAPES = {'\n': '\\n', '\r': '\\r', '\t': '\\t'};

const digits = (number, count) => number.toString(16).padStart(count, '0');
const HEX = Array.from({length: 256}, (_, byte) => digits(byte, 2));

/** The bytes of a member that the API sends as text or in base64; undefined if it has sent neither. */
export function bytesOf(text, base64) {
	if (base64 === undefined)
		return text === undefined ? undefined : new TextEncoder().encode(text);
	const binary = atob(base64);

	return new Uint8Array(binary.length).map((_, at) => binary.charCodeAt(at));
}

/** Decode UTF-8. A byte that is not part of a character becomes a lone surrogate, as in Python. */
export function textOf(bytes) {
	try {
		return new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(bytes);
	} catch {
		return Array.from(bytes, byte => String.fromCharCode(byte)).join('').replace(MULTIBYTE, sequence => {
			const codes = [...sequence].map(one => one.charCodeAt(0));

			try {
				if (codes.length > 1)
					return decodeURIComponent(codes.map(code => `%${HEX[code]}`).join(''));
			} catch { /* it is overlong, a surrogate or out of range */ }
			return String.fromCharCode(...codes.map(code => 0xdc00 + code));
		});
	}
}

/** At most `count` bytes from the start, without cutting a character in two. */
export function headOf(bytes, count) {
	let end = count;

	while (end > count - 3 && bytes[end] >> 6 === 2)
		end--;
	return bytes.subarray(0, end);
}

/** True if over a fifth of the first characters are control characters or no UTF-8. */
export function isBinary(bytes) {
	const text = textOf(headOf(bytes, PREVIEW_BYTES));

	return text.replace(/[\t\n\r]|[^\p{Cc}\p{Cs}]/gu, '').length * 5 > text.length;
}

function escapeOf(character) {
	const code = character.codePointAt(0);

	if (code < 0x80 || code >> 8 === 0xdc)
		return ESCAPES[character] ?? `\\x${HEX[code & 0xff]}`;
	return code > 0xffff ? `\\u{${digits(code, 5)}}` : `\\u${digits(code, 4)}`;
}

/**
 * Text with its invisible characters as marked escapes. Each run of right-to-left script is isolated,
 * so the digits and punctuation around it keep their stored order.
 * @param keepsLines  line feeds and tabs lay the text out.
 */
export function visible(text, keepsLines) {
	const isKept = (character, at) => keepsLines && (character === '\t' || (character === '\n' && at < text.length - 1));
	const parts = [];
	let end = 0;

	for (const {0: found, 1: invisible, index} of text.matchAll(SPECIAL)) {
		if (isKept(found, index))
			continue;
		if (parts.length === 2 * MARKS_MAX) {
			return [h('small', {}, 'Escapes are not marked in this text, so a stored backslash appears doubled.'),
				text.replace(new RegExp(`\\\\|${INVISIBLE.source}`, 'gu'), (one, at) => isKept(one, at) ? one : one === '\\' ? '\\\\' : escapeOf(one))];
		}
		parts.push(text.slice(end, index), invisible ? h('span', {class: 'escape'}, escapeOf(found)) : h('bdi', {}, found));
		end = index + found.length;
	}
	return [...parts, text.slice(end)];
}

export const hexOf = bytes => Array.from(bytes, byte => HEX[byte]).join(' ');

/** Lines of `width` bytes, as in hexdump -C. */
export function hexDump(bytes, width) {
	const places = Math.max(4, digits(bytes.length, 0).length);

	return Array.from({length: Math.ceil(bytes.length / width)}, (_, line) => {
		const part = bytes.subarray(line * width, (line + 1) * width);
		const letters = String.fromCharCode(...part.map(byte => byte >= 0x20 && byte < 0x7f ? byte : 0x2e));

		return `${digits(line * width, places)}  ${hexOf(part).padEnd(3 * width)} ${letters}`;
	}).join('\n');
}

/** Indent JSON; null if the text is not JSON. Only white space changes, so no number is rounded and no member is lost. */
export function formatted(text) {
	let [out, depth] = ['', 0];
	const line = () => `\n${'  '.repeat(depth)}`;

	try {
		JSON.parse(text);
	} catch {
		return null;
	}
	for (const [token] of text.matchAll(JSON_TOKEN)) {
		depth += (token === '{' || token === '[') - (token === '}' || token === ']');
		if (['{', '[', ','].includes(token))
			out += token + line();
		else if (token === '}' || token === ']')
			out += line() + token;
		else
			out += token === ':' ? ': ' : token[0] === '"' ? token : token.replace(/\s+/, '');
		if (out.length > FORMATTED_MAX)
			return null;
	}
	return out;
}

/** "2,700 bytes". */
export const sizeOf = ({length}) => `${whole(length)} ${length === 1 ? 'byte' : 'bytes'}`;

/** Bytes within a line, as text or in hex. Without `max_bytes`, a short preview. */
export function inline(bytes, max_bytes) {
	const is_binary = isBinary(bytes);
	const head = is_binary ? bytes.subarray(0, max_bytes ?? PREVIEW_HEX_BYTES) : headOf(bytes, max_bytes ?? PREVIEW_BYTES);

	return [(is_binary || !bytes.length) && h('i', {class: 'quiet'}, is_binary ? 'hex ' : 'empty'),
		h('code', {class: 'stored'}, is_binary ? hexOf(head) : visible(textOf(head))),
		head.length < bytes.length && h('i', {class: 'quiet'}, ` … ${sizeOf(bytes)} in all`)];
}
