package secure

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/base/properties"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/internal/config"
	"gregor/test/kit"
)

func succeeds(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errs := tooltest.Run(t, Command(), "", args...)
	if code != 0 {
		t.Fatalf("%q: exit code %d, %s%s", args, code, out, errs)
	}
	return out
}

// edited runs `gregor secure` in a new working directory, and appends lines to the properties file
// of each node. It saves the files as a Windows editor does, with a BOM and CRLF. In lines, §
// stands for the node id.
func edited(t *testing.T, hosts string, lines ...string) {
	t.Chdir(t.TempDir())
	succeeds(t, "--hosts", hosts, "--names", "balancer")
	for i := range properties.List(hosts) {
		file := fmt.Sprintf("secure/node-%d.properties", i+1)
		text, err := os.ReadFile(file)
		kit.Must(t, err)
		saved := strings.NewReplacer("§", strconv.Itoa(i+1), "\n", "\r\n").Replace("\ufeff" + string(text) + lines[i%len(lines)])
		kit.Must(t, os.WriteFile(file, []byte(saved), 0o600))
		kit.Must(t, os.Chmod(file, 0o600))
	}
}

func wantSettings(t *testing.T, file, settings string) {
	t.Helper()
	props, err := config.ReadProperties(file)
	kit.Must(t, err)
	for key, want := range tool.KeyValues(strings.Split(settings, "\n")) {
		if props[key] != want {
			t.Errorf("%s: %s is %q, want %q", file, key, props[key], want)
		}
	}
}

func TestAnAddedNodeHasTheSettingsOfItsCluster(t *testing.T) {
	const remote, local = "k1,k2,k3", "localhost,localhost,localhost"
	for name, c := range map[string]struct{ hosts, host, lines, want string }{
		"continued": {remote, "k4", "log.retention.hours : 87\\\n  60\nmy.plugin=größe\\", "log.retention.hours=8760\nmy.plugin=größe"},
		"provided": {
			remote, "k4", "a=${file:/s:a}\nb=${file:/s/node-§.txt:b}\nlog.dirs=${env:D}",
			"a=${file:/s:a}\nb=${file:/s/node-4.txt:b}\nlog.dirs=${env:D}",
		},
		"identity": {
			remote, "k4", "broker.id=§\nbroker.rack=r§\ncordoned.log.dirs=*",
			"node.id=4\nprocess.roles=broker\nbroker.id=\nbroker.rack=\ncordoned.log.dirs=",
		},
		"shared": {
			remote, "k4", "a=http://k1/node-1\nnum.io.threads=§",
			"a=http://k1/node-1\nnum.io.threads=1\ncontroller.quorum.voters=1@k1:9094,2@k2:9094,3@k3:9094",
		},
		"disks": {
			remote, "k4", "log.dirs=/disk1/kafka-§,/disk2/k§/logs\nmetadata.log.dir=/meta",
			"log.dirs=/disk1/kafka-4,/disk2/k4/logs\nmetadata.log.dir=/meta",
		},
		"same machine": {
			remote, "k1", "log.dirs=/a,/b\naudit.log.file=/audit\nweb.listener=http://:80",
			"log.dirs=/a-node-4,/b-node-4\naudit.log.file=/audit-node-4\nweb.listener=http://:81",
		},
		"ports": {local, "localhost", "web.listener=http://localhost:800§\naudit.log.file=/audit-§.log",
			"web.listener=http://localhost:8004\naudit.log.file=/audit-4.log\nlisteners=CLIENTS://localhost:9101,BROKERS://localhost:9102"},
		"listeners": {
			remote, "fd00::4",
			"listeners=CLIENTS://:9092,BROKERS://k§:9093, CONTROLLER://:9094,OWN://127.0.0.1:7000\nweb.listener=https://k§:443",
			"listeners=CLIENTS://:9092,BROKERS://[fd00::4]:9093,OWN://127.0.0.1:7000\nweb.listener=https://[fd00::4]:443\nadvertised.listeners=CLIENTS://[fd00::4]:9092,BROKERS://[fd00::4]:9093",
		},
		"key store": {
			remote, "k4", "ssl.keystore.type=PKCS12\nssl.keystore.location=/k§.p12\nssl.keystore.password=p§",
			"ssl.keystore.type=PEM\nssl.keystore.password=",
		},
		"of one": {
			"k1", "k2", "log.dirs=/a/node-1,/b/node-1\nsuper.users=User:k1",
			"log.dirs=/a/node-2,/b/node-2\nsuper.users=User:k1\ndefault.replication.factor=1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			edited(t, c.hosts, c.lines)
			succeeds(t, "--add-node", c.host)
			node := fmt.Sprint("secure/node-", len(properties.List(c.hosts))+1)
			wantSettings(t, node+".properties", c.want)
			cert, err := readCertificate(node + ".pem")
			kit.Must(t, err)
			if names := namesOf(cert); !slices.Contains(names, "balancer") || slices.Contains(names, "k1") != (c.host == "k1") {
				t.Errorf("the certificate is for %v, want its own host and the balancer", names)
			}
			info, err := os.Stat(node + ".properties")
			kit.Must(t, err)
			if runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
				t.Errorf("the mode is %v, want that of the other files", info.Mode())
			}
		})
	}
}

func TestAnAddedNodeKeepsWhatAnyBrokerKeeps(t *testing.T) {
	edited(t, "k1,k2,k3", "log.retention.ms=1000", "log.retention.hours=8760", "log.retention.ms=1000")
	if out := succeeds(t, "--add-node", "k4"); !strings.Contains(out, "differ in log.retention.hours") {
		t.Errorf("the difference is not named: %s", out)
	}
	wantSettings(t, "secure/node-4.properties", "log.retention.hours=8760\nlog.retention.ms=")
}

func TestAnAddedNodeKeepsOffsetsAsLongAsAnyBroker(t *testing.T) {
	edited(t, "k1,k2,k3", "", "offsets.retention.minutes=525600", "")
	succeeds(t, "--add-node", "k4")
	wantSettings(t, "secure/node-4.properties", "offsets.retention.minutes=525600")
}

func TestTheOperatorDecidesBetweenFilesWithoutASafeChoice(t *testing.T) {
	for _, setting := range []string{"log.cleanup.policy=compact", "super.users=User:ann", "connections.max.reauth.ms=60000",
		"audit.log.file=/audit", "remote.log.storage.url=s3://b"} {
		edited(t, "k1,k2", "", setting)
		key, value, _ := strings.Cut(setting, "=")
		code, _, errs := tooltest.Run(t, Command(), "", "--add-node", "k3")
		if code != 1 || !strings.Contains(errs, key) || strings.Contains(errs, value) {
			t.Errorf("%s: want a refusal that names only the key, got exit code %d, %s", setting, code, errs)
		}
		succeeds(t, "--add-node", "k3", "--like", "2")
		wantSettings(t, "secure/node-3.properties", setting)
	}
}

func TestTheFilesFollowTheirDirectoryAndFindTheirData(t *testing.T) {
	root := filepath.ToSlash(t.TempDir())
	t.Chdir(root)
	succeeds(t, "--dir", "a/secure", "--data", "a/data")
	kit.Must(t, os.MkdirAll("a/data/node-1", 0o755))
	want := func(dir, data, node string) {
		t.Helper()
		wantSettings(t, dir+"/"+node+".properties",
			fmt.Sprintf("ssl.keystore.location=%s/%s/%s.pem\nlog.dirs=%[1]s/%[4]s/%[3]s", root, dir, node, data))
	}
	kit.Must(t, os.CopyFS("b [1]", os.DirFS("a")))
	succeeds(t, "--dir", "b [1]/secure", "--add-node", "localhost")
	succeeds(t, "--dir", "b [1]/secure", "--relocate")
	want("b [1]/secure", "b [1]/data", "node-1")
	want("b [1]/secure", "b [1]/data", "node-2")
	kit.Must(t, os.Rename("a/secure", "alone"))
	succeeds(t, "--dir", "alone", "--relocate")
	want("alone", "a/data", "node-1")
}

func TestRenewSaysWhichFileGoesWhere(t *testing.T) {
	edited(t, "localhost,k2", "")
	onMachine, err := filepath.Abs("secure/node-2.pem")
	kit.Must(t, err)
	if out := succeeds(t, "--renew"); strings.Contains(out, "node-1.pem") {
		t.Errorf("node 1 has its new file already:\n%s", out)
	}
	kit.Must(t, os.Rename("secure", "safe"))
	out := filepath.ToSlash(succeeds(t, "--dir", "safe", "--renew"))
	if want := "safe/node-2.pem to " + filepath.ToSlash(onMachine) + " on k2"; !strings.Contains(out, want) ||
		!strings.Contains(out, "--relocate") {
		t.Errorf("want %q and the hint in:\n%s", want, out)
	}
}

func TestADiskThatStaysBehindStaysInUse(t *testing.T) {
	root := filepath.ToSlash(t.TempDir())
	t.Chdir(root)
	succeeds(t, "--dir", "a/secure")
	c, err := Open(root + "/a/secure")
	kit.Must(t, err)
	c.Nodes[0].Set("log.dirs", root+"/a/data/node-1,"+root+"/a/disk/node-1")
	kit.Must(t, errors.Join(c.Save(), os.MkdirAll("b/data/node-1", 0o755),
		os.MkdirAll("a/disk/node-1", 0o755), os.Rename("a/secure", "b/secure")))
	succeeds(t, "--dir", "b/secure", "--relocate")
	wantSettings(t, "b/secure/node-1.properties", "log.dirs="+root+"/b/data/node-1,"+root+"/a/disk/node-1")
}

func TestOnlyANewClusterGetsTheTrash(t *testing.T) {
	edited(t, "k1", "")
	wantSettings(t, "secure/node-1.properties", "deleted.topic.retention.ms=86400000")
	c, err := Open("secure")
	kit.Must(t, err)
	c.Nodes[0].Remove("deleted.topic.retention.ms")
	kit.Must(t, c.Save())
	succeeds(t, "--add-node", "k2")
	wantSettings(t, "secure/node-2.properties", "deleted.topic.retention.ms=")
}
