// Makes and updates elements. Text only ever becomes text nodes and attributes, so keys and values cannot become HTML.

const SVG = 'http://www.w3.org/2000/svg';
const svgNames = new Set(['svg', 'path']);

/** Returns the element with this id. */
export const byId = id => document.getElementById(id);

/** Makes an element. Attributes that are null, undefined or false are left out; so are such children. */
export function el(name, attributes, ...children) {
  const made = svgNames.has(name) ? document.createElementNS(SVG, name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (value !== null && value !== undefined && value !== false) made.setAttribute(key, value === true ? '' : value);
  }
  made.append(...children.flat(9).filter(child => child !== null && child !== undefined && child !== false));
  return made;
}

/** Makes the element show these children. Elements that did not change stay, so that focus, selection and scroll position survive. */
export function show(parent, ...children) {
  const wanted = el('div', null, ...children);
  updateChildren(parent, [...wanted.childNodes]);
}

function updateChildren(parent, wanted) {
  const present = [...parent.childNodes].filter(node => !node.hasAttribute?.('data-guest')); // a guest places and draws itself
  wanted.forEach((node, at) => {
    const old = present[at];
    if (!old) parent.append(node);
    else if (old.nodeName !== node.nodeName || old.id !== node.id) old.replaceWith(node);
    else if (node.nodeType === Node.TEXT_NODE) {
      if (old.data !== node.data) old.data = node.data;
    } else update(old, node);
  });
  for (const old of present.slice(wanted.length)) old.remove();
}

function update(old, wanted) {
  for (const { name } of [...old.attributes]) if (!wanted.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of wanted.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  updateChildren(old, [...wanted.childNodes]);
}
