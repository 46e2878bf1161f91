// Package view renders the console's pages as HTML, and serves their style sheet and script.
//
// A Page is plain data: sections with facts (labelled figures), tables and forms. All strings are
// plain text that gomponents escapes, so callers cannot inject markup. This package also truncates
// texts and paginates tables, which bounds the size of a page. A live section has an id, by which
// the script replaces its content when the server sends an update.
package view
