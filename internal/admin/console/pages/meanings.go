package pages

import (
	_ "embed"
	"strings"
)

//go:embed meanings.txt
var meanings string

// meaning returns the description of a topic setting, or of the broker setting that provides its
// default. It returns "" for other settings.
func meaning(key string) string {
	_, rest, _ := strings.Cut(meanings, "\n"+strings.TrimPrefix(key, "log.")+": ")
	line, _, _ := strings.Cut(rest, "\n")
	return line
}
