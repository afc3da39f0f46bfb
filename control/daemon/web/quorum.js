/*
 * What a picture of the cluster means: who votes, what may still fail, how fast records come. Pure.
 */
import {many} from './units.js';

const WINDOW_MS = 2000; // that a rate is taken over: calm enough to read

const NOT_VOTING = new Set(['learner', 'standby']);

/** The control plane's own log: nobody appends to it, and its members are not changed here. */
export const isOwn = log => ['_control', '_audit', '_services'].includes(log);

/** True if a node or a replica has a bad verdict. */
export const isUnhealthy = ({health = 'healthy'}) => health !== 'healthy';

/* Whether a replica's word counts for a quorum. */
const counts = replica => replica !== undefined && replica.condition === 'OK' && replica.role !== 'non-voter' &&
	replica.follows !== false && !isUnhealthy(replica);

const majority = voters => Math.floor(voters.length / 2) + 1;

/* A brief answer leaves out the replicas of a group in which all is well. */
function withReplicas(group) {
	const {nodes, leader, term, end, log_bytes} = group;

	return term === undefined ? group : {...group, replicas: nodes.map(node => ({
		node, role: node === leader ? 'leader' : 'follower', condition: 'OK', term, end, log_bytes}))};
}

/** The partitions of a status, with their members from /v1/logs where that knows them; own ones last. */
export function partitionsOf(status, logs) {
	const members = new Map();

	for (const log of logs) {
		for (const partition of log.partitions)
			members.set(partition.group, partition.members);
	}
	return status.groups.map(withReplicas).map(group => {
		const replicas = new Map(group.replicas.map(replica => [replica.node, replica]));
		const known = members.get(group.group);
		const voters = known?.voters ??
			group.replicas.filter(r => !NOT_VOTING.has(r.role)).map(r => r.node);
		const outgoing = known?.voters_outgoing ?? [];
		const present = voters.filter(node => counts(replicas.get(node)));
		const needed = group.rules?.election_quorum ?? majority(voters);
		const spare = Math.min(present.length - needed, !outgoing.length ? Infinity
			: outgoing.filter(node => counts(replicas.get(node))).length -
			  (group.rules?.election_quorum_outgoing || majority(outgoing)));
		const commit = group.rules?.commit_quorum ?? needed;
		// With a small commit quorum, a leader serves although no other could be elected.
		const irreplaceable = spare < 0 && commit < needed && group.leader !== null && present.length >= commit;

		return {
			...group, replicas, lags: new Map((group.followers ?? []).map(one => [one.node, one.lag_bytes])), voters, outgoing,
			learners: known?.learners ?? [],
			log: group.log ?? `group ${group.group}`, // one that this daemon's configuration does not name
			name: `${group.log}/${group.partition}`,
			hosts: [...new Set([...(group.nodes ?? []), ...voters, ...replicas.keys()])].sort((a, b) => a - b),
			end: Math.max(0, ...group.replicas.map(r => r.end)),
			log_bytes: Math.max(0, ...group.replicas.map(r => r.log_bytes)),
			term: Math.max(0, ...group.replicas.map(r => r.term)),
			present, needed, irreplaceable,
			// A leader keeps its role for an election timeout after it has lost its quorum.
			stopped: group.leader === null || voters.filter(node => replicas.has(node)).length < commit,
			survives: irreplaceable ? 0 : spare, // more failures of any voters; below 0: appends have stopped
			critical: present.length > commit && group.leader ? [group.leader] : present, // when none may fail
		};
	}).sort((a, b) => isOwn(a.log) - isOwn(b.log));
}

/** What a log with these rules survives from full health. */
export const survival = ({appends_survive: appends, elections_survive: elections, disks_may_be_lost: disks}) =>
	`appends survive ${many(appends, 'failure')}${appends > elections ? ' while the leader runs' : ''}, ` +
	`elections survive ${elections}, and acknowledged records survive ${many(disks, 'lost disk')}`;

/** The engine and the commit quorum. */
export const engineOf = ({engine, commit_quorum, voters}) => `${engine}, commit quorum ${commit_quorum} of ${voters}`;

/** True for Raft with majorities that is in force. So is a log without rules. */
export const isPlain = rules => !rules ||
	(rules.engine === 'raft' && rules.commit_quorum === Math.floor(rules.voters / 2) + 1 && rules.in_force);

/** Rates between looks. */
export class Pace {
	constructor() {
		this.looks = []; // {ms, groups: Map of group to {end, log_bytes}, cores: Map}
		this.rates = new Map();
	}

	/** Take in a picture. */
	note(taken_ms, partitions, status) {
		const newest = this.looks.at(-1);

		if (newest && taken_ms <= newest.ms)
			return;
		this.looks.push({
			ms: taken_ms,
			groups: new Map(partitions.map(p => [p.group, {end: p.end, log_bytes: p.log_bytes}])),
			cores: new Map(status.nodes.flatMap(node => node.cores.map(
				core => [`${node.node}.${core.core}`, core.acked_records]))),
		});
		while (this.looks.length > 2 && taken_ms - this.looks[1].ms >= WINDOW_MS)
			this.looks.shift();
		this.work(partitions);
	}

	work(partitions) {
		const [first, last] = [this.looks[0], this.looks.at(-1)];
		const seconds = (last.ms - first.ms) / 1000;

		for (const {group} of seconds ? partitions : []) {
			const [before, now] = [first.groups.get(group), last.groups.get(group)];

			if (!before)
				continue;
			const records = Math.max(0, now.end - before.end) / seconds;
			const grown = (now.log_bytes - before.log_bytes) / seconds;

			// What retention gives up makes it smaller: the rate from before stands.
			this.rates.set(group, {records, bytes: grown >= 0 ? grown : this.rates.get(group)?.bytes ?? 0});
		}
	}

	/** Records and bytes a second; null: not known yet. */
	of(group) {
		return this.rates.get(group) ?? null;
	}

	total(partitions) {
		const known = partitions.map(p => this.of(p.group)).filter(Boolean);

		return known.length ? {records: known.reduce((sum, r) => sum + r.records, 0),
				       bytes: known.reduce((sum, r) => sum + r.bytes, 0)} : null;
	}

	/** Records that a core has acknowledged since the oldest look, and before that to tell idle ones apart. */
	acked(core) {
		const [first, last] = [this.looks[0]?.cores.get(core) ?? 0, this.looks.at(-1)?.cores.get(core) ?? 0];

		return [Math.max(0, last - first), last];
	}
}
