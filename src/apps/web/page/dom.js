/**
 * Renders an element tree, changing only what differs from the previous one. Focus is preserved, and screen readers do
 * not announce unchanged content. Text is never parsed as HTML.
 */

/**
 * @typedef {{ tag: string, props: Record<string, unknown>, children: readonly Part[] }} Element_
 * @typedef {Element_ | string} Part
 * @typedef {Part | number | null | undefined | false | readonly Child[]} Child
 */

/**
 * `props` holds attributes and handlers such as `onclick`. An element with a `key` keeps its identity when it moves.
 *
 * @param {string} tag
 * @param {Record<string, unknown> | null} [props]
 * @param {...Child} children
 * @returns {Element_}
 */
export function h(tag, props, ...children) {
  return { tag, props: props ?? {}, children: flat(children) };
}

/** @param {readonly Child[]} children @returns {Part[]} */
function flat(children) {
  return children.flatMap((child) => {
    if (child === null || child === undefined || child === false || child === '') return [];
    if (Array.isArray(child)) return flat(child);
    return [typeof child === 'number' ? String(child) : /** @type {Part} */ (child)];
  });
}

/** Keys of the rendered elements. @type {WeakMap<Node, string>} */
const keys = new WeakMap();

/**
 * @param {Element} parent
 * @param {...Child} children
 */
export function draw(parent, ...children) {
  const old = [...parent.childNodes];
  /** @type {Map<string, Node>} */
  const keyed = new Map(old.flatMap((node) => (keys.has(node) ? [[keys.get(node) ?? '', node]] : [])));
  const free = old.filter((node) => !keys.has(node));
  let at = parent.firstChild;
  for (const part of flat(children)) {
    const node = reuse(part, keyed, free) ?? create(part);
    if (node === at) at = at.nextSibling;
    else parent.insertBefore(node, at);
    if (typeof part === 'string') {
      if (node.nodeValue !== part) node.nodeValue = part;
    } else update(/** @type {HTMLElement} */ (node), part);
  }
  while (at !== null) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}

/**
 * Finds an existing DOM node for this part and removes it from the pool.
 *
 * @param {Part} part
 * @param {Map<string, Node>} keyed
 * @param {Node[]} free
 * @returns {Node | undefined}
 */
function reuse(part, keyed, free) {
  const name = typeof part === 'string' ? '#text' : part.tag.toUpperCase();
  if (typeof part !== 'string' && part.props['key'] !== undefined) {
    const key = String(part.props['key']);
    const found = keyed.get(key);
    keyed.delete(key);
    return found?.nodeName === name ? found : undefined;
  }
  const index = free.findIndex((node) => node.nodeName === name);
  return index < 0 ? undefined : free.splice(index, 1)[0];
}

/** @param {Part} part @returns {Node} */
function create(part) {
  if (typeof part === 'string') return document.createTextNode(part);
  const element = document.createElement(part.tag);
  if (part.props['key'] !== undefined) keys.set(element, String(part.props['key']));
  return element;
}

/** @param {HTMLElement} element @param {Element_} part */
function update(element, { props, children }) {
  const wanted = Object.entries(props).filter(
    ([name, value]) => name !== 'key' && value !== false && value !== undefined,
  );
  for (const [name, value] of wanted) {
    if (typeof value === 'function') Object.assign(element, { [name]: value });
    else if (name === 'style') Object.assign(element.style, value);
    else if (element.getAttribute(name) !== textOf(value)) element.setAttribute(name, textOf(value));
  }
  if (!('onclick' in props)) element.onclick = null;
  const names = new Set(wanted.map(([name]) => name));
  for (const { name } of [...element.attributes]) {
    // An element that the user has expanded stays open.
    if (!names.has(name) && name !== 'open' && name !== 'style') element.removeAttribute(name);
  }
  draw(element, ...children);
}

/** @param {unknown} value */
function textOf(value) {
  return value === true ? '' : String(value);
}
