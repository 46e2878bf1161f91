package apply

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

const sample = "testdata/cluster.yaml"

// cluster runs the commands with the options that reach one cluster.
type cluster struct {
	t       *testing.T
	options []string
}

func start(t *testing.T, settings ...string) cluster {
	t.Parallel()
	s := kit.Start(t, kit.Options{Extra: append([]string{authorizer, "super.users=User:ANONYMOUS"}, settings...)})
	return cluster{t, []string{"--bootstrap-server", s.Addr}}
}

// run runs a command with an input, checks its exit code and parts of its output, and returns its
// standard output.
func (c cluster) run(line, input string, code int, want ...string) string {
	c.t.Helper()
	r, err := kit.TryTool(c.t, input, append(strings.Fields(line), c.options...), code, want...)
	kit.Must(c.t, err)
	return r.Stdout
}

func (c cluster) apply(options, file string, code int, want ...string) {
	c.t.Helper()
	c.run("apply --file - "+options, file, code, want...)
}

// changesNothing checks that an apply fails, and leaves the cluster as it was.
func (c cluster) changesNothing(options, file string, want ...string) {
	c.t.Helper()
	before := c.run("export", "", 0)
	c.apply("--execute "+options, file, 1, want...)
	if after := c.run("export", "", 0); after != before {
		c.t.Fatalf("a refused apply has changed\n%s\ninto\n%s", before, after)
	}
}

func write(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	kit.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (c cluster) roundTrip() {
	c.run("apply --check --file "+sample, "", 2, "+ topic orders: 3 partitions", "+ user alice")
	c.run("apply --execute --file "+sample, "", 0, "The cluster matches the file")
	c.run("apply --check --prune --file "+sample, "", 0, "cannot compare the passwords of user alice")
	want := strings.Replace(string(kit.MustGet(os.ReadFile(sample))), "    password: {file: alice.password}\n", "", 1)
	if got := c.run("export", "", 0); got != want {
		c.t.Fatalf("the export is\n%s\nwant\n%s", got, want)
	}
	c.apply("--check --prune", want, 0)
	c.apply("--check --prune", c.run("export --output json", "", 0), 0)
}

func TestAClusterExportsTheFileThatWasApplied(t *testing.T) { start(t).roundTrip() }

func TestAClusterOnZooKeeperExportsTheFileThatWasApplied(t *testing.T) {
	start(t, "zookeeper.connect="+zookeeper.Start(t, zookeeper.Options{}).Addr).roundTrip()
}

func TestRefusalsComeBeforeAnyChange(t *testing.T) {
	c := start(t)
	const fine = "topics:\n  - name: fine\n"
	c.apply("--execute", "topics: [{name: t, partitions: 2}]", 0)
	for _, bad := range []struct {
		rest, want string
		check      int
	}{
		{"  - name: u\n    settings:\n      segment.ms: 5\n      retention.ms: 7d\n", "line 6: topic u: Invalid value 7d", 1},
		{"  - name: t\n    settings:\n      flush.ms: 5\n      retension.ms: 1\n", "line 6: topic t: there is no setting", 1},
		{"settings:\n  log.retension.ms: 1\n", "line 4: the cluster: there is no setting log.retension.ms; did you mean", 1},
		{"settings:\n  log.dirs: /a\n", "line 4: the cluster: ", 1},
		{"quotas:\n  - user: a\n    limits:\n      producer_rate: 1\n", "line 6: quota of user=a: ", 1},
		{"  - name: u\n    replicas: 2\n", "line 3: topic u: ", 2},
		{"  - name: t\n    partitions: 1\n", "line 4: topic t: a topic cannot lose partitions", 2},
		{"  - name: t\n    replicas: 2\n", "--topic t --replication-factor 2 --execute", 2},
		{"users:\n  - name: a\n", "line 4: user a: this needs the user's password", 2},
		{"  - name: t\n    settings: {retention.ms: 5}\n", "line 4: topic t can lose records: retention.ms=5 instead of", 2},
		{"settings: {log.cleanup.policy: compact}\n", "line 3: the cluster can lose records: cleanup.policy=compact instead of", 2},
	} {
		c.changesNothing("", fine+bad.rest, bad.want, "Nothing was changed")
		c.apply("--check", fine+bad.rest, bad.check)
	}
	c.apply("--check --execute", fine, 1)
}

func TestOnlyPruneRemovesAndOnlyWithinTheSectionsOfTheFile(t *testing.T) {
	c := start(t)
	c.run("apply --execute --file "+sample, "", 0)
	c.apply("--execute", "topics: [{name: _schemas}, {name: safe, settings: {deletion.protection: true}}]", 0)
	c.run("configs --alter --topic safe --add-config leader.replication.throttled.replicas=*", "", 0)
	const less = "topics: [{name: safe}]\nacls: []\n"
	c.apply("--check", less, 0, "no difference without --prune", "topic orders")
	c.apply("--execute", less, 0)
	c.changesNothing("--prune", less, "topic orders can lose records", "--allow-data-loss")
	c.changesNothing("--prune --allow-data-loss", "topics: []", "Topic safe has deletion.protection=true")
	c.apply("--prune --allow-data-loss --execute", less, 0, "- topic orders", "topic _schemas (it is an internal topic)")
	got := c.run("export", "", 0, "acls: []", "deletion.protection: true", "name: _schemas", "name: workers", "user: alice", "name: alice")
	if strings.Contains(got, "orders") || strings.Contains(got, "throttled") {
		t.Errorf("the export has a pruned topic or a throttle:\n%s", got)
	}
	c.run("configs --describe --topic safe", "", 0, "leader.replication.throttled.replicas=*")
	c.apply("--prune --execute --output json", "settings: {}\ngroups: []\nquotas: []\nusers: []\n", 0, `"done": true`)
	c.run("export", "", 0, "settings:\n  min.insync.replicas: 1\n", "groups: []", "quotas: []", "users: []")
}

func TestPruneKeepsTheTopicsOfAMirror(t *testing.T) {
	c := start(t)
	source := kit.Start(t, kit.Options{})
	kit.CreateTopic(t, source.Addr, "copied", 1)
	c.run("mirror create m --topics copied --source "+source.Addr, "", 0)
	kit.Until(t, "the mirror has the topic", func() bool { return strings.Contains(c.run("export", "", 0), "copied") })
	c.apply("--prune --allow-data-loss --execute", "topics: []\nsettings: {}", 0, "topic copied (a mirror copies the topic)")
	c.run("mirror status", "", 0, "following")
}

// startUp starts gregor up, and returns when it is ready.
func startUp(t *testing.T, args ...string) (p *kit.Process, addr string) {
	p = kit.StartProcess(t, exec.Command(kit.Binary(t), append([]string{"up", "--port", "0", "--registry-port", "off"}, args...)...))
	// Brokers in processes of their own must have stopped before their directory is removed.
	t.Cleanup(func() {
		if p.Cmd.Process.Signal(os.Interrupt) == nil {
			p.Wait(t)
		}
	})
	return p, kit.AwaitMatch(t, p.Out.String, `listens at (localhost:\d+)`)[1]
}

func TestASecuredClusterNoticesPasswordsAndKeepsItsOwnUsers(t *testing.T) {
	t.Parallel()
	dir, password := t.TempDir(), write(t, `a "first" \ one`)
	users := "users: [{name: alice, password: {file: '" + password + "'}}]\n"
	_, addr := startUp(t, "--secure", "--data", dir, "--file", write(t, users+"topics: [{name: orders}, {name: hidden}]\n"+
		"acls: [{principal: User:alice, topic: orders, allow: [Describe, DescribeConfigs]}]"))
	adminFile := filepath.Join(dir, "secure", "clients", "admin.properties")
	admin := cluster{t, []string{"--bootstrap-server", addr, "--command-config", adminFile}}
	admin.apply("--check", users, 0)
	kit.Must(t, os.WriteFile(password, []byte("second\n"), 0o600))
	admin.apply("--check", users, 2, "~ user alice: SCRAM-SHA-512 gets the password of the file")
	admin.apply("--execute --prune", users, 0, "user admin: SCRAM-SHA-512 (this command logs in as the user)")
	admin.apply("--check --prune", users, 0)

	login := `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="second";`
	aliceFile := write(t, string(kit.MustGet(os.ReadFile(adminFile)))+login)
	alice := cluster{t, []string{"--bootstrap-server", addr, "--command-config", aliceFile}}
	exported := alice.run("export", "", 1, "# This file lacks ACLs, because the user needs Describe on the cluster", "hidden from the user")
	admin.apply("--check", exported, 0)
	alice.apply("--check", exported, 0)
	alice.apply("--check", "topics: [{name: orders, partitions: 2}]", 2)
	alice.apply("--execute", "topics: [{name: orders, partitions: 2}]", 1, "line 1: topic orders: ", "Nothing was changed")
	alice.apply("--check", "topics: [{name: hidden}]", 1, "cannot compare topic hidden")
	alice.apply("--check", "acls: []", 1, "cannot compare the acls")
}

func TestUpRefusesMistakesAndShorterRetention(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(retention string) string {
		return write(t, "topics:\n  - name: t\n    settings:\n      retention.ms: "+retention)
	}
	up := cluster{t, []string{"--port", "0", "--data", dir, "--file"}}
	refuses := func(retention, want string) {
		cluster{t, append(up.options, file(retention))}.run("up", "", 1, want)
	}
	refuses("long", "line 4: Invalid value long")
	if files := kit.MustGet(os.ReadDir(dir)); len(files) > 0 {
		t.Errorf("a start with a mistake has left %v", files)
	}
	p, addr := startUp(t, "--data", dir, "--file", file("-1"))
	cluster{t, []string{"--bootstrap-server", addr}}.run("export", "", 0, "retention.ms: -1")
	p.Kill()
	refuses("5", "A start never removes records")
}

// startContainer starts a broker as the image does, and returns when it is ready.
func startContainer(t *testing.T, file, dir string, port, controller, advertised int) *kit.Process {
	command := exec.Command(kit.Binary(t), "container", "GREGOR_CLUSTER_FILE="+file, "KAFKA_LOG_DIRS="+dir,
		"KAFKA_NODE_ID=1", "KAFKA_PROCESS_ROLES=broker,controller", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		fmt.Sprintf("KAFKA_LISTENERS=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d", port, controller),
		fmt.Sprint("KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:", controller), "KAFKA_WEB_LISTENER=",
		fmt.Sprint("KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:", advertised),
		"KAFKA_AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "KAFKA_SUPER_USERS=User:ANONYMOUS")
	p := kit.StartProcess(t, command)
	kit.AwaitText(t, p.Out.String, "Kafka Server started")
	return p
}

func TestAContainerIsReadyAfterItHasAppliedItsFile(t *testing.T) {
	t.Parallel()
	// Nobody listens at the advertised port, as with one that Docker publishes.
	p := startContainer(t, sample, t.TempDir(), kit.FreePort(t), kit.FreePort(t), kit.FreePort(t))
	before, _, _ := strings.Cut(p.Out.String(), "Kafka Server started")
	if !strings.Contains(before, "Made 14 changes for "+sample) {
		t.Errorf("the container is ready before it has applied its file:\n%s", p.Out.String())
	}
}
