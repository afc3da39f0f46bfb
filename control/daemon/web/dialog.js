/*
 * The one dialog: a form that says what it will do before it does it.
 *
 * A form is {title, fields(values), request(values), verb(values)} and, where the daemon can tell
 * beforehand, preview(plan, values); values are what its fields hold, each a list. A request is
 * {method, path, body}; null while something is missing. With preview every change of a field asks
 * for a dry run, and the button works only for what the newest one allowed: allows(plan). learn(plan)
 * may add fields. obstacle(answer) is what keeps it from being done though the daemon has taken it.
 * done(answer, isAwaited) runs after the dialog has closed; isAwaited is false if the user had closed it
 * first. previews(values) limits the preview to some values.
 *
 * A form that may destroy something names its `log`. The dialog then shows the loss that the daemon finds,
 * and confirms it only after the user has accepted it. A form that has its own confirmation gives
 * `rehearsal` instead: the request whose loss is shown.
 */
import {ask, newKey, Problem} from './api.js';
import {byId, fill, h} from './dom.js';
import {sentence} from './units.js';

const REFRESH_MS = 3000;
const dialog = byId('dialog');
let form = null;
let asked = 0; // dry runs: an answer that is not the newest's counts for nothing
let plan = null;
let problem = null;
let waiting = false; // for a dry run
let busy = false;    // with the real one
let failed = false;  // it was, and what it said stays until a field changes
let accepted = false; // the loss; a change of a field withdraws that
let sent = null;     // the last request and its key

function values() {
	const found = {};

	for (const [name, value] of new FormData(byId('form')))
		(found[name] ??= []).push(value);
	return found;
}

/** A problem document, for a person. */
export function problemView(error) {
	return h('div', {class: 'problem', role: 'alert'}, h('strong', {}, error.title),
		 h('p', {}, sentence(error.message)), error.next && h('p', {}, h('b', {}, sentence(error.next))));
}

/** Show a problem above the view. It belongs to no open dialog. */
export function notify(error) {
	fill(byId('notice'), problemView(error), h('button', {type: 'button', 'data-do': 'dismiss'}, 'Close'));
}

const expectationOf = input => new Problem({title: `Check ‘${input.previousElementSibling.textContent}’`,
					    detail: `it needs ${input.dataset.expects}`});
const malformedInput = () => [...dialog.querySelectorAll('[data-expects]:invalid')].find(input => input.value);

/* The daemon names a wrong value by its member in the API. A person knows the field's label. */
function inOwnWords(error) {
	const input = [...dialog.querySelectorAll('[data-expects]')].find(one => error.message.startsWith(`'${one.name}' has to be`));

	return input ? expectationOf(input) : error;
}

const hasPreview = held => form.preview && (form.previews?.(held) ?? true);

const lossOf = answer => (Array.isArray(answer) ? answer[0] : answer)?.loss;
const withQuery = (path, query) => `${path}${path.includes('?') ? '&' : '?'}${query}`;

function lossView() {
	return lossOf(plan) && h('div', {class: 'problem', role: 'alert'}, h('p', {}, h('strong', {}, sentence(lossOf(plan)))),
				 form.log && h('label', {class: 'check'}, h('input', {type: 'checkbox', id: 'accept'}), 'I accept this'));
}

function foresight(held) {
	if (problem || !hasPreview(held))
		return null;
	if (plan)
		return form.preview(plan, held);
	return h('p', {class: 'empty'}, form.request(held) ? 'Checking the effect…'
							   : 'The effect appears here before anything changes.');
}

function isAllowed(held) {
	return !busy && !malformedInput() && form.request(held) !== null && (accepted || !form.log || !lossOf(plan)) &&
	       (!hasPreview(held) || (plan !== null && (form.allows?.(plan) ?? true)));
}

function render() {
	const held = values();

	fill(byId('fields'), form.fields(held));
	const now = values(); // other fields may be there now

	fill(byId('foresight'), foresight(now));
	fill(byId('problem'), malformedInput() ? problemView(expectationOf(malformedInput())) : problem && problemView(inOwnWords(problem)));
	fill(byId('loss'), lossView());
	accepted &&= byId('accept')?.checked ?? false;
	fill(byId('buttons'), h('button', {type: 'button', 'data-do': 'close'}, 'Close'),
	     h('button', {class: form.danger || lossOf(plan) ? 'primary danger' : 'primary', disabled: !isAllowed(now)},
	       busy ? 'Under way…' : form.verb(now)));
}

/* Ask for a dry run, and show what came. Whoever began another one since then shows that instead. */
async function rehearse() {
	const request = form.rehearsal?.(values()) ?? (form.log || hasPreview(values()) ? form.request(values()) : null);
	const number = ++asked;
	let [answer, error] = [null, null];

	if (!request || malformedInput())
		return;
	waiting = true;
	try {
		answer = await ask(request.method, withQuery(request.path, 'dry_run=1'), request.body);
	} catch (caught) {
		error = caught;
	}
	if (number !== asked)
		return;
	[plan, problem, waiting] = [answer, error, false];
	failed = error?.status === 403; // asking again would only fill the audit log
	if (plan)
		form.learn?.(plan);
	render();
}

/* Another field, another plan. */
function startOver() {
	plan = problem = null;
	waiting = failed = false;
	asked++;
	render();
	rehearse();
}

function takeInput({target}) {
	const {lines, expects} = target.dataset;

	if (lines) // the pattern of each line, because a textarea has no attribute 'pattern'
		target.setCustomValidity(target.value.split('\n').every(line => new RegExp(lines).test(line)) ? '' : expects);
	accepted = target.id === 'accept' && target.checked;
	if (target.id === 'accept')
		render();
	else
		startOver();
}

/* The cluster changes while somebody thinks: so does what is shown, and a passing obstacle passes. */
function refresh() {
	if (dialog.open && !busy && !failed && !waiting)
		rehearse();
}

async function submit(event) {
	event.preventDefault();
	if (!isAllowed(values()))
		return;
	const wanted = form;
	const request = wanted.request(values());
	const {method, body} = request;
	const isAwaited = () => form === wanted && dialog.open;
	const path = accepted ? withQuery(request.path, `confirm=${encodeURIComponent(wanted.log)}`) : request.path;

	// Whoever presses again after an answer that did not come asks for the same thing, not for a second one.
	if (JSON.stringify(request) !== JSON.stringify(sent?.request))
		sent = {request, key: newKey()};
	busy = true;
	waiting = false;
	asked++;
	render();
	try {
		const answer = await ask(method, path, body, sent.key);
		const obstacle = wanted.obstacle?.(answer);

		if (obstacle)
			throw new Problem({title: 'It is not ready yet', detail: obstacle,
					   next: 'It becomes ready once that is resolved. Press the button to wait again.'});
		const was_awaited = isAwaited();

		if (was_awaited)
			dialog.close();
		wanted.done?.(answer, was_awaited);
		return;
	} catch (error) {
		if (!isAwaited()) {
			notify(Object.assign(error, {title: `${wanted.title}: ${error.title}`}));
			return;
		}
		// A loss may be newer than the last dry run. The next one shows it.
		failed = error.code !== 'not-confirmed';
		problem = failed ? error : null;
		plan = null;
	}
	busy = false;
	render();
	refresh();
}

/** Show a form, in place of the one that is open. */
export function open(next) {
	form = next;
	plan = problem = sent = null;
	waiting = failed = busy = false;
	fill(dialog);
	fill(dialog, h('form', {id: 'form', autocomplete: 'off'},
		       h('h2', {id: 'dialog-title'}, form.title), form.note && h('p', {class: 'quiet'}, form.note),
		       h('div', {id: 'fields', class: 'fields'}), h('div', {id: 'foresight', 'aria-live': 'polite'}),
		       h('div', {id: 'ending'}, h('div', {id: 'problem'}), h('div', {id: 'loss'}), h('div', {id: 'buttons', class: 'buttons'}))));
	render();
	if (!dialog.open)
		dialog.showModal();
	dialog.querySelector('#fields input, #fields select')?.focus();
	startOver();
}

export const close = () => dialog.close();

dialog.addEventListener('submit', submit);
dialog.addEventListener('input', takeInput);
dialog.addEventListener('invalid', ({target}) => target.closest('details')?.toggleAttribute('open', true), true);
setInterval(refresh, REFRESH_MS);

/* ---- fields ---- */

export function field(label, name, attributes, hint) {
	return h('label', {class: 'field', 'data-key': name}, h('span', {}, label), h('input', {name, ...attributes}),
		 hint && h('small', {}, hint));
}

/** One of a few, or several: [value, text, attributes]. */
export function choice(legend, name, type, options) {
	return h('fieldset', {'data-key': `${legend}${name}`}, h('legend', {}, legend),
		 options.length ? options.map(([value, text, attributes]) =>
			 h('label', {class: 'chip', 'data-key': `${name}${value}`},
			   h('input', {type, name, value, ...attributes}), h('span', {}, text)))
				: h('p', {class: 'empty'}, 'There is none.'));
}
