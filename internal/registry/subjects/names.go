package subjects

import "strings"

// A context is a namespace for subjects. It is represented by the prefix of its subjects' names,
// such as ":.test:". Parameters named scope accept either a subject or a context.
const (
	DefaultContext = ""
	// GlobalContext holds the fallback config and mode for all contexts. It contains no schemas.
	GlobalContext = ":.__GLOBAL:"
	// AnyContext is a wildcard at the start of a subject prefix, which matches every context.
	AnyContext = ":*:"
)

const (
	contextStart     = ":."
	afterAllContexts = ":/" // sorts right after all names that begin with contextStart
)

// Canonical returns the form in which the name of a subject or context is stored. All other
// functions of this package expect that form.
func Canonical(scope string) string {
	for strings.HasPrefix(scope, ":.:") {
		scope = scope[len(":.:"):]
	}
	switch {
	case scope == contextStart:
		return DefaultContext
	case strings.HasPrefix(scope, contextStart) && !strings.Contains(scope[1:], ":"):
		return scope + ":"
	}
	return scope
}

// ContextOf returns the context prefix of a subject name, such as ":.ctx:" for ":.ctx:orders". An
// argument that is already a bare context is returned unchanged.
func ContextOf(scope string) string {
	if !strings.HasPrefix(scope, contextStart) {
		return DefaultContext
	}
	return scope[:strings.IndexByte(scope[1:], ':')+2]
}

// IsContext reports whether scope names a context and not a subject.
func IsContext(scope string) bool { return ContextOf(scope) == scope }

// ContextName returns the name of a context as the API shows it: ".test" for ":.test:", and "." for
// the default context.
func ContextName(context string) string {
	if context == DefaultContext {
		return "."
	}
	return strings.Trim(context, ":")
}

// ContextNamed is the inverse of ContextName. It accepts "test", ".test" and ":.test:". ok is false
// if the name contains any other colon.
func ContextNamed(name string) (context string, ok bool) {
	name = strings.TrimSuffix(strings.TrimPrefix(name, ":"), ":")
	return Canonical(contextStart + strings.TrimPrefix(name, ".")), !strings.Contains(name, ":")
}

// IsCanonicalContext reports whether a name from outside is a context in its stored form. Only for
// such a name can a record retire an id.
func IsCanonicalContext(name string) bool {
	context, ok := ContextNamed(ContextName(name))
	return ok && context == name
}

// Qualify returns the canonical form of a subject name. If name has no context prefix, it inherits
// the context of the scope argument. For example, Qualify("b", ":.ctx:a") is ":.ctx:b".
func Qualify(name, scope string) string {
	if strings.HasPrefix(name, contextStart) || strings.HasPrefix(name, AnyContext) {
		return Canonical(name)
	}
	return ContextOf(scope) + name
}

// HasPrefix reports whether a subject matches the query parameter "subjectPrefix". A prefix matches
// only within its own context, unless it begins with AnyContext.
func HasPrefix(subject, prefix string) bool {
	context := ContextOf(subject)
	if name, ok := strings.CutPrefix(prefix, AnyContext); ok {
		return strings.HasPrefix(subject[len(context):], name)
	}
	return context == ContextOf(prefix) && strings.HasPrefix(subject, prefix)
}
