package zkshell

import (
	"strings"
	"testing"
)

func TestQuotesGroupWords(t *testing.T) {
	for line, want := range map[string][]string{
		"": nil, "  ": nil, "ls /": {"ls", "/"}, `create /a "two words" 'and more'`: {"create", "/a", "two words", "and more"},
		`set /a ""`: {"set", "/a", ""}, "  ls\t-s  /a ": {"ls", "-s", "/a"}, `set /a {"k":1}`: {"set", "/a", `{"k":1}`},
	} {
		got := splitWords(line)
		if strings.Join(got, "|") != strings.Join(want, "|") || len(got) != len(want) {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
	}
}
