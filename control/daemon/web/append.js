/*
 * The form that appends one record. The dialog sends it with an Idempotency-Key, so a repeat stores it once.
 */
import {logPath} from './api.js';
import {field} from './dialog.js';
import {h} from './dom.js';

const area = (label, name, attributes, hint) => h('div', {class: 'area', 'data-key': name}, h('label', {class: 'field'},
	h('span', {}, label), h('textarea', {name, spellcheck: 'false', ...attributes}), h('small', {}, hint)));

function header(line) {
	const [name, ...value] = line.split('=');

	return {name, value: value.join('=')};
}

function request(log, {key: [key] = [], partition: [partition] = [], data: [data = ''] = [], headers: [lines = ''] = []}) {
	const headers = lines.split('\n').filter(Boolean).map(header);

	// A key alone is not enough, because Enter in its field would store an empty value.
	return data || headers.length ? {
		method: 'POST', path: `${logPath(log)}/records?${new URLSearchParams({envelope: 1, ...partition && {partition}})}`,
		body: {data, ...key && {key}, ...headers.length && {headers}},
	} : null;
}

/** @param done  is given the record's {partition, offset}, or undefined if a repeat cannot tell them. */
export const appendForm = (log, done) => ({
	title: `Append a record to ${log}`,
	note: 'Every reader of the log gets this record, and you cannot take it back. A state machine takes it as a command.',
	fields: () => [field('Key', 'key', {spellcheck: 'false'}, 'optional'),
		       field('Partition', 'partition', {type: 'number', min: 0, placeholder: 'any'}, 'if empty, the key chooses it'),
		       area('Value', 'data', {rows: 6}, 'stored as typed, in UTF-8; may be empty only with a header'),
		       area('Headers', 'headers', {rows: 2, 'data-lines': '^$|=', 'data-expects': 'NAME=VALUE on each line'},
			    'optional; NAME=VALUE on each line')],
	request: values => request(log, values),
	verb: () => 'Append the record',
	done: ({offsets}) => done(offsets?.[0]),
});
