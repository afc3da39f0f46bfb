/*
 * A part of a view that shows the answer to one request. After a failure the last answer stays,
 * below a warning. A refused request is not repeated during a visit: it would fill the audit log.
 */
import {get, Problem} from './api.js';
import {byId, fill, h} from './dom.js';
import {route} from './route.js';
import {sentence} from './units.js';

/** @param pauseMs  is given an answer, and says how long to wait before asking again. */
export function panel(id, pathOf, draw, pauseMs = () => 0) {
	let visit = {}; // {route, path, answer, problem, due_ms}

	function show() {
		const {answer, problem} = visit;

		fill(byId(id), problem && h('p', {class: 'problem'}, answer && 'These rows are old. ', sentence(`${problem.title}: ${problem.message}`)),
		     answer ? draw(answer) : !problem && h('p', {class: 'empty'}, 'Asking the cluster…'));
	}

	async function look() {
		if (visit.route !== route) {
			visit = {route, path: pathOf(), answer: visit.path === pathOf() && visit.answer, due_ms: 0};
			show();
		}
		const mine = visit;

		if (document.hidden || performance.now() < mine.due_ms)
			return;
		mine.due_ms = Infinity;
		try {
			mine.answer = await get(mine.path);
			Object.assign(mine, {problem: null, due_ms: performance.now() + pauseMs(mine.answer)});
		} catch (error) {
			if (!(error instanceof Problem))
				throw error;
			Object.assign(mine, {problem: error, answer: ![403, 404].includes(error.status) && mine.answer,
					     due_ms: error.status === 403 ? Infinity : 0});
		}
		if (mine.route === route)
			show();
	}

	return {look, show};
}
