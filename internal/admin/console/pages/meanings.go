package pages

import (
	_ "embed"
	"strings"
)

//go:embed meanings.txt
var meanings string

// meaning explains a setting of topics, or the broker's default for it. It is empty for other settings.
func meaning(key string) string {
	_, rest, _ := strings.Cut(meanings, "\n"+strings.TrimPrefix(key, "log.")+": ")
	line, _, _ := strings.Cut(rest, "\n")
	return line
}
