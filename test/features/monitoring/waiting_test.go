package monitoring

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// securedNodes starts nodes that use TLS, authentication and ACLs, including nodes that cannot
// finish their startup. The nodes and the user "admin" are super users. The user "guest" is not.
type securedNodes struct {
	t          *testing.T
	ca         *kit.Authority
	controller int // the controller's port
}

func (s securedNodes) write(lines ...string) string {
	path := filepath.Join(s.t.TempDir(), "properties")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

func (s securedNodes) start(id int, certificateDays int, lines ...string) *kit.Process {
	const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="a" user_admin="a" user_guest="g";`
	file := s.write(append([]string{
		fmt.Sprint("node.id=", id), "log.dirs=" + s.t.TempDir(), fmt.Sprint("controller.quorum.voters=9@localhost:", s.controller),
		"controller.listener.names=C", "inter.broker.listener.name=B", "listener.security.protocol.map=C:SASL_SSL,B:SASL_SSL",
		"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.controller.protocol=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN",
		"listener.name.c.plain.sasl.jaas.config=" + login, "listener.name.b.plain.sasl.jaas.config=" + login,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + s.ca.File,
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + s.ca.Issue(fmt.Sprint("node", id), time.Now().AddDate(0, 0, certificateDays)),
	}, lines...)...)
	return kit.StartProcess(s.t, exec.Command(kit.Binary(s.t), "server-start", file))
}

// doctor returns a function that runs "gregor doctor" as the given user and returns its output.
func (s securedNodes) doctor(user string, ports ...int) func() string {
	config := s.write("security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", "ssl.truststore.type=PEM", "ssl.truststore.location="+s.ca.File,
		"ssl.keystore.type=PEM", "ssl.keystore.location="+s.ca.Issue(user, time.Now().AddDate(0, 0, 25)),
		fmt.Sprintf(`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="%c";`,
			user, user[0]))
	var seeds []string
	for _, port := range ports {
		seeds = append(seeds, fmt.Sprint("localhost:", port))
	}
	return func() string {
		r := kit.Tool(context.Background(), s.t, "", "doctor", "--bootstrap-server", strings.Join(seeds, ","),
			"--command-config", config, "--interval-ms", "1")
		return r.Stdout + r.Stderr
	}
}

func metricsAt(port int) func() string {
	return func() string {
		resp, err := http.Get(fmt.Sprintf("http://localhost:%d/metrics", port))
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		page, _ := io.ReadAll(resp.Body)
		return string(page)
	}
}

// "gregor doctor" reports the problems of a controller-only node, and of a broker that is still
// waiting for its controller. A user without the required permission does not see them.
func TestDoctorSeesControllersAndWaitingNodes(t *testing.T) {
	t.Parallel()
	s := securedNodes{t: t, ca: kit.NewAuthority(t), controller: kit.FreePort(t)}
	serving, lost, halfLost, web, nobody := kit.FreePort(t), kit.FreePort(t), kit.FreePort(t), kit.FreePort(t), kit.FreePort(t)
	listener := func(port int) string { return fmt.Sprint("listeners=B://localhost:", port) }
	s.start(2, 365, "process.roles=broker", listener(lost), fmt.Sprint("web.listener=http://localhost:", web),
		fmt.Sprint("controller.quorum.voters=9@localhost:", nobody))
	// Broker 3 has the controller addresses mixed up. It reaches controller 9 at the address that
	// it has for controller 8, so it does not accept that controller.
	s.start(3, 365, "process.roles=broker", listener(halfLost),
		fmt.Sprintf("controller.quorum.voters=8@localhost:%d,9@localhost:%d", s.controller, nobody))
	s.start(9, 20, "process.roles=controller", fmt.Sprint("listeners=C://localhost:", s.controller))
	broker := s.start(1, 2, "process.roles=broker", listener(serving))
	kit.AwaitText(t, broker.Out.String, "certificate has expired or expires soon", " started ")

	const ofController = `controller 9, certificate CN=node9.* in 20 days; used by listener C`
	const ofBroker = `broker 1, certificate CN=node1.* in 2 days; `
	report := s.doctor("admin", serving)()
	for _, pattern := range []string{ofController, ofBroker + "used by listener B", `--command-config, certificate CN=admin.* in 25 days`} {
		kit.AwaitMatch(t, func() string { return report }, pattern)
	}
	kit.AwaitMatch(t, s.doctor("admin", s.controller), ofController)
	report = s.doctor("guest", serving, s.controller)()
	kit.AwaitMatch(t, func() string { return report }, ofBroker+"shown at localhost")
	if strings.Contains(report, "CN=node9") {
		t.Errorf("a user without the permission sees the problems of the controller:\n%s", report)
	}

	// A node that waits has no ACLs yet, so it shows its problems, but no names.
	kit.AwaitMatch(t, metricsAt(web), `gregor_problems\{kind="node_waiting".* 1\n`)
	if page := metricsAt(web)(); strings.Contains(page, "CN=node2") {
		t.Errorf("a waiting node shows names without a login:\n%s", page)
	}
	const waits = `, controllers, for \d+ seconds: waiting for a controller`
	kit.AwaitMatch(t, s.doctor("admin", lost), "broker 2"+waits)
	kit.AwaitMatch(t, s.doctor("admin", serving, lost), "broker 2"+waits)
	kit.AwaitMatch(t, s.doctor("admin", serving), "broker 3"+waits)
	if report := s.doctor("guest", lost)(); strings.Contains(report, "waiting for a controller") {
		t.Errorf("a user without the permission sees what a node waits for:\n%s", report)
	}
}
