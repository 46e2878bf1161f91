package properties

import (
	"maps"
	"testing"
	"unicode/utf8"
)

func TestWithoutKeepsCommentsAndOtherEntries(t *testing.T) {
	got, err := Without([]byte("\xef\xbb\xbf# one\r\na=1,\\\r\n  2\r\n\r\n# two\r\nb : 3\r\na=4"),
		func(key string) bool { return key == "a" })
	if want := "# one\n\n# two\nb : 3\n\n"; got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// FuzzEdit: replacing one entry changes no other.
func FuzzEdit(f *testing.F) {
	f.Add([]byte("a=1\\\n 2\nb=open\\"), "a", " C:\\x\n\tü😀")
	f.Add([]byte("b=\xe4\r\\\r#c\ra"), "#a b=", "=")
	f.Fuzz(func(t *testing.T, data []byte, key, value string) {
		want, err := Parse(data)
		if err != nil || !utf8.ValidString(key) || !utf8.ValidString(value) {
			return
		}
		rest, err := Without(data, func(k string) bool { return k == key })
		if err != nil {
			t.Fatal(err)
		}
		got, err := Parse([]byte("#\n" + rest + Line(key, value)))
		want[key] = value
		// Ignore the empty key, which results from a lone backslash at the end of a file.
		delete(want, "")
		delete(got, "")
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}
