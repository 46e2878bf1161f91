package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestUpPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/start/up.md")
	single := p.Start("gregor up").PrintsAsShown()
	p.Run("gregor consume")
	single.Interrupt().Exits(0)
	p.Start("--brokers 3").PrintsAsShown().Prints("kafka-server-stop").Interrupt().Exits(0)
	p.Start("--override").Prints("The topic payments has 1 partition", "http://localhost:8095", "http://localhost:8084")
}

func TestToolsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/start/tools.md")
	p.Run("completion fish")
	p.Broker("log.dirs=/var/lib/gregor")
	p.Topic("orders", 1, "a", "b")
	p.Topic("billing-totals-changelog", 1)
	p.Run("application-reset", "Topic: orders Partition: 0 Offset: 0")
	p.Run("GetOffsetShell", "orders:0:2")

	// According to docs/start/tools.md, kafka-run-class.sh runs the tool that corresponds to a Java
	// class name. Check that this also works with --dry-run and with -daemon.
	p.Sh("kafka-run-class.sh kafka.tools.StreamsResetter --bootstrap-servers localhost:9092 --application-id billing --dry-run", "Dry run")
	p.Sh("kafka-run-class.sh -daemon -name list -loggc kafka.admin.TopicCommand --bootstrap-server localhost:9092 --list")
	p.Background("cat logs/list.out").Until("billing-totals-changelog\norders\n")
}

func TestProfilesPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/start/profiles.md")
	p.Background("gregor up --data plain").Prints("Ctrl-C ends", "registry is at http://localhost:8081")
	p.Run("--create", "Using the profile dev (localhost:9092)", "Created topic orders")

	const add = "profile add local --use --command-config data/secure/clients/admin.properties --registry https://localhost:8084"
	p.Start("gregor up --secure").Prints(add)
	p.Run(add)
	p.Run("profile list", "*  local", "SASL_SSL", "admin")
	p.Sh("cd plain && gregor acls --list && gregor schemas mode --set READONLY --profile local", "Using the profile local")
	p.Run("--profile dev", "orders")
	p.Run("profile remove", "Removed the profile local")
	p.Run("GREGOR_BOOTSTRAP_SERVER", "orders")
}
