package spec

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnACLThatMatchesNothingIsRefused(t *testing.T) {
	const accepted = "<nil>"
	for _, c := range []struct{ principal, operation, resource, pattern, name, want string }{
		{"User:a", "READ", "TOPIC", "LITERAL", "a, b", "one name"},
		{"User:a", "READ", "TOPIC", "LITERAL", "a,b", "no topic can have"},
		{"User:a", "READ", "TOPIC", "PREFIXED", "a b", "no topic can have"},
		{"User:a", "READ", "TOPIC", "LITERAL", "..", "no topic can have"},
		{"User:a", "READ", "TOPIC", "LITERAL", "a\n", "line break"},
		{"User:a", "READ", "TOPIC", "PREFIXED", "*", "wildcard"},
		{"User:a", "READ", "GROUP", "LITERAL", "a, b", "one name"},
		{"User:a", "READ", "GROUP", "LITERAL", "a\u200b", "invisible"},
		{"User:a", "READ", "GROUP", "LITERAL", "a ", "ends with a space"},
		{"User:a", "READ", "CLUSTER", "LITERAL", "kafka-cluster", "only the operations"},
		{"alice", "READ", "TOPIC", "LITERAL", "t", "write User:alice"},
		{"user:alice", "READ", "TOPIC", "LITERAL", "t", "write User:alice"},
		{"User: alice", "READ", "TOPIC", "LITERAL", "t", "write User:alice"},
		{"User :alice", "READ", "TOPIC", "LITERAL", "t", "write User:alice"},
		{"User:", "READ", "TOPIC", "LITERAL", "t", "no name"},
		{"User:a;User:b", "READ", "TOPIC", "LITERAL", "t", "twice"},
		{"User:app-*", "READ", "TOPIC", "LITERAL", "t", "wildcard"},
		{"User:CN=a, O=b", "READ", "TOPIC", "LITERAL", "t", "one name"},
		{`User:CN=*.a,O=Bee\, Inc.`, "READ", "TOPIC", "LITERAL", "*", accepted},
		{"User:*", "READ", "TOPIC", "PREFIXED", ".", accepted},
		{"Group:Köln West", "ALL", "GROUP", "LITERAL", "billing (old)", accepted},
		{"User:a", "READ", "TOPIC", "LITERAL", ":subject::.ctx:a/b.proto", accepted},
		{"User:a", "READ", "TOPIC", "PREFIXED", ":", accepted},
		{"User:a", "TWO_PHASE_COMMIT", "TRANSACTIONAL_ID", "LITERAL", "t", accepted},
		{"User:a", "CREATE_TOKENS", "USER", "LITERAL", "User:b", accepted},
	} {
		for _, permission := range []string{"ALLOW", "DENY"} {
			a := binding(permission, c.principal, c.operation, c.resource, c.name)
			a.Pattern = c.pattern
			if got := fmt.Sprint(CheckACL(a.creation())); !strings.Contains(got, c.want) {
				t.Errorf("%s: got %s, want %s", a, got, c.want)
			}
		}
	}
}

func TestAQuotaThatMatchesNobodyIsRefused(t *testing.T) {
	for name, want := range map[string]string{
		"User:billing": "write billing", "user: billing": "write billing", "*": "default", "<default>": "default", "a, b": "one name",
		"a\n": "line break", "CN=a,O=b": "<nil>", "urn:a": "<nil>",
	} {
		if got := fmt.Sprint(CheckQuota(map[string]*string{"user": &name, "client-id": nil})); !strings.Contains(got, want) {
			t.Errorf("the user %q: got %s, want %s", name, got, want)
		}
	}
}
