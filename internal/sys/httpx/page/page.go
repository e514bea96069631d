package page

import "embed"

// Files are the files of the page. Its first file is index.html.
//
//go:embed *.html *.css *.js
var Files embed.FS

// Style and Script are what all pages of the project share.
var (
	//go:embed base.css
	Style string
	//go:embed base.js
	Script string
)
