package sasl

import (
	"maps"
	"slices"
	"strings"
)

// jaasQuoter escapes a text for quotes. It also hides "${" from config providers.
var jaasQuoter = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "${", `\044{`)

// FormatJAAS returns the value of sasl.jaas.config from which [ParseJAAS] reads m. It has the
// passwords of m.
func FormatJAAS(m LoginModule) string {
	words := []string{m.Class, "required"}
	for _, name := range slices.Sorted(maps.Keys(m.Options)) {
		words = append(words, name+`="`+jaasQuoter.Replace(m.Options[name])+`"`)
	}
	return strings.Join(words, " ") + ";"
}
