'use strict';

// What the parts of the stage share: SVG, and the search for a free place.

/** @returns {number} how much larger than usual everything is drawn; see play.css */
const scale = () => parseFloat(getComputedStyle(document.documentElement).fontSize) / 10;

/**
 * @param {string} name
 * @param {Record<string, string | number>} attributes
 * @param {...(Node | string)} children
 */
function svg(name, attributes = {}, ...children) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, String(value));
  e.append(...children);
  return e;
}

/** @type {(e: HTMLElement) => Size} */
const sizeOf = (e) => ({ width: e.offsetWidth, height: e.offsetHeight });

/**
 * @param {HTMLElement} e
 * @param {Box} box
 */
function moveToBox(e, box) {
  e.style.transform = `translate(${Math.round(box.x - box.width / 2)}px, ${Math.round(box.y - box.height / 2)}px)`;
}

/** @type {(a: Box, b: Box) => boolean} */
const overlap = (a, b) => Math.abs(a.x - b.x) < (a.width + b.width) / 2 + 2 && Math.abs(a.y - b.y) < (a.height + b.height) / 2 + 2;

/** @type {Point[]} How far a box may move aside to avoid others, the shortest moves first. */
const detours = [];
for (let x = -30; x <= 30; x++) for (let y = -30; y <= 30; y++) detours.push({ x: 8 * x, y: 8 * y });
detours.sort((a, b) => Math.hypot(a.x, a.y) - Math.hypot(b.x, b.y));

// A Space hands out places on the stage that do not overlap.
class Space {
  /**
   * @param {Size} size of the stage
   * @param {Box[]} taken
   * @param {number} unit see scale
   */
  constructor(size, taken, unit = scale()) {
    this.size = size;
    this.taken = [...taken];
    this.unit = unit;
  }

  copy() { return new Space(this.size, this.taken, this.unit); }

  /** @param {Box} box */
  isFree(box) {
    const inside = Math.abs(2 * box.x - this.size.width) <= this.size.width - box.width && Math.abs(2 * box.y - this.size.height) <= this.size.height - box.height;
    return inside && !this.taken.some((other) => overlap(box, other));
  }

  /**
   * Takes the free place that is nearest to where a box should be, if there is one.
   * @param {Box} wanted
   * @param {Point} [last] the box's last detour, which it keeps for as long as it needs one, so that it does not jump about
   * @returns {(Box & {detour: Point}) | undefined}
   */
  take(wanted, last = detours[0]) {
    /** @type {(detour: Point) => Box} */
    const moved = ({ x, y }) => ({ x: wanted.x + x * this.unit, y: wanted.y + y * this.unit, width: wanted.width, height: wanted.height });
    /** @type {(detour: Point) => boolean} */
    const fits = (detour) => this.isFree(moved(detour));
    const detour = [detours[0], last].find(fits) ?? detours.find(fits);
    if (!detour) return undefined;
    const box = { ...moved(detour), detour };
    this.taken.push(box);
    return box;
  }
}
