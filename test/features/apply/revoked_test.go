package apply

import (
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

func TestANewBrokerBringsBackNothingThatWasRevoked(t *testing.T) {
	t.Parallel()
	addr := kit.StartCluster(t, kit.ClusterOptions{Nodes: 3, Extra: []string{authorizer, "super.users=User:ANONYMOUS"}}).Node(1).Addr
	ctx, client := kit.Context(t), connect.Through(kit.Client(t, addr))
	file := kit.MustGet(apply.ReadForStart(write(t, "acls: [{principal: User:ann, topic: pay, allow: [Read, Write]}]"), os.Getenv))
	if first := kit.MustGet(file.ApplyAtStart(ctx, client, nil, t.TempDir())); len(first.Made) != 2 {
		t.Fatalf("the first start has made %q, want both ACLs", first.Made)
	}
	c := cluster{t, []string{"--bootstrap-server", addr}}
	c.apply("--execute --prune", "acls: [{principal: User:ann, topic: pay, allow: [Read]}]", 0)
	added := kit.MustGet(file.ApplyAtStart(ctx, client, nil, t.TempDir()))
	if len(added.Made) > 0 || !strings.Contains(added.Summary, "User:ann WRITE") {
		t.Errorf("a start with an empty directory has the outcome %+v, want no change, and the name of the ACL", added)
	}
}

func TestPruneNeverLocksItsUserOut(t *testing.T) {
	c, _ := startForHandover(t)
	const topics, others = "topics: [{name: orders}]\n", "- {principal: User:shop, topic: orders, allow: [Write]}\n"
	const own = "- {principal: User:ANONYMOUS, topic: '*', allow: [DescribeConfigs]}\n"
	c.apply("--execute", topics+oldAdministrator+own+others+"- {principal: 'User:*', topic: '*', allow: [Describe]}", 0)
	c.changesNothing("--prune", topics+"acls:\n"+others, "allow User:* DESCRIBE on topic *", "could then not run again")
	file := topics + "acls:\n" + others + "- {principal: User:ANONYMOUS, topic: '*', allow: [Describe]}"
	c.apply("--execute --prune", file, 0, "DESCRIBE_CONFIGS on topic * (this command may need it)", "Made 2 changes")
	c.apply("--check --prune", file, 0)
}
