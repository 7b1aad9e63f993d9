// Builds and updates elements, for the console and for /docs. Text always becomes text nodes, so
// nothing in a reply can become markup.

const SVG_TAGS = new Set(["svg", "g", "path", "rect", "pattern"]);

/**
 * `el("a.link", {href}, "text", child)`. Arrays are flattened; null and false are left out.
 * The object has properties for HTML and attributes for SVG. Its `key` names the element among
 * its siblings, for `patch`.
 */
export function el(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const isSVG = SVG_TAGS.has(tag);
  const element = isSVG
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  const { key = "", ...fields } = children[0]?.constructor === Object ? children.shift() : {};
  element.identity = [tag, classes[0], key].join();
  element.handlers = Object.keys(fields).filter((name) => name.startsWith("on"));
  for (const [name, value] of Object.entries(fields)) {
    if (value == null) continue;
    if (isSVG) element.setAttribute(name, value);
    else element[name] = value;
  }
  // A class can come from a reply, and may then have spaces.
  if (classes.length > 0) element.setAttribute("class", classes.join(" "));
  element.append(...children.flat(Infinity).filter((child) => child != null && child !== false));
  return element;
}

/**
 * Gives `parent` these children. Elements and texts that are there already stay, and so do the
 * focus, the selection and the scroll positions.
 */
export function patch(parent, ...children) {
  const focused = document.activeElement;
  patchChildren(parent, el("div", children));
  if (focused?.isConnected && focused !== document.activeElement) {
    focused.focus({ preventScroll: true });
  }
}

function patchChildren(parent, model) {
  const unused = Map.groupBy(parent.childNodes, (child) => child.identity ?? child.nodeName);
  const children = [...model.childNodes].map((next) => {
    const old = unused.get(next.identity ?? next.nodeName)?.shift();
    if (old) patchNode(old, next);
    return old ?? next;
  });
  for (const child of [...unused.values()].flat()) child.remove();
  let place = parent.firstChild;
  for (const child of children) {
    if (child === place) place = place.nextSibling;
    else parent.insertBefore(child, place);
  }
}

function patchNode(node, model) {
  if (node instanceof Text) {
    if (node.data !== model.data) node.data = model.data;
    return;
  }
  for (const name of node.getAttributeNames()) {
    // The user opens and closes `details`.
    if (!model.hasAttribute(name) && name !== "open") node.removeAttribute(name);
  }
  for (const { name, value } of model.attributes) {
    if (node.getAttribute(name) === value) continue;
    // The Content-Security-Policy allows styles as a property only.
    if (name === "style") node.style = value;
    else node.setAttribute(name, value);
  }
  for (const name of [...node.handlers, ...model.handlers]) node[name] = model[name];
  node.handlers = model.handlers;
  const { value } = model;
  patchChildren(node, model);
  if (node.matches("input:not([type=password]), select") && node !== document.activeElement) {
    node.value = value;
  }
}

/** The clipboard needs https or localhost. Elsewhere the text is left selected. */
export function copyText(element) {
  getSelection().selectAllChildren(element);
  navigator.clipboard?.writeText(element.textContent).catch(() => {});
}
