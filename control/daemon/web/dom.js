/*
 * Elements, made and kept. A part of the page is made anew from the data at every look and morphed
 * into what stands there: what did not change is not touched, so focus, selection and scrolling stay.
 *
 * Styles are set through the object model alone, since the page's policy forbids style attributes.
 */
const SVG = new Set(['svg', 'rect', 'circle', 'path', 'g', 'line']);

function setAttributes(node, attributes) {
	for (const [name, value] of Object.entries(attributes)) {
		if (value === undefined || value === null || value === false)
			continue;
		if (name === 'style') {
			for (const [property, wanted] of Object.entries(value))
				node.style.setProperty(property, wanted);
		} else {
			node.setAttribute(name, value === true ? '' : value);
		}
	}
}

/** An element. `attributes`: {class, 'data-key', style: {'--share': 3}}; children: nodes, texts, lists, null. */
export function h(tag, attributes, ...children) {
	const node = SVG.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag)
				  : document.createElement(tag);

	setAttributes(node, attributes ?? {});
	node.append(...children.flat(Infinity).filter(child => child !== null && child !== undefined &&
						      child !== false));
	return node;
}

const keyOf = node => node.dataset?.key;

function isAlike(present, wanted) {
	return present.nodeName === wanted.nodeName && keyOf(present) === keyOf(wanted);
}

function morphAttributes(present, wanted) {
	for (const {name} of [...present.attributes]) {
		if (name !== 'style' && name !== 'open' && !wanted.hasAttribute(name)) // the user opens <details>
			present.removeAttribute(name);
	}
	for (const {name, value} of wanted.attributes) {
		if (name !== 'style' && present.getAttribute(name) !== value)
			present.setAttribute(name, value);
	}
	if (present.style.cssText !== wanted.style.cssText)
		present.style.cssText = wanted.style.cssText;
}

function morph(present, wanted) {
	if (present.nodeType === Node.TEXT_NODE) {
		if (present.nodeValue !== wanted.nodeValue)
			present.nodeValue = wanted.nodeValue;
		return;
	}
	morphAttributes(present, wanted);
	fill(present, ...wanted.childNodes);
}

/**
 * A child for fill that is made only when its stamp, a string, differs from that of the child that
 * stands there: what long tables are made of.
 */
export const kept = (key, stamp, make) => ({key, stamp, make});

/* The node that a wanted child is; `mine`: what stands for it now, or undefined. */
function nodeOf(given, mine) {
	if (!given.make)
		return given instanceof Node ? given : document.createTextNode(given);
	if (mine?.stamp === given.stamp)
		return mine;
	const made = given.make();

	made.dataset.key = given.key;
	made.stamp = given.stamp;
	return made;
}

/**
 * Make these (nodes, texts, kept ones, lists, null) the children of a node. Elements with data-key
 * keep their identity when they move.
 */
export function fill(parent, ...wanted) {
	const known = new Map();
	let at = parent.firstChild;

	for (const child of parent.children) {
		if (keyOf(child))
			known.set(keyOf(child), child);
	}
	for (const given of wanted.flat(Infinity).filter(Boolean)) {
		const mine = known.get(given.key ?? keyOf(given));
		const child = nodeOf(given, mine);

		if (mine && mine !== at)
			parent.insertBefore(mine, at);
		if (mine || (at && isAlike(at, child))) {
			at = mine ?? at;
			if (at !== child)
				morph(at, child);
			at.stamp = child.stamp;
			at = at.nextSibling;
		} else {
			parent.insertBefore(child, at);
		}
	}
	while (at) {
		const next = at.nextSibling;

		at.remove();
		at = next;
	}
}

export const byId = id => document.getElementById(id);
