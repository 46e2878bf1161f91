package view

import (
	"strings"
	"testing"
)

func TestLinksHaveNoScheme(t *testing.T) {
	for address, want := range map[string]int{
		"/topic?name=a": 4, "?skip=1": 4, "javascript:f()": 0, " JavaScript:f()": 0, "data:text/html,a": 0,
	} {
		html := Section{
			Links: []Link{{URL: address}},
			Table: &Table{Rows: []Row{{{URL: address}}}, Range: "2 to 2 of 3", Previous: address, Next: address},
		}.HTML()
		if got := strings.Count(html, "href="); got != want {
			t.Errorf("%q is in %d links, want %d: %s", address, got, want, html)
		}
	}
}
