'use strict';

// What the scripts of all web pages of the project share.

/**
 * Returns an element that the page is known to have.
 * @template {Element} [E=HTMLElement]
 * @param {string} id
 * @param {new () => E} [type] its class, if the caller needs more than an HTMLElement
 * @returns {E}
 */
function $(id, type) {
  const e = document.querySelector(`#${id}`);
  if (!(e instanceof (type ?? HTMLElement))) throw new Error(`the page has no such element #${id}`);
  return /** @type {E} */ (e);
}

/**
 * Returns an HTML element. Text is always text, never markup.
 * @template {keyof HTMLElementTagNameMap} Name
 * @param {Name} name
 * @param {Record<string, string | number | boolean | EventListener>} attributes a function under a name such as onclick handles that event
 * @param {...(Node | string | number)} children
 * @returns {HTMLElementTagNameMap[Name]}
 */
function element(name, attributes = {}, ...children) {
  const e = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'function') e.addEventListener(key.slice(2), value);
    else if (value === true) e.setAttribute(key, '');
    else if (value !== false) e.setAttribute(key, String(value));
  }
  e.append(...children.map((child) => (typeof child === 'number' ? String(child) : child)));
  return e;
}

/** @type {(error: unknown) => string} */
const reasonOf = (error) => (error instanceof Error ? error.message : String(error));

// The button that switches between light and dark. Without a choice the page follows the system.
{
  const root = document.documentElement;
  const system = matchMedia('(prefers-color-scheme: dark)');
  const button = $('theme');
  const dark = () => (root.dataset.theme ?? (system.matches ? 'dark' : 'light')) === 'dark';
  const label = () => {
    button.textContent = dark() ? 'Light' : 'Dark';
    button.setAttribute('aria-label', `Switch to the ${dark() ? 'light' : 'dark'} theme`);
  };
  /** @type {(use: (storage: Storage) => string | null | void) => string | null | void} */
  const kept = (use) => { try { return use(localStorage); } catch { return null; } }; // storage can be blocked

  const chosen = kept((s) => s.getItem('theme'));
  if (chosen === 'dark' || chosen === 'light') root.dataset.theme = chosen;
  button.addEventListener('click', () => {
    const theme = dark() ? 'light' : 'dark';
    root.dataset.theme = theme;
    kept((s) => s.setItem('theme', theme));
    label();
  });
  system.addEventListener('change', label);
  label();
}
