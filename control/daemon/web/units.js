/*
 * Figures for people. A measurement has three significant digits, and a size or a duration that was
 * rounded begins with "≈". A setting is exact. The unit follows a narrow space that never breaks.
 */
const SPACE = '\u202f';
const SIZES = [[2 ** 40, 'TiB'], [2 ** 30, 'GiB'], [2 ** 20, 'MiB'], [1024, 'KiB'], [1, 'B']];
const TIMES = [[86400000, 'd'], [3600000, 'h'], [60000, 'min'], [1000, 's'], [1, 'ms']];

const marked = (text, isExact) => isExact ? text : `≈${SPACE}${text}`;

function digits(value) {
	const places = value >= 100 || value === 0 ? 0 : value >= 10 ? 1 : 2;

	return value.toFixed(places);
}

function scaled(value, step, units) {
	let unit = 0;

	while (unit < units.length - 1 && value >= step * 0.9995) {
		value /= step;
		unit++;
	}
	return (unit === 0 ? String(Math.round(value)) : digits(value)) + (units[unit] && SPACE) + units[unit];
}

/** 183012: "183 k". */
export const count = value => scaled(value, 1000, ['', 'k', 'M', 'G']);
/** 183012: "183,012". */
export const whole = value => value.toLocaleString('en');

/** 1536: "1.50 KiB"; 1537: "≈ 1.50 KiB". */
export function bytes(value) {
	const text = scaled(value, 1024, SIZES.map(([, unit]) => unit).reverse());
	const [factor] = SIZES.find(([, unit]) => text.endsWith(unit));

	return marked(text, parseFloat(text) * factor === value);
}

/** Without noughts behind the point: "10.0 GiB" is "10 GiB"; for what does not change all the time. */
export const short = text => text.replace(/(\.\d*?)0+(?=\D|$)/, (_, kept) => kept === '.' ? '' : kept);
export const size = value => short(bytes(value));

/** Microseconds. */
export function micros(value) {
	if (value < 999.5)
		return digits(value) + SPACE + 'µs';
	return value < 999500 ? digits(value / 1000) + SPACE + 'ms' : digits(value / 1e6) + SPACE + 's';
}

/** Seconds: "47 h", "≈ 3 d". The unit fits at least twice, so 36 hours are never "2 d". */
export function span(seconds) {
	const [ms, unit] = TIMES.find(([least]) => seconds * 1000 >= Math.max(2 * least, 2000)) ?? TIMES[3];
	const amount = seconds * 1000 / ms;

	return marked(Math.round(amount) + SPACE + unit, Number.isInteger(amount));
}

function exact(value, units) {
	const [factor, unit] = units.find(([one]) => value % one === 0);

	return `${value / factor} ${unit}`;
}

/** A setting in the largest unit that leaves no remainder, as the CLI and the API accept it: "500 MiB", "36 h". */
export const exactSize = value => exact(value, SIZES);
export const exactTime = ms => exact(ms, TIMES);

export const clock = ms => new Date(ms).toLocaleTimeString('en-GB');
/** A local time with its offset, as the CLI's --at and --since take it: "2026-01-31 12:00:00 +01:00". */
export function dateTime(ms) {
	const when = new Date(ms), east = -when.getTimezoneOffset();
	const shifted = new Date(when.getTime() + east * 60000).toISOString().slice(0, 19);

	return `${shifted.replace('T', ' ')} ${east < 0 ? '-' : '+'}${new Date(Math.abs(east) * 60000).toISOString().slice(11, 16)}`;
}

/** The CLI takes a time without a date as today's, so other days get their date. */
export const shortTime = ms => new Date(ms).toDateString() === new Date().toDateString() ? clock(ms) : dateTime(ms);
/** Nodes: "1, 2 and 5". */
export const list = items => new Intl.ListFormat('en-GB').format(items.map(String));
/** Three names at most: "a, b and 7 more". */
export const naming = names => names.length > 3 ? [...names.slice(0, 2), `${names.length - 2} more`] : names;
/** Nodes: "1, 2 or 5". */
export const either = items => new Intl.ListFormat('en-GB', {type: 'disjunction'}).format(items.map(String));
/** (1, "node"): "1 node"; (2, "node"): "2 nodes". */
export const many = (number, word) => `${whole(number)} ${word}${number === 1 ? '' : 's'}`;
/** "node 1 is away": "Node 1 is away."; for texts that other programs wrote. A name, such as "events/0" or "user:ada", stays as it is. */
export function sentence(text) {
	const begun = /^[a-z]+[,:]? /.test(text) ? text[0].toUpperCase() + text.slice(1) : text;

	return begun + (/[.?!]$/.test(text) ? '' : '.');
}
