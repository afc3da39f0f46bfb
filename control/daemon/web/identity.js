/*
 * Who has which rights: users, clients, roles, issuers and quotas. The page only shows them.
 */
import {panel} from './panel.js';
import {table} from './table.js';
import {exactSize} from './units.js';

const PAUSE_MS = 4000;

const column = (name, title, value) => ({name, title, value});
const joined = (words, separator = ', ') => words?.filter(Boolean).join(separator) || '–';
const grantText = ({verbs, resource, pattern}) => `${joined(verbs)} on ${joined([resource, pattern], ':')}`;
const roles = column('roles', 'Roles and grants', one => joined([one.roles?.join(', '), ...one.grants?.map(grantText) ?? []], '; '));

const COLUMNS = {
	users: [roles, column('credentials', 'Logs in with', user =>
		joined([user.has_password && 'password', user.scram && 'SCRAM', user.uid !== null && `uid ${user.uid}`]))],
	clients: [roles, column('credentials', 'Logs in with', client => joined([!client.public && 'secret', client.scram && 'SCRAM']))],
	roles: [column('grants', 'Grants', role => joined(role.grants?.map(grantText), '; '))],
	issuers: [column('roles', 'Roles', issuer => joined(issuer.mappings?.map(({value, role}) => `${value} → ${role}`))),
		  column('credentials', 'Address', issuer => issuer.url)],
};

const panelOf = ([kind, columns]) => panel(kind, () => `/v1/${kind}`, answer => table({
	label: kind, prefix: `${kind}-`, keyOf: one => one.name, empty: `There are no ${kind}.`,
	columns: [column('name', 'Name', one => one.name), ...columns],
}, answer[kind]), () => PAUSE_MS);
const rate = (name, title) => ({name, title, isFigure: true, value: quota => quota[name], show: quota => quota[name] ? `${exactSize(quota[name])}/s` : '–'});

export const panels = Object.entries(COLUMNS).map(panelOf);
export const quotas = panelOf(['quotas', [rate('append_rate', 'Appends'), rate('read_rate', 'Reads')]]);
