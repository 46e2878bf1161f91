package image

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/docker"
)

func TestImage(t *testing.T) {
	e := begin(t)
	for _, c := range []struct {
		name string
		run  func(*testing.T, *docker.Engine)
	}{
		{"keeps its data on a read-only file system", keepsDataWhenReadOnly},
		{"runs the usual scripts", runsUsualScripts},
		{"stops cleanly below a shell", stopsCleanlyBelowShell},
		{"waits for the whole script of Testcontainers", waitsForWholeScript},
		{"declares its packages", declaresPackages},
		{"minimal", minimalImageServes},
		{"Compose file of the manual", composeFileOfManual},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, e) })
	}
}

func keepsDataWhenReadOnly(t *testing.T, e *docker.Engine) {
	flags := []string{"--read-only", "--volume", "data:/var/lib/kafka/data", "gregor"}
	e.Run(t, "invalid", docker.Env("KAFKA_NUM_PARTITIONS=many", flags...)...).AwaitExit(1).AwaitLog("KAFKA_NUM_PARTITIONS: .*many")
	first := e.Run(t, "first", flags...).AwaitLog(started)
	first.Sh("id -u; kafka-cluster.sh cluster-id --bootstrap-server "+local, "^1000\n", "5L6g3nShT-eMCtK--X86sw")
	produce(first, local, "old")
	first.Stop(0)
	e.Run(t, "other", docker.Env("CLUSTER_ID=4L6g3nShT-eMCtK--X86sw", flags...)...).AwaitExit(1).AwaitLog("Invalid cluster.id")
	consume(e.Run(t, "second", flags...).AwaitLog(started), local, "old")
}

// The user is one that OpenShift might assign.
func runsUsualScripts(t *testing.T, e *docker.Engine) {
	kafka := e.Run(t, "kafka", docker.Env("KAFKA_WEB_LISTENER=http://:8092 A-B.C=1", "--user", "1000680000:0", "gregor")...)
	kafka.AwaitLog(started)
	e.Docker(t, "cp", e.WriteFile(t, "commands", read(t, "testdata/commands.txt")), kafka.ID+":/")
	failures := kafka.Sh(`cd /tmp; while read -r line; do
		out=$(timeout 60 sh -eo pipefail -c "$line" 2>&1 </dev/null) || echo "$line: $out"
	done </commands`)
	if failures != "" {
		t.Errorf("these commands fail:\n%s", failures)
	}
}

func stopsCleanlyBelowShell(t *testing.T, e *docker.Engine) {
	script := e.WriteFile(t, "start.sh", "#!/bin/sh\nset -eu\n/etc/kafka/docker/run\necho ended\n")
	for name, command := range map[string][]string{
		"script":     {"./start.sh"},
		"nested":     {"sh", "-c", "true; /start.sh"},
		"background": {"bash", "-c", "/etc/kafka/docker/run & sleep infinity"},
	} {
		c := e.Run(t, name, append([]string{"--volume", script + ":/start.sh", "gregor"}, command...)...)
		c.AwaitLog(started).Stop(143).AwaitLog(stopped)
	}
	e.Run(t, "failing", "gregor", "sh", "-c", "(exit 7)").AwaitExit(7)
}

// The script is empty at first, and then still open for writing, as while Docker copies it.
func waitsForWholeScript(t *testing.T, e *docker.Engine) {
	const script = "/tmp/testcontainers_start.sh"
	c := e.Run(t, "waiting", "--volume", e.Dir+"/signals:/signals", "gregor",
		"sh", "-c", "while [ ! -f "+script+" ]; do sleep 0.1; done; "+script)
	c.Sh("install /dev/null " + script + "; sleep 0.3")
	e.Docker(t, "exec", "--detach", c.ID, "sh", "-c", "exec >"+script+"; echo exit 7; until [ -f /signals/close ]; do sleep 0.1; done")
	c.AwaitLog("Text file busy")
	e.WriteFile(t, "signals/close", "")
	c.AwaitExit(7)
}

// Each package has its license and its source in the image, and an entry in the SBOM.
func declaresPackages(t *testing.T, e *docker.Engine) {
	type component struct{ Name, Version string }
	var sbom struct{ Components []component }
	kit.Must(t, json.Unmarshal([]byte(read(t, strings.TrimSuffix(docker.Image(t), ".tar")+".cdx.json")), &sbom))
	c := e.Run(t, "idle", "gregor", "sleep", "infinity")
	packages := c.Sh(`awk '/^Package/ { name = $2 } /^Version/ { print name, $2 }' /var/lib/dpkg/status | while read name version; do
		test -s /usr/share/doc/$name/copyright
		grep -q "^$name .*=." /usr/share/doc/SOURCES
		echo $name $version
	done`, "(?m)^bash ", "(?m)^libc6 ")
	for line := range strings.Lines(packages) {
		if p := strings.Fields(line); !slices.Contains(sbom.Components, component{p[0], p[1]}) {
			t.Errorf("the SBOM lacks %v", p)
		}
	}
	c.Sh("cat /etc/os-release /usr/share/common-licenses/GPL-3 /opt/kafka/THIRD_PARTY_LICENSES", "ID=debian")
	smallerThan(t, docker.Image(t), 50e6)
}

func minimalImageServes(t *testing.T, e *docker.Engine) {
	smallerThan(t, docker.MinimalImage(t), 25e6)
	e.Load(t, docker.MinimalImage(t), "minimal")
	kafka := e.Run(t, "kafka", "--read-only", "minimal").AwaitLog(started)
	e.Docker(t, "exec", kafka.ID, "/bin/kafka-topics", "--bootstrap-server", local, "--create", "--topic", "t")
	programs := e.MustCommand(t, "sh", "-c", `docker export "$0" | tar -tv | awk '/^-..x/ && $3 > 0 { print $NF }'`, kafka.ID)
	if programs != "opt/kafka/bin/gregor\n" {
		t.Errorf("the minimal image has these programs, want only gregor:\n%s", programs)
	}
	kafka.Stop(0)
}

func smallerThan(t *testing.T, archive string, limitBytes int64) {
	t.Helper()
	info, err := os.Stat(archive)
	kit.Must(t, err)
	if info.Size() > limitBytes {
		t.Errorf("%s has %d bytes, want at most %d", archive, info.Size(), limitBytes)
	}
}

func TestTutorialInImage(t *testing.T) {
	kit.SoakOnly(t)
	c := begin(t).Run(t, "tutorial", "--read-only", "--tmpfs", "/tmp", "gregor", "gregor", "tutorial", "--short")
	c.AwaitExit(0).AwaitLog("Every outcome is as the tutorial says")
}
