package docs

import (
	"regexp"
	"strings"
	"testing"

	"gregor/test/docs/page"
)

// TestTasksPage runs the command of each row of the tables, from top to bottom.
func TestTasksPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/start/tasks.md")
	settings := []string{
		"offsets.topic.replication.factor=2",
		"deleted.topic.retention.ms=3600000",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS",
	}
	p.Append("config/kraft/server1.properties", "schema.registry.listener=http://localhost:8081", "schema.registry.authentication=optional")
	p.Cluster(settings...)
	p.Run("export")

	rows := regexp.MustCompile("(?m)^\\|.* \\| `(.*)` \\|$").FindAllStringSubmatch(page.Read(t, "docs/start/tasks.md"), -1)
	if len(rows) < 30 {
		t.Fatalf("only %d rows found: the test does not read the tables", len(rows))
	}
	// These commands name their address or their files, so the page finds them itself.
	runByPage := regexp.MustCompile(`--url|--dir|^echo`)
	for _, row := range rows {
		switch command := strings.ReplaceAll(row[1], `\|`, "|"); {
		case runByPage.MatchString(command):
			p.Await(command)
		case strings.Contains(command, "--follow"):
			// It prints only new records.
			p.Background(strings.Replace(command, "--follow", "--follow --last 1", 1)).Prints("FAILED").Interrupt()
		case strings.Contains(command, "doctor"):
			doctor := p.Background(command + " --interval-ms 100")
			doctor.Wait() // the exit code depends on the free space of this machine
			doctor.Find(`offline-partitions +(ok)`)
		case strings.Contains(command, "gregor consume "), strings.Contains(command, "console-consumer"):
			p.Sh(command, "FAILED")
		default:
			p.Sh(command)
		}
	}
}
