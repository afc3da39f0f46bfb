/*
 * The address after '#' says what the page shows: view=logs&find=ord&sort=-size, log=orders, or
 * log=orders&group=billing. Views are reached by ordinary links, so the browser keeps the history.
 */
import {h} from './dom.js';

const VIEWS = ['logs', 'groups', 'coordination', 'nodes', 'services', 'access'];
/* Bookmarks from the time when the page was one sheet. */
const ANCHORS = {'#logs-title': 'logs', '#nodes-title': 'nodes', '#services-title': 'services', '#audit-title': 'access'};

/** {view, ...parameters}. Each navigation creates a new object, by which late answers are recognised. */
export let route = {};

export function readAddress() {
	const given = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
	const named = VIEWS.includes(given.view) ? given.view : ANCHORS[location.hash] ?? 'overview';

	route = {...!ANCHORS[location.hash] && given, view: !given.log ? named : given.group ? 'group' : 'log'};
}

const addressOf = ({view, ...rest}) =>
	`#${new URLSearchParams(Object.entries({view: !rest.log && view, ...rest}).filter(([, value]) => value))}`;

export const link = (target, ...children) => h('a', {href: addressOf(target)}, children);
export const go = target => location.assign(addressOf(target));

/** Change parameters of the current view, without a new entry in the history. */
export function amend(parameters) {
	history.replaceState(null, '', addressOf(Object.assign(route, parameters)));
}
