/*
 * The holder of a log's election. Most logs have none, and then show nothing.
 */
import {logPath} from './api.js';
import {h} from './dom.js';
import {panel} from './panel.js';
import {route} from './route.js';
import {whole} from './units.js';

export const election = panel('log-election', () => `${logPath(route.log)}/election`, ({holder}) => holder && [
	h('h2', {}, 'Election'),
	h('p', {}, h('b', {}, holder.name), ` holds the lease of ${whole(holder.lease_ms)} ms, with epoch ${holder.epoch}.`)]);
