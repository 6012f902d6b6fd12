// @ts-check
// Builds elements. A string always becomes text, and never HTML.

/**
 * @template {keyof HTMLElementTagNameMap} Name
 * @param {Name} name
 * @param {Partial<HTMLElementTagNameMap[Name]>} properties
 * @param {(Node | string)[]} children
 * @returns {HTMLElementTagNameMap[Name]}
 */
export function element(name, properties = {}, ...children) {
  const made = document.createElement(name);
  Object.assign(made, properties);
  made.append(...children);
  return made;
}

/**
 * A message of the daemon, with what it has between backticks shown as code.
 * @param {string} text
 */
export function prose(text) {
  const parts = text.split('`');
  return parts.length % 2 ? parts.map((part, index) => (index % 2 ? element('code', {}, part) : part)) : [text];
}

/**
 * @param {number} count
 * @param {string} noun
 */
export const plural = (count, noun) => `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
