'use strict';

/** @type {Page | undefined} It is global for the browser tests. */
let page;

/** @param {string} base64 */
function decode(base64) {
  if (Uint8Array.fromBase64) return Uint8Array.fromBase64(base64);
  const text = atob(base64);
  const all = new Uint8Array(text.length);
  for (let i = 0; i < all.length; i++) all[i] = text.charCodeAt(i);
  return all;
}

// Starts the simulator, which is a Go program compiled to WebAssembly. It comes as a script, because a page
// that was opened from a file can't fetch other files.
async function startSimulator() {
  const ready = new Promise((resolve) => { globalThis.paxosReady = resolve; });
  const packed = decode(globalThis.paxosWasm);
  globalThis.paxosWasm = ''; // frees some megabytes
  const code = new Response(new Blob([packed]).stream().pipeThrough(new DecompressionStream('gzip')), { headers: { 'Content-Type': 'application/wasm' } });
  const go = new Go();
  const { instance } = await WebAssembly.instantiateStreaming(code, go.importObject);
  go.run(instance).then(() => {
    page = undefined;
    say('The simulator has stopped. Load the page again. If that does not help, remove what comes after # in its address.', true);
  });
  await ready;
}

/**
 * Moves the page on with each frame of the browser, for as long as the simulator runs.
 * @param {number} before the time of the last frame, in milliseconds
 */
function animate(before) {
  requestAnimationFrame((now) => {
    if (!page) return;
    animate(now); // first, so that an error does not stop the page
    page.tick(Math.min(0.1, Math.max(0, now - before) / 1000));
  });
}

startSimulator().then(() => {
  page = new Page();
  connectControls(page);
  page.followAddress();
  animate(performance.now());
}).catch((error) => {
  say(`The simulator did not start: ${reasonOf(error)}. It needs a browser with WebAssembly, and its files beside this page.`, true);
}).finally(() => $('loading').remove());
