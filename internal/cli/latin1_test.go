package cli_test

import (
	"strings"
	"testing"

	"gregor/internal/cli/configs"
	"gregor/internal/cli/groups"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"
)

func TestToolsThatListGroupsFindOneWhoseNameIsTypedInLatin1(t *testing.T) {
	t.Parallel()
	const name = "z\xe4hler"
	addr := startBrokerWithGroups(t)
	joinStreamsGroup(t, kit.Client(t, addr).SeedBrokers()[0], name)
	for _, step := range []struct {
		command         tool.Command
		options, prints string
	}{
		{configs.Command(), "--alter --add-config consumer.session.timeout.ms=50000", "Completed"},
		{configs.Command(), "--describe", "consumer.session.timeout.ms=50000"},
		{groups.StreamsCommand(), "--delete", "is not EMPTY"},
	} {
		args := append(strings.Fields(step.options), "--bootstrap-server", addr, "--group", name)
		if _, out, errs := tooltest.Run(t, step.command, "", args...); !strings.Contains(out+errs, step.prints) {
			t.Errorf("%s %s: got\n%s%s\nwant %q", step.command.Name, step.options, out, errs, step.prints)
		}
	}
}
