/*
 * What comes in, over the last minutes: two uPlot charts that are made again when the colours change.
 */
import {byId, fill, h} from './dom.js';
import {bytes, clock, count, short, size} from './units.js';

const LONGEST_S = 300;
const SHORTEST_S = 60;
const HEIGHT = 140;
const AXIS = 62;
const BINARY = Array.from({length: 50}, (_, power) => 2 ** power); // steps of an axis of bytes
const DECIMAL = Array.from({length: 30}, (_, step) => [1, 2, 5][step % 3] * 10 ** Math.floor(step / 3)); // and of whole records

const samples = {times: [], records: [], bytes: []};
let charts = [];

function colour(name) {
	return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

/* light-dark() is resolved only in a property of its own. */
function resolved(name) {
	const probe = h('span', {style: {color: `var(--${name})`}});

	document.body.append(probe);
	const value = getComputedStyle(probe).color;

	probe.remove();
	return value;
}

/* The time that is shown: all there is, up to some minutes. */
function frame() {
	const now_s = Date.now() / 1000;

	return [Math.max(now_s - LONGEST_S, Math.min(samples.times[0] ?? now_s, now_s - SHORTEST_S)), now_s];
}

/* A round top with room above, so that the axis does not jump at every look. */
function top(most, base) {
	const power = base ** Math.floor(Math.log(Math.max(most, 1) * 1.1) / Math.log(base));

	return power * (base === 2 ? 2 : [1.5, 2, 3, 5, 7.5, 10].find(step => step * power >= most * 1.1));
}

function options(target, {format, base, incrs}, series) {
	const grid = {stroke: resolved('line'), width: 1};
	const font = `11px ${colour('font')}`;
	const axis = {stroke: resolved('quiet'), font, grid, ticks: {show: false}};

	return {
		width: target.clientWidth, height: HEIGHT,
		legend: {show: false}, cursor: {show: false},
		padding: [6, 0, 0, 0],
		scales: {
			x: {range: frame},
			y: {range: (_, __, most) => [0, top(most ?? 0, base)]},
		},
		axes: [
			{...axis, grid: {show: false}, size: 22, space: 70, align: 1,
			 values: (_, splits) => splits.map(at => clock(at * 1000))},
			{...axis, side: 1, size: AXIS, space: 34, incrs, values: (_, splits) => splits.map(format)},
		],
		series: [{}, {stroke: resolved(series), fill: resolved(`${series}-wash`), width: 1.5, points: {show: false}}],
	};
}

export function draw() {
	charts.forEach(chart => chart.destroy());
	charts = Object.entries({
		records: {format: value => short(count(value)), base: 10, incrs: DECIMAL},
		bytes: {format: size, base: 2, incrs: BINARY},
	}).map(([name, axis]) => {
		const target = byId(`${name}-chart`);

		return new window.uPlot(options(target, axis, 'flow'), [samples.times, samples[name]], target);
	});
}

/** @param rate  {records, bytes}; null: a gap. */
export function note(rate) {
	const now_s = Date.now() / 1000;

	samples.times.push(now_s);
	samples.records.push(rate && rate.records);
	samples.bytes.push(rate && rate.bytes);
	while (samples.times[0] < now_s - LONGEST_S - 5)
		Object.values(samples).forEach(values => values.shift());
	if (!byId('records-chart').clientWidth)
		return; // another view is open
	charts[0]?.setData([samples.times, samples.records]);
	charts[1]?.setData([samples.times, samples.bytes]);
	fill(byId('records-now'), 'Records a second', h('strong', {}, rate ? count(rate.records) : '–'));
	fill(byId('bytes-now'), 'Bytes a second, on each replica\'s disk', h('strong', {}, rate ? bytes(rate.bytes) : '–'));
}

export function begin() {
	draw();
	matchMedia('(prefers-color-scheme: dark)').addEventListener('change', draw);
	new ResizeObserver(() => charts.forEach(chart => {
		const width = chart.root.parentElement.clientWidth;

		if (width && width !== chart.width)
			chart.setSize({width, height: HEIGHT});
	})).observe(byId('records-chart'));
}
