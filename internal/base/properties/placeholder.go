package properties

import (
	"regexp"
	"strings"
	"sync"
)

// placeholderPatterns recognize placeholders: markers that a config provider, a shell or a template
// should have replaced with a value. A placeholder that is left in a password is known to everybody
// who has seen the template. But a random password may contain similar characters by chance, so a
// secret counts as unreplaced in only two cases:
//
//   - The whole secret is a placeholder: ${name}, ${name:...}, Kubernetes' $(NAME), or {{ name }}.
//   - The secret contains a placeholder that looks like an environment variable, a property or a
//     config provider's reference: ${ADMIN_PASSWORD}, ${admin.password},
//     ${file:/run/secrets:admin}.

type placeholderPatterns struct{ any, whole, named *regexp.Regexp }

var placeholders = sync.OnceValue(func() placeholderPatterns {
	const (
		dollar    = `\$\{[A-Za-z_][\w.-]*(?:[:?=][^}]*)?\}`
		pod       = `\$\([A-Z_][A-Z0-9_]+\)`
		template  = `\$?\{\{(?:-? +[^{}]+|\w*\.[\w.]+ *)\}\}`
		name      = `(?:[A-Z][A-Z_]{3}[A-Z0-9_]*|[A-Z0-9]{2,}(?:_[A-Z0-9]+)+|[a-z]{2,}(?:[._-][a-z0-9]{2,})+|[\w.-]*(?i:password|secret)[\w.-]*)`
		providers = `(?:file|env|dir|directory|secrets?|vault|securepass|strimzi[a-z]+):[^}]+|[a-z]{2,}:/[^}]*:[^}]+`
	)
	return placeholderPatterns{
		any:   regexp.MustCompile(dollar + `|` + pod + `|` + template),
		whole: regexp.MustCompile(`^(?:` + dollar + `|` + pod + `|` + template + `)$`),
		named: regexp.MustCompile(`\$\{(?:(` + name + `)(?::?[-?=][^}]*|:[^}]*)?|` + providers + `)\}|\$\((` + name + `)\)`),
	}
})

// HiddenPlaceholder is printed instead of text that looks like a placeholder but could be a real
// password.
const HiddenPlaceholder = "${...}"

// Placeholder looks for an unreplaced placeholder, such as ${PASSWORD}, in a secret. The returned
// text is safe to print: it omits any default value, and any name that could be part of a real
// password.
func Placeholder(secret string) (shown string, found bool) {
	if !strings.ContainsAny(secret, "${") {
		return "", false
	}
	m := placeholders().named.FindStringSubmatch(secret)
	switch {
	case m == nil:
		return HiddenPlaceholder, placeholders().whole.MatchString(strings.TrimSpace(secret))
	case m[1] != "":
		return "${" + m[1] + "}", true
	}
	shown, _, hasDefault := strings.Cut(m[0], ":-")
	if hasDefault {
		shown += "}"
	}
	return shown, true
}

// AnyPlaceholder returns the first unreplaced placeholder, such as ${name}, in text. Do not use it
// for secrets: it accepts any name, so a random password could match by chance.
func AnyPlaceholder(text string) (placeholder string, found bool) {
	if !strings.ContainsAny(text, "${") {
		return "", false
	}
	placeholder = placeholders().any.FindString(text)
	return placeholder, placeholder != ""
}
