package apply

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/cli/apply"
	"gregor/test/kit"
)

func TestARestartBringsBackNothingThatWasRevoked(t *testing.T) {
	t.Parallel()
	dir, port, controller, password := t.TempDir(), kit.FreePort(t), kit.FreePort(t), write(t, "first")
	c := cluster{t, []string{"--bootstrap-server", fmt.Sprint("localhost:", port)}}
	file := "users: [{name: ann, password: {file: '" + password + "'}}, {name: bob, password: {file: '" + write(t, "old") + "'}}]\n" +
		"acls:\n- {principal: User:ann, topic: pay, allow: [Read], deny: [Write]}\n"
	p := startContainer(t, write(t, file), dir, port, controller, port)
	restart := func(want string) {
		t.Helper()
		p.Kill()
		p = startContainer(t, write(t, file), dir, port, controller, port)
		if !strings.Contains(p.Out.String(), want) {
			t.Fatalf("the log lacks %q:\n%s", want, p.Out.String())
		}
	}
	c.run("acls --remove --force --topic pay", "", 0)
	c.run("configs --alter --user ann --delete-config SCRAM-SHA-512", "", 0)
	c.run("configs --alter --user bob --add-config SCRAM-SHA-512=[password=new]", "", 0)

	file += "- {principal: User:bob, topic: other, allow: [Describe]}\n"
	restart("Made 2 changes")
	got := c.run("export", "", 0, "deny: [Write]", "allow: [Describe]")
	if strings.Contains(got, "name: ann") || strings.Contains(got, "Read") {
		t.Errorf("a restart has brought back the user or its permission:\n%s", got)
	}
	kit.Must(t, os.WriteFile(password, []byte("second"), 0o600))
	restart("+ user ann")
}

func TestABrokerWithAnEmptyDirectoryBringsBackNothingThatWasRevoked(t *testing.T) {
	users := fmt.Sprintf("users: [{name: ann, password: {file: '%s'}}, {name: bob, password: {file: '%[1]s'}}]\n", write(t, "old"))
	for name, acls := range map[string]string{"only users": "", "ACLs": "acls: [{principal: User:ann, topic: pay, allow: [Read, Write]}]"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := kit.Start(t, kit.Options{Extra: []string{authorizer, "super.users=User:ANONYMOUS"}}).Addr
			client, file := connect.Through(kit.Client(t, addr)), kit.MustGet(apply.ReadForStart(write(t, users+acls), os.Getenv))
			hasOtherPassword := func(context.Context, string, string, string) (has, isKnown bool) { return false, true }
			start := func() apply.Outcome {
				return kit.MustGet(file.ApplyAtStart(kit.Context(t), client, hasOtherPassword, t.TempDir()))
			}
			start()
			c := cluster{t, []string{"--bootstrap-server", addr}}
			c.run("configs --alter --user ann --delete-config SCRAM-SHA-512", "", 0)
			c.run("acls --remove --force --allow-principal User:ann --operation Write --topic pay", "", 0)
			if again := start(); len(again.Made) > 0 || !strings.Contains(again.Summary, "user ann") {
				t.Errorf("the second start has the outcome %+v, want no change, and the name of the deleted user", again)
			}
		})
	}
}

func TestPruneNeverLocksItsUserOut(t *testing.T) {
	c, _ := startForHandover(t)
	const topics, others = "topics: [{name: orders}]\n", "- {principal: User:shop, topic: orders, allow: [Write]}\n"
	const own = "- {principal: User:ANONYMOUS, topic: '*', allow: [DescribeConfigs, Read]}\n"
	c.apply("--execute", topics+oldAdministrator+own+others+"- {principal: 'User:*', topic: '*', allow: [Describe]}", 0)
	c.changesNothing("--prune", topics+"acls:\n"+others, "allow User:* DESCRIBE on topic *", "could then not run again")
	file := topics + "acls:\n" + others + "- {principal: User:ANONYMOUS, topic: '*', allow: [Describe]}"
	c.apply("--execute --prune", file, 0, "DESCRIBE_CONFIGS on topic * (this command may need it)",
		"- ACL allow User:ANONYMOUS READ on topic *", "Made 3 changes")
	c.apply("--check --prune", file, 0)
}
