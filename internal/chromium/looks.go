package chromium

import (
	"fmt"
	"os"
	"path/filepath"
)

// CheckLooks shows the page in both themes, on a phone and on a desktop, and fails the test if it
// ignores the theme or is wider than the window. If TEST_PICTURES names a folder, it writes a
// picture of each look there, whose name begins with name.
func (p *Page) CheckLooks(name string) {
	p.t.Helper()
	for _, theme := range []string{"dark", "light"} {
		for _, width := range []int{390, 1280} {
			p.Prefer("prefers-color-scheme", theme)
			p.Size(width, 900)
			var got struct{ Red, Width int }
			p.Eval(`(async () => {
				for (const frame of [1, 2]) await new Promise(requestAnimationFrame);
				return {red: parseInt(getComputedStyle(document.body).backgroundColor.slice(4)), width: document.documentElement.scrollWidth};
			})()`, &got)
			if got.Red < 128 != (theme == "dark") || got.Width > width {
				p.t.Errorf("%s, %s, %d pixels wide: %+v", name, theme, width, got)
			}
			if dir := os.Getenv("TEST_PICTURES"); dir != "" {
				p.Picture(filepath.Join(dir, fmt.Sprintf("%s-%s-%d.png", name, theme, width)))
			}
		}
	}
}
