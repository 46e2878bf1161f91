package view

import (
	"strings"
	"testing"
)

// FuzzForeignBytes renders untrusted bytes into an HTML page. They must not inject a tag or an
// attribute, or make the page larger than 64 KB.
func FuzzForeignBytes(f *testing.F) {
	for _, seed := range []string{
		`"><script>`, "\xff\x00", "a\u202eb", strings.Repeat("[", 400) + strings.Repeat("]", 400), strings.Repeat(`"`, 50000),
	} {
		f.Add([]byte(seed))
	}
	render := func(b []byte) (page string, marks int) {
		_, dump := Dump(b)
		page = (&Page{Title: string(b), Sections: []Section{
			{Code: "." + dump, Facts: []Fact{{"data", Data(b, 300)}, {"text", Text(string(b))}}}, Act("a", "A", "").Confirmed(string(b)),
		}}).HTML()
		return page, strings.Count(page, "<") + strings.Count(page, `"`)
	}
	_, want := render([]byte("plain"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if page, got := render(b); got != want || len(page) > 64<<10 || strings.Contains(page, "\u202e") {
			t.Errorf("%d brackets and quotes, want %d, in %d bytes: %.2000s", got, want, len(page), page)
		}
	})
}
