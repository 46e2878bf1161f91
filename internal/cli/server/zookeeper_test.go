package server

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/properties"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/tool"
)

func TestZooKeeperStartsOrReportsWhyNot(t *testing.T) {
	dir := t.TempDir()
	taken, err := net.Listen("tcp", "localhost:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	data := properties.Line("dataDir", filepath.Join(dir, "data"))
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{nil, 1, "USAGE: zookeeper-server-start [-daemon] zookeeper.properties"},
		{[]string{"a", "b"}, 1, "non argument parameter: b"},
		{[]string{"a", "-x"}, 1, "x is not a recognized option"},
		{[]string{"a", "--log-level", "loud"}, 1, "must be one of"},
		{[]string{filepath.Join(dir, "none")}, zookeeperBadConfig, "no such file"},
		{[]string{file("ensemble", data+"clientPort=0\nserver.1=a:1:2\nserver.2=b:1:2\n")}, zookeeperBadConfig, "Apache ZooKeeper"},
		{[]string{file("taken", data+fmt.Sprintf("clientPort=%d\nclientPortAddress=localhost\n", taken.Addr().(*net.TCPAddr).Port))},
			zookeeperUnexpected, "port in use"},
	} {
		var out, errs bytes.Buffer
		code := runZookeeperStart(t.Context(), c.args, tool.IO{In: strings.NewReader(""), Out: &out, Err: &errs}, func() {})
		if code != c.code || !strings.Contains(errs.String(), c.want) {
			t.Errorf("%v: exit code %d, %s", c.args, code, errs.String())
		}
	}

	// The server logs "server started", and stops when its context is cancelled.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var out bytes.Buffer
	said := &screen.LineWriter{Line: func(line string) {
		out.WriteString(line + "\n")
		if strings.Contains(line, "server started") {
			cancel()
		}
	}}
	serving := file("free", data+"clientPort=0\nclientPortAddress=localhost\n")
	if code := runZookeeperStart(ctx, []string{serving}, tool.IO{In: strings.NewReader(""), Out: said, Err: said}, func() {}); code != 0 ||
		ctx.Err() == nil {
		t.Errorf("exit code %d\n%s", code, out.String())
	}
}
