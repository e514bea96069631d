//go:build integration

// Package chromium drives a headless Chromium with chromedp, for tests of web pages.
//
//   - chromium.go: find, start and stop the browser;
//   - page.go: what a test does with a page: evaluate, click, type, take a picture.
//
// The browser is the program that $CHROMIUM names, or the first one on PATH with a usual name. It
// has an empty profile, and can reach only addresses of this host.
package chromium
