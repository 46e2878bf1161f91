// Package view turns the console's pages into HTML.
//
// A page is data: sections with facts, tables and forms. All of it is plain text, and gomponents escapes it, so no caller can
// make markup. Texts are cut and tables are paged here, which bounds the size of a page.
//
// Where things are:
//
//	page.go       pages, sections and forms
//	cell.go       values in tables and facts
//	table.go      tables and paging
//	arrange.go    filters and sorting
//	picture.go    the picture of the cluster
//	text.go       foreign bytes, numbers and times as text
//	html_*.go     the HTML of all these
//	static.go     serves static/
//	static/       style, icon, and the script for live sections
package view
