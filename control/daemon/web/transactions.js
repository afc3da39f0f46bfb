/*
 * The transactions that have been undecided for a while: a row for each part, with the readers that
 * wait behind it. The section is hidden while there are none.
 */
import {get, Problem} from './api.js';
import {byId, fill, h} from './dom.js';
import {link} from './route.js';
import {span, whole} from './units.js';

const YOUNG_MS = 1000; // a busy cluster always has such transactions
const LATE_MS = 60000;
const PARTS_MAX = 50;  // shown: the oldest

let isBusy = false;

const figure = (text, style) => h('td', {class: `figure ${style ?? ''}`}, text);

function rows({id, name, parts}) {
	return parts.map((part, index) => h('tr', {class: index ? '' : 'first', 'data-key': `${id}/${part.log}/${part.partition}`},
		h('th', {scope: 'row'}, index ? h('span', {class: 'unseen'}, id) : [h('code', {}, id), name && h('small', {class: 'quiet'}, name)]),
		h('td', {}, link({log: part.log}, part.log), `/${part.partition}`),
		h('td', {}, part.state), figure(span(part.age_ms / 1000), part.age_ms < LATE_MS ? '' : 'bad'),
		figure(part.offset === null ? '–' : whole(part.offset)), figure(whole(part.held_records)),
		h('td', {class: part.consumer_groups?.length ? '' : 'quiet'}, part.consumer_groups?.join(', ') || '–')));
}

function show(transactions) {
	const all = transactions.filter(one => one.age_ms >= YOUNG_MS).flatMap(rows);

	byId('transactions-part').hidden = !all.length;
	fill(byId('transactions'), all.slice(0, PARTS_MAX));
	fill(byId('transactions-more'), all.length > PARTS_MAX && [`${whole(all.length - PARTS_MAX)} more parts: see `,
								   h('code', {}, 'quorate transaction list')]);
}

/** Bring the list up to date, unless the previous request is still under way. */
export async function look() {
	if (isBusy || document.hidden)
		return;
	isBusy = true;
	try {
		show((await get('/v1/transactions')).transactions);
	} catch (error) {
		if (!(error instanceof Problem))
			throw error;
		show([]); // the verdict at the top says that the nodes do not answer
	} finally {
		isBusy = false;
	}
}
