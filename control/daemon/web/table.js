/*
 * A long table: searched, sorted and cut into pages as the address says. A button's data-set names
 * the parameter of the address that gets the button's value.
 */
import {h} from './dom.js';
import {route} from './route.js';
import {whole} from './units.js';

const PAGE_ROWS = 100;

const collator = new Intl.Collator('en', {numeric: true});
const compare = (a, b) => typeof a === 'string' ? collator.compare(a, b) : a - b;
const setter = (name, value, text, disabled) => h('button', {type: 'button', 'data-set': name, value, disabled}, text);

/* The first click on a column of figures puts the largest first. */
function heading({name, title, isFigure}, parameter, sort) {
	const order = sort === name ? 'ascending' : sort === `-${name}` && 'descending';
	const descends = order ? order === 'ascending' : isFigure;

	return h('th', {scope: 'col', class: `${name} ${isFigure ? 'figure' : ''}`, 'aria-sort': order},
		 setter(parameter, descends ? `-${name}` : name, title));
}

function cells(columns, row) {
	return columns.map(({name, title, isFigure, value, show = value}, at) =>
		h(at ? 'td' : 'th', {scope: !at && 'row', class: `${name} ${isFigure ? 'figure' : ''}`, 'data-label': title}, show(row)));
}

/**
 * @param columns  each {name, title, isFigure, value(row), show(row)}. Rows are sorted by `value`.
 * @param isFound  is given a row and the search in lower case. By default, texts in any column match.
 * @param prefix   of the parameters `sort` and `page`, for a view with several tables.
 */
export function table({label, columns, keyOf, isFound, empty, prefix = ''}, rows) {
	const wanted = (route.find ?? '').trim().toLowerCase();
	const matches = isFound ?? (row => columns.some(one => !one.isFigure && one.value(row).toLowerCase().includes(wanted)));
	const sort = route[`${prefix}sort`] || columns[0].name;
	const {value} = columns.find(({name}) => name === sort.replace(/^-/, '')) ?? columns[0];
	const found = rows.filter(row => matches(row, wanted)).sort((a, b) =>
		compare(value(a), value(b)) * (sort[0] === '-' ? -1 : 1) || compare(keyOf(a), keyOf(b)));
	const pages = Math.ceil(found.length / PAGE_ROWS);
	const page = Math.max(1, Math.min(pages, parseInt(route[`${prefix}page`]) || 1));
	const [first, end] = [(page - 1) * PAGE_ROWS, Math.min(page * PAGE_ROWS, found.length)];

	if (!found.length)
		return h('p', {class: 'empty'}, rows.length ? `Nothing matches ‘${route.find}’.` : empty);
	return [h('div', {class: 'scroll', tabindex: 0, role: 'region', 'aria-label': label}, h('table', {class: 'list'},
			h('thead', {}, h('tr', {}, columns.map(column => heading(column, `${prefix}sort`, sort)))),
			h('tbody', {}, found.slice(first, end).map(row => h('tr', {'data-key': keyOf(row)}, cells(columns, row)))))),
		pages > 1 && h('p', {class: 'pager'}, `${whole(first + 1)} to ${whole(end)} of ${whole(found.length)}`,
			       setter(`${prefix}page`, page - 1, 'Previous', page === 1),
			       setter(`${prefix}page`, page + 1, 'Next', page === pages))];
}
