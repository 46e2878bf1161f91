package subjects

import "strings"

// A context is written as what stands before the names of its subjects, such as ":.test:". A scope is a subject or a context.
const (
	DefaultContext = ""
	// GlobalContext has the config and the mode for all contexts that have none. It has no schemas.
	GlobalContext = ":.__GLOBAL:"
	// AnyContext begins a prefix that applies in every context.
	AnyContext = ":*:"
)

const (
	contextStart     = ":."
	afterAllContexts = ":/" // the first string after those that begin with contextStart
)

// Canonical returns the one form in which a scope is stored. All other functions expect this form.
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

// ContextOf returns the context of a scope.
func ContextOf(scope string) string {
	if !strings.HasPrefix(scope, contextStart) {
		return DefaultContext
	}
	return scope[:strings.IndexByte(scope[1:], ':')+2]
}

// IsContext reports whether a scope is a whole context.
func IsContext(scope string) bool { return ContextOf(scope) == scope }

// ContextName returns the name that lists show: ".test", or "." for the default context.
func ContextName(context string) string {
	if context == DefaultContext {
		return "."
	}
	return strings.Trim(context, ":")
}

// ContextNamed is the reverse of ContextName. The dot may be missing, and the colons may be there.
func ContextNamed(name string) (context string, ok bool) {
	name = strings.TrimSuffix(strings.TrimPrefix(name, ":"), ":")
	return Canonical(contextStart + strings.TrimPrefix(name, ".")), !strings.Contains(name, ":")
}

// Qualify returns the canonical form of a name that occurs in a scope. It is in the context of that scope unless it names its own.
func Qualify(name, scope string) string {
	if strings.HasPrefix(name, contextStart) || strings.HasPrefix(name, AnyContext) {
		return Canonical(name)
	}
	return ContextOf(scope) + name
}

// HasPrefix reports whether the parameter subjectPrefix selects a subject.
func HasPrefix(subject, prefix string) bool {
	context := ContextOf(subject)
	if name, ok := strings.CutPrefix(prefix, AnyContext); ok {
		return strings.HasPrefix(subject[len(context):], name)
	}
	return context == ContextOf(prefix) && strings.HasPrefix(subject, prefix)
}
