package cli

import (
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func offered(t *testing.T, address, line string) (choices []string) {
	var out strings.Builder
	env := func(name string) string { return map[string]string{client.BootstrapVariable: address}[name] }
	Execute(t.Context(), strings.Split("gregor __complete "+line, " "), tool.IO{Out: &out, Err: io.Discard, Env: env}, Commands())
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	for _, line := range lines[:len(lines)-1] {
		choice, _, _ := strings.Cut(line, "\t")
		choices = append(choices, choice)
	}
	return choices
}

func TestOnlyTheOptionsOfTheSubcommandAreOffered(t *testing.T) {
	for _, c := range []struct{ line, want, unwanted string }{
		{"schemas ", "register", "--subject"},
		{"schemas register --", "--file", "--permanent"},
		{"trash list ", "--profile", "restore"},
		{"transactions --output json abort --", "--start-offset", "--duration-filter"},
		{"kafka-metadata-quorum.sh describe ", "--status", "add-controller"},
		{"storage format --", "--standalone", "--output"},
		{"topics --wrong --output=j", "json", "text"},
	} {
		if got := offered(t, "", c.line); !slices.Contains(got, c.want) || slices.Contains(got, c.unwanted) {
			t.Errorf("%q: got %q, want %s and not %s", c.line, got, c.want, c.unwanted)
		}
	}
}

func TestNamesThatTheScriptsWouldMisreadAreNotOffered(t *testing.T) {
	address := tooltest.Broker(t, func(_ kmsg.Request, resp kmsg.Response) {
		list := resp.(*kmsg.ListGroupsResponse)
		for _, name := range []string{"a\nb", "a\tb", "\x1b[2J", ":1", "", " a", "größe", "a b"} {
			list.Groups = append(list.Groups, kmsg.ListGroupsResponseGroup{Group: name})
		}
	})
	var got []string
	kit.Until(t, "the groups arrive in time", func() bool {
		got = offered(t, address, "consumer-groups --group ")
		return got != nil
	})
	if want := []string{"a b", "größe"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The tool itself would wait for ten minutes.
func TestCompletionGivesUpOnASilentCluster(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	kit.Must(t, err)
	defer silent.Close()
	done := make(chan []string, 1)
	go func() {
		done <- offered(t, silent.Addr().String(), "console-consumer --command-property request.timeout.ms=600000 --topic ")
	}()
	kit.Until(t, "the completion ends", func() bool { return len(done) > 0 })
	if got := <-done; got != nil {
		t.Errorf("got %q, want no topics", got)
	}
}
