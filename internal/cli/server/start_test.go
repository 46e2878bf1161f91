package server

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"gregor/internal/base/properties"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/internal/config"
)

func TestServerStartOptionsAreParsed(t *testing.T) {
	for _, c := range []struct {
		args string
		want serverFlags
		err  string
	}{
		{"server.properties", serverFlags{file: "server.properties", log: defaultLogOptions()}, ""},
		{"-daemon s.p --override a=b --override=c=d",
			serverFlags{file: "s.p", daemon: true, log: defaultLogOptions(), overrides: []string{"a=b", "c=d"}}, ""},
		{"-name kafka -loggc s.p --log-level debug --log-format=JSON --log-file-max-bytes 0 --log-old-files 2",
			serverFlags{file: "s.p", log: logOptions{slog.LevelDebug, "json", process.Rotation{OldFiles: 2}}}, ""},
		{"a --log-format xml", serverFlags{}, "must be text or json"},
		{"a --log-file-max-bytes 1MB", serverFlags{}, "must be a number of bytes"},
		{"a --log-old-files 0", serverFlags{}, "from 1 to 1000"},
		{"", serverFlags{}, "properties file is missing"},
		{"a b", serverFlags{}, "non argument parameter: b"},
		{"a --nothing", serverFlags{}, "nothing is not a recognized option"},
		{"a --override", serverFlags{}, "requires an argument"},
		{"a --log-level loud", serverFlags{}, "must be one of"},
	} {
		got, err := parseServerStart(strings.Fields(c.args))
		if c.err != "" {
			if err == nil || !strings.Contains(err.Error(), c.err) {
				t.Errorf("%q: %v, want %q", c.args, err, c.err)
			}
			continue
		}
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q: %+v, %v", c.args, got, err)
		}
	}
}

func TestServerStartRefusesInvalidInput(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "s.properties")
	data := filepath.Join(dir, "data")
	if err := os.WriteFile(file, []byte(properties.Line("log.dirs", data)+"num.partitions=0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{filepath.Join(dir, "none")}, "no such file"},
		{[]string{file}, file + ": Invalid value 0 for configuration num.partitions: Value must be at least 1"},
		{[]string{file, "--override", "num.partitions=x"}, "--override: Invalid value x for configuration num.partitions"},
		{[]string{file, "--override", "num.partitions=1", "--override", "zookeeper.connect=localhost:2181",
			"--override", "zookeeper.metadata.migration.enable=true"}, "not supported in this version"},
		{[]string{file, "--override", "x"}, "expected key=value"},
	} {
		var out, err bytes.Buffer
		code := runServerStart(t.Context(), c.args, tool.IO{In: strings.NewReader(""), Out: &out, Err: &err}, func() {
			t.Error("a broker starts")
		})
		if code != 1 || !strings.Contains(err.String(), c.want) {
			t.Errorf("%v: exit code %d, %s", c.args, code, err.String())
		}
	}
	if _, err := os.Stat(data); !os.IsNotExist(err) {
		t.Error("the directory of a broker that was refused is made")
	}
}

func TestStaleAdvertisedListenersCauseAWarning(t *testing.T) {
	for _, c := range []struct {
		listeners, advertised string
		overrides             []string
		want                  string
	}{
		{"PLAINTEXT://:9093", "PLAINTEXT://localhost:9092", []string{"listeners=PLAINTEXT://:9093"},
			"add --override advertised.listeners=PLAINTEXT://localhost:9093"},
		{"A://:9092,B://:9095", "A://localhost:9092,B://localhost:9094",
			[]string{"listeners=A://:9092,B://:9095"}, "add --override advertised.listeners=B://localhost:9095"},
		{"PLAINTEXT://:9092", "PLAINTEXT://localhost:9092", []string{"listeners=PLAINTEXT://:9092"}, ""},
		{"PLAINTEXT://:9093", "", []string{"listeners=PLAINTEXT://:9093"}, ""},
		{"PLAINTEXT://:9093", "PLAINTEXT://proxy:19092", nil, ""},
		{"PLAINTEXT://:9093", "PLAINTEXT://proxy:19092", []string{
			"listeners=PLAINTEXT://:9093", "advertised.listeners=PLAINTEXT://proxy:19092",
		}, ""},
	} {
		v, _, err := config.ParseBroker(map[string]string{
			"listeners": c.listeners, "advertised.listeners": c.advertised,
			"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,A:PLAINTEXT,B:PLAINTEXT",
			"inter.broker.listener.name":     strings.SplitN(c.listeners, ":", 2)[0],
		})
		if err != nil {
			t.Fatal(err)
		}
		got := advertisedPortWarning(serverFlags{file: "server.properties", overrides: c.overrides}, v)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// The invalid override ends the starts that are not refused for their file.
func TestBrokerRefusesAFileThatIsOnlyForZooKeeper(t *testing.T) {
	for text, want := range map[string]string{
		"dataDir=zk\nclientPort=2181":              "zookeeper-server-start",
		"dataDir=zk\nserver.1=a:2888:3888;2181":    "zookeeper-server-start",
		"dataDir=zk\nclientPort=2181\nbroker.id=1": "num.partitions",
		"": "num.partitions",
	} {
		dir := tooltest.WriteFiles(t, map[string]string{"file": text})
		code, _, stderr := tooltest.Run(t, StartCommand(func() {}), "", filepath.Join(dir, "file"),
			"--override", "log.dirs="+dir, "--override", "num.partitions=many")
		if code != 1 || !strings.Contains(stderr, want) {
			t.Errorf("%q: exit code %d and %q, want 1 and %q", text, code, stderr, want)
		}
	}
}
