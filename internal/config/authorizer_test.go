package config

import (
	"slices"
	"strings"
	"testing"
)

func TestAuthorizerSettingsAreParsedAndChecked(t *testing.T) {
	const class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	v := parse(t, map[string]string{"authorizer.class.name": class, "super.users": " User:CN=a,O=b; User:bob ;"})
	if !v.HasAuthorizer() || !slices.Equal(v.SuperUsers(), []string{"User:CN=a,O=b", "User:bob"}) {
		t.Errorf("super users: %q", v.SuperUsers())
	}
	if v := parse(t, map[string]string{"authorizer.class.name": "", "super.users": ""}); v.HasAuthorizer() || len(v.SuperUsers()) > 0 {
		t.Error("there is an authorizer")
	}
	for _, old := range []string{"kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"} {
		for _, connect := range []string{"", "localhost:2181"} {
			if !parse(t, map[string]string{"authorizer.class.name": old, "zookeeper.connect": connect}).HasAuthorizer() {
				t.Errorf("%s with zookeeper.connect=%s: there is no authorizer", old, connect)
			}
		}
	}
	for _, c := range []struct{ class, users, want string }{
		{"com.example.Authorizer", "", "StandardAuthorizer"},
		{class, "User:a;bob", "User:bob"},
		{class, ":bob", "has no type"},
	} {
		if _, _, err := ParseBroker(map[string]string{"authorizer.class.name": c.class, "super.users": c.users}); err == nil ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("authorizer %q, super users %q: %v", c.class, c.users, err)
		}
	}
}
