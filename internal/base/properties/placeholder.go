package properties

import (
	"regexp"
	"strings"
	"sync"
)

// A placeholder stands for a value that a provider, a shell or a template should have filled in. As a password it is known to
// everybody who has seen the template. But a random password may have the same characters, so a secret has a placeholder only if
//
//   - it is nothing but one: ${name}, ${name:...}, Kubernetes' $(NAME), or {{ name }}; or
//   - it contains one whose name is no accident: ${ADMIN_PASSWORD}, ${admin.password}, ${file:/run/secrets:admin}.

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

// HiddenPlaceholder is shown for a placeholder that may be a password after all.
const HiddenPlaceholder = "${...}"

// Placeholder finds a placeholder in a secret. shown may be printed: it has no default value, and no name that could be a part of a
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

// AnyPlaceholder finds a placeholder in a text that is no secret, and so has none by accident.
func AnyPlaceholder(text string) (placeholder string, found bool) {
	if !strings.ContainsAny(text, "${") {
		return "", false
	}
	placeholder = placeholders().any.FindString(text)
	return placeholder, placeholder != ""
}
