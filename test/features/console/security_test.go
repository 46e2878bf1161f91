package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

const authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// startWithScram starts an open console for a super user, and a second listener that has only
// SCRAM-SHA-256.
func startWithScram(t *testing.T) (*browser, *kit.Server) {
	b, port := newBrowser(t), kit.FreePort(t)
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: withConsole(
		authorizer, "super.users=User:ANONYMOUS", "web.console.listener.name=PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-256",
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:0", port),
	)})
	b.base = consoleURL(t, s)
	return b, s
}

func TestFormsRefuseUsersACLsAndQuotasThatCannotWork(t *testing.T) {
	b, _ := startWithScram(t)
	b.open("/users")
	if got := b.text("[name=mechanism] option"); got != "SCRAM-SHA-256" {
		t.Errorf("the form offers %q, want only SCRAM-SHA-256", got)
	}
	b.eval(`() => document.querySelector("option").value = "SCRAM-SHA-512"`)
	b.refused("could not log in", "create-user", "name=alice", "password=x")
	b.open("/acls")
	b.refused("deny nothing", "create-acl", "permission=deny", "principal=User:alice", "resource=a, b")
	b.refused("write User:alice", "create-acl", "principal=user: alice", "resource=a")
	b.see("main", "No ACLs")
	b.open("/quotas")
	b.refused("limit nobody", "set-quota", "user=User:alice", "limit=1")
	b.act("set-quota", "limit=none") // What a tool has stored can be removed.
}

func TestSecurity(t *testing.T) {
	b := newBrowser(t)
	port, ca := kit.FreePort(t), kit.NewAuthority(t)
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: withConsole(
		"web.console=login", authorizer, "super.users=User:admin;User:ANONYMOUS",
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_SSL://localhost:0", port),
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		`listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret";`,
		"ssl.keystore.type=PEM", "ssl.keystore.location="+ca.Issue("broker", time.Now().Add(time.Hour)),
		"ssl.truststore.type=PEM", "ssl.truststore.location="+ca.File,
	)})
	kit.CreateTopic(t, s.Addr, "orders", 1)
	kit.CreateTopic(t, s.Addr, "salaries", 1)
	b.base = consoleURL(t, s)
	b.open("/topics")
	b.refused("password is wrong", "login", "user=admin", "password=guess")
	b.submit("login", "password=secret")
	b.see("h1", "Topics")
	if cookie := b.eval(`() => document.cookie`); cookie != "" {
		t.Errorf("scripts can read the cookie %s", cookie)
	}

	b.follow("Security")
	b.act("create-user", "name=alice", "password=first", "mechanism=SCRAM-SHA-256")
	b.refused("exists", "create-user", "name=alice", "password=other")
	b.follow("alice")
	b.destroy("set-password", "alice", "password=second")
	b.follow("ACLs")
	b.act("create-acl", "principal=User:alice", "operation=READ", "resource=ord", "pattern=prefixed")
	b.follow("User:alice")
	b.see("table", "topic orders DESCRIBE allowed User:alice may READ on any topic that begins with ord from any host, which implies this")
	b.count("tbody tr", 2)
	b.submit("ask", "resource=salaries")
	b.see("table", "READ denied no ACL allows it")
	b.follow("Quotas")
	b.act("set-quota", "user=alice", "limit=2048")
	b.act("set-quota", "ip=<default>", "key=connection_creation_rate", "limit=1000")
	b.see("table", "user alice producer_byte_rate 2048", "ip <default>")
	b.act("set-quota", "user=alice", "limit=none")
	b.count("tbody tr", 1)

	b.submit("logout")
	b.submit("login", "user=alice", "password=second")
	if strings.Contains(s.Log(), "user=alice mechanism=") {
		t.Errorf("the right password of alice is logged as a failed login:\n%s", s.Log())
	}
	if got := b.text(".lane a"); got != "orders" {
		t.Errorf("alice sees the topics %q, want only orders", got)
	}
	b.follow("orders")
	b.refused("You may not", "delete-topic", "confirm=orders")
	b.follow("Produce")
	b.refused("You may not", "produce", "value=forged")
	for _, path := range []string{"/users", "/access?principal=admin", "/trash", "/trash/topic?name=salaries", "/controllers", "/brokers"} {
		b.open(path)
		b.see(".problem", "You may not")
	}
	// Log out in the background, as another tab would. The open page must switch to the login form.
	b.navigateBy(`() => fetch("/logout", {method: "POST"})`)

	b.submit("login", "user=admin", "password=secret")
	b.see("h1", "Brokers")
	b.open("/acls")
	b.follow("Delete")
	b.destroy("delete-acl", "User:alice")
	b.see("main", "No ACLs")
	b.open("/user?name=alice")
	b.destroy("delete-user", "alice")
	b.see("main", "No users")
}
