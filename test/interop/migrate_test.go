package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/test/kit"
)

// TestMigration follows docs/operate/migration.md. Under load, it switches three nodes from Apache
// Kafka to gregor, and then back.
func TestMigration(t *testing.T) {
	kit.SoakOnly(t)
	k := kafka(t)
	machines := map[int]*machine{}
	var voters, seeds []string
	for id := 1; id <= 3; id++ {
		m := newMachine(t, k, id)
		machines[id], voters, seeds = m, append(voters, fmt.Sprintf("%d@%s", id, m.controller())), append(seeds, m.broker())
	}
	for _, m := range machines {
		m.configure("broker,controller", "controller.quorum.voters="+strings.Join(voters, ","))
		m.format()
		m.start("apache")
	}
	cluster := "--bootstrap-server=" + strings.Join(seeds, ",")
	awaitTool(t, `(?s)(yes\s+yes\s+Apache Kafka.*){3}No problem`, "migrate", "check", cluster)
	kit.MustTool(t, "migrate", "check", "--config", machines[1].file())
	load := startMigrationLoad(t, seeds)

	steps := 0
	// The nodes are switched one at a time. While one is stopped, the other two must elect a leader
	// and commit, whether they run gregor or Apache Kafka.
	switchTo := func(program string, until int) {
		migrate(t, func(action string, id int) bool {
			load.progress()
			if steps == until {
				return false
			}
			steps++
			if action != "switch" || machines[id].program == program {
				t.Fatalf("step %s for node %d, which runs %s", action, id, machines[id].program)
			}
			load.phase(fmt.Sprintf("step %d: node %d changes to %s", steps, id, program))
			machines[id].stop(syscall.SIGTERM)
			create := []string{
				"--bootstrap-server", machines[id%3+1].broker(),
				"--create", "--if-not-exists", "--topic", fmt.Sprint("step-", steps), "--replica-assignment", "1:2:3",
			}
			// Force gregor to fetch a metadata snapshot from Apache Kafka in step 1, and the
			// reverse in step 4.
			switch steps {
			case 1:
				if err := os.RemoveAll(filepath.Join(machines[id].dir, "disk1", "__cluster_metadata-0")); err != nil {
					t.Fatal(err)
				}
			case 4:
				create = append(create, "--config", "retention.ms="+strings.Repeat("0", 5000)+"86400000")
			}
			awaitTool(t, "", "topics", create...)
			machines[id].start(program)
			return true
		}, cluster, "--to", program)
		load.progress()
	}
	switchTo("gregor", 1)
	switchTo("gregor", 3)
	switchTo("apache", 6)

	pause, phase := load.finish(t)
	kit.AtMost(t, "the longest pause of a producer, in "+phase+",", pause, 5*time.Second)
	awaitTool(t, `(?s)(step-\d.*){6}`, "topics", cluster, "--list")
}

// TestMigrationToNewNodes moves the partitions to a new broker and back, and changes the voters of
// a mixed quorum.
func TestMigrationToNewNodes(t *testing.T) {
	kit.SoakOnly(t)
	k := kafka(t)
	t.Parallel()
	old, second, third, broker := newMachine(t, k, 1), newMachine(t, k, 2), newMachine(t, k, 3), newMachine(t, k, 11)
	quorum := fmt.Sprintf("controller.quorum.bootstrap.servers=%s,%s,%s", old.controller(), second.controller(), third.controller())
	// The controllers require a login.
	const login = `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="secret" user_node="secret";`
	quorum += "\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\nsasl.enabled.mechanisms=PLAIN\n" +
		"sasl.mechanism.controller.protocol=PLAIN\nlistener.name.controller.plain." + login
	controllers := filepath.Join(t.TempDir(), "controllers.properties")
	writeLines(t, controllers, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", login)
	cluster := "--bootstrap-server=" + old.broker() + "," + broker.broker()
	old.configure("broker,controller", quorum)
	old.format("--standalone")
	old.start("apache")
	awaitTool(t, "", "topics", cluster, "--create", "--if-not-exists", "--topic", "more", "--partitions", "5")
	awaitTool(t, "", "topics", cluster, "--create", "--if-not-exists", "--topic", "moved")
	written := ""
	write := func(value string) {
		t.Helper()
		written += value + `\n`
		kit.Tool(t.Context(), t, value+"\n", "console-producer", cluster, "--topic", "moved")
		awaitTool(t, written, "console-consumer", cluster, "--topic", "moved", "--partition", "0",
			"--offset", "earliest", "--max-messages", fmt.Sprint(strings.Count(written, `\n`)))
	}
	write("before")

	// Add two gregor controllers to Apache Kafka's quorum, without formatting their directories.
	for _, m := range []*machine{second, third} {
		m.configure("controller", quorum)
		m.start("gregor")
		awaitTool(t, fmt.Sprintf(`(?m)^%d\s.*Observer`, m.id), "metadata-quorum", cluster, "describe", "--replication")
		awaitTool(t, "Added", "metadata-quorum", cluster, "--command-config", m.file(), "add-controller")
	}
	var done []string
	replace := func(program, pair string) {
		migrate(t, func(action string, id int) bool {
			done = append(done, fmt.Sprint(action, " ", id))
			m := map[int]*machine{1: old, 11: broker}[id]
			roles := map[string]string{"join 11": "broker", "leave 1": "controller", "join 1": "broker,controller"}[done[len(done)-1]]
			if action == "join" || action == "leave" {
				m.stop(syscall.SIGTERM)
				if roles != "" {
					m.configure(roles, quorum)
					m.start(program)
				}
			}
			return action != "switch"
		}, cluster, "--to", program, "--replace", pair, "--parallel", "2", "--controller-config", controllers)
		write("on " + program)
	}
	replace("gregor", "1=11")
	replace("apache", "11=1")
	if got, want := strings.Join(done, ", "),
		"join 11, move 1, leave 1, unregister 1, join 1, move 11, leave 11, unregister 11, switch"; !strings.HasPrefix(got, want) {
		t.Errorf("the steps were %s, want %s", got, want)
	}

	// Crash each of gregor's two controllers in turn, so that one gregor and one Apache Kafka
	// controller must form the majority. Then remove gregor's controllers from the quorum.
	for i, m := range []*machine{second, third} {
		m.stop(syscall.SIGKILL)
		awaitTool(t, "", "topics", cluster, "--create", "--if-not-exists", "--topic", fmt.Sprint("crash", i))
		m.start("gregor")
	}
	for _, m := range []*machine{second, third} {
		dir := awaitTool(t, fmt.Sprintf(`(?m)^%d\s+(\S+)\s+\d+\s+0\s`, m.id), "metadata-quorum", cluster, "describe", "--replication")[1]
		awaitTool(t, "Removed", "metadata-quorum", cluster, "remove-controller",
			"--controller-id", fmt.Sprint(m.id), "--controller-directory-id="+dir)
		m.stop(syscall.SIGTERM)
	}
	migrate(t, func(action string, id int) bool { t.Errorf("a step is left: %s %d", action, id); return false }, cluster, "--to", "apache")
}
