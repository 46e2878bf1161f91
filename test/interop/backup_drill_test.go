package interop

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/seaweed"
)

// TestBackupDrillOnS3 backs up a secured cluster under load, destroys its disks and its tiered
// store, and restores it with the steps of docs/operate/backup.md. The commands are killed at
// random moments, and repeated.
func TestBackupDrillOnS3(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	backup := newDrilledBackup(t)
	port := kit.FreePorts(t, drillPorts)
	old := startDrillCluster(t, port)
	apps := startDrillApplications(t, old)

	t.Log("the backups begin")
	backup.createDespiteKills(old, func() {})
	apps.awaitProgress()
	// Only the older generations have this topic, so prune has objects to delete.
	old.tool("topics --delete --topic scratch")
	for range 2 {
		backup.createDespiteKills(old, func() {})
		apps.awaitProgress()
	}
	backup.pruneDespiteKills()
	var before drillMoment
	backup.createDespiteKills(old, func() { before = apps.moment() })
	handedOut := apps.handedOut.Load()
	backup.prune()

	t.Log("the applications do work that the backup lacks, and all is destroyed")
	apps.awaitProgress()
	apps.stop()
	originals := old.originals(before.bounds)
	description := old.tool("export")
	old.destroy()

	t.Log("a new cluster is restored")
	fresh := startDrillCluster(t, port)
	backup.restoreDespiteKills(fresh)
	if got := fresh.tool("export"); got != description {
		t.Errorf("the restored cluster is:\n%s\nwant:\n%s", got, description)
	}
	if got, want := fresh.topics(), slices.Sorted(maps.Keys(originals)); !slices.Equal(got, want) {
		t.Fatalf("the restored topics are %q, want %q", got, want)
	}
	for topic, o := range originals {
		fresh.checkRestored(topic, o)
	}
	fresh.checkPositions("app-counter")
	if cut := checkLedger(fresh.access, apps.books.topic, before.committed, apps.books.positioned(fresh.access)); len(cut) > 0 {
		t.Errorf("transactions of %v are cut", cut)
	}

	t.Log("the applications go on")
	apps.moveTo(fresh)
	apps.checkPermissions()
	apps.checkSchemas()
	apps.checkShareGroup(before.accepted, handedOut)
	apps.checkProducers()
	apps.checkStreams()
	apps.checkConnect()
	apps.awaitOffloaded()
	fresh.checkRestored("app-tiered", originals["app-tiered"])

	t.Log("the new cluster continues the backup")
	backup.createDespiteKills(fresh, func() {})
}

// drilledBackup is an encrypted backup in SeaweedFS.
type drilledBackup struct {
	t        *testing.T
	url, key string
	env      []string
	random   *mathrand.Rand
}

func newDrilledBackup(t *testing.T) *drilledBackup {
	store := seaweed.Start(t)
	b := &drilledBackup{
		t: t, url: "s3://" + store.Bucket + "/kafka?endpoint=" + store.Endpoint, key: filepath.Join(t.TempDir(), "backup.key"),
		env: store.Env(), random: mathrand.New(mathrand.NewPCG(kit.Seed(), 0)),
	}
	key := kit.MustGet(x509.MarshalPKCS8PrivateKey(kit.MustGet(rsa.GenerateKey(rand.Reader, 2048))))
	kit.Must(t, os.WriteFile(b.key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	return b
}

// runAtMost runs a subcommand, and kills it after a time. If it ends before, it must succeed.
func (b *drilledBackup) runAtMost(limit time.Duration, args ...string) (stdout string, hasEnded bool) {
	b.t.Helper()
	cmd := exec.Command(kit.Binary(b.t), slices.Concat([]string{"backup"}, args, []string{"--key", b.key})...)
	cmd.Env = append(cmd.Environ(), b.env...)
	var out, errOut kit.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	process := kit.StartProcess(b.t, cmd)
	select {
	case <-process.Done():
	case <-time.After(limit):
		process.Kill()
	}
	code := process.Wait(b.t)
	if code > 0 {
		b.t.Fatalf("gregor backup %q ends with %d:\n%s%s", args, code, &out, &errOut)
	}
	return out.String(), code == 0
}

func (b *drilledBackup) run(args ...string) string {
	b.t.Helper()
	out, hasEnded := b.runAtMost(kit.Patience, args...)
	if !hasEnded {
		b.t.Fatalf("gregor backup %q does not end:\n%s", args, out)
	}
	return out
}

// despiteKills repeats a subcommand until it ends. Each attempt gets a little more time on average,
// so that the kills fall into all steps on a machine of any speed.
func (b *drilledBackup) despiteKills(beforeEach func(), args ...string) string {
	b.t.Helper()
	kills := 0
	for limit := 20 * time.Millisecond; limit < 2*kit.Patience; limit += limit / 3 {
		beforeEach()
		took := limit/2 + time.Duration(b.random.Int64N(int64(limit/2)))
		if out, hasEnded := b.runAtMost(took, args...); hasEnded {
			b.t.Logf("%s was killed %d times, and then needed less than %v", args[0], kills, took)
			return out
		}
		kills++
		if limit > time.Second {
			limit *= 2 // The machine is busy, and small steps would take minutes.
		}
	}
	b.t.Fatalf("gregor backup %q does not end", args)
	return ""
}

func (b *drilledBackup) verify() {
	b.t.Helper()
	if out := b.run("verify", "--from", b.url); !strings.Contains(out, "Damaged or missing: 0.") {
		b.t.Fatalf("verify prints:\n%s", out)
	}
}

func (b *drilledBackup) createDespiteKills(c *drillCluster, beforeEach func()) {
	b.t.Helper()
	out := b.despiteKills(beforeEach, append([]string{"create", "--to", b.url, "--output", "json"}, c.connection()...)...)
	if g := parseGeneration(b.t, out); g.CutProducers > 0 || len(g.Missing) > 0 {
		b.t.Errorf("the generation is not complete: %+v", g)
	}
	b.verify()
}

// pruneDespiteKills checks the generations that are left after each kill.
func (b *drilledBackup) pruneDespiteKills() {
	b.t.Helper()
	b.despiteKills(b.verify, b.pruneArguments()...)
	b.verify()
}

// prune leaves only the newest generation.
func (b *drilledBackup) prune() {
	b.t.Helper()
	if out := b.run(b.pruneArguments()...); !strings.Contains(out, "Generations that stay: 1.") {
		b.t.Errorf("prune prints:\n%s", out)
	}
	b.verify()
}

func (b *drilledBackup) pruneArguments() []string {
	return []string{"prune", "--from", b.url, "--keep", "0s", "--execute"}
}

func (b *drilledBackup) restoreDespiteKills(c *drillCluster) {
	b.t.Helper()
	args := append([]string{"restore", "--from", b.url}, c.connection()...)
	if plan := b.run(args...); !strings.Contains(plan, "Nothing was changed. Add --execute") {
		b.t.Fatalf("the plan is:\n%s", plan)
	}
	b.despiteKills(func() {}, append(args, "--execute")...)
}

// drillPorts is the number of ports of a drillCluster: three for each node, then one for each
// registry.
const drillPorts = 12

// drillCluster is a new cluster of three nodes from gregor secure, with schema registries and a
// tiered store. Its access is that of the administrator.
type drillCluster struct {
	access
	// disks has all that the cluster stores, and secure its settings and keys.
	disks, secure string
	registryURL   string
	nodes         []*kit.Process
}

func startDrillCluster(t *testing.T, port int) *drillCluster {
	disks := t.TempDir()
	c := &drillCluster{disks: disks, secure: filepath.Join(disks, "secure"), registryURL: fmt.Sprint("https://localhost:", port+9)}
	store := filepath.Join(disks, "tiered")
	kit.Must(t, os.Mkdir(store, 0o700))
	kit.MustTool(t, "secure", "--dir", c.secure, "--data", disks, "--brokers", "3", "--port", fmt.Sprint(port))
	for id := 1; id <= 3; id++ {
		file := filepath.Join(c.secure, fmt.Sprintf("node-%d.properties", id))
		writeLines(t, file, slices.Concat(kit.SecureSettings(t, c.secure, id), briskGroups(), []string{
			fmt.Sprint("schema.registry.listener=https://localhost:", port+8+id), "remote.log.storage.url=" + kit.FileURL(store),
			"remote.log.manager.task.interval.ms=500", "log.initial.task.delay.ms=100", "log.retention.check.interval.ms=500",
			"transaction.state.log.num.partitions=3", "group.initial.rebalance.delay.ms=0",
		})...)
		kit.MustTool(t, "storage", "format", "--config", file, "@"+filepath.Join(c.secure, "format.args"))
		node := kit.StartProcess(t, exec.Command(kit.Binary(t), "server-start", file))
		kit.KeepIfFailed(t, fmt.Sprint("node ", node.Cmd.Process.Pid), node.Out.String)
		c.nodes = append(c.nodes, node)
	}
	c.access = newAccess(t, fmt.Sprint("localhost:", port), kit.Secured(t, c.secure, "admin", kit.AdminPassword(t, c.secure))...)
	kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), c.admin, 3) })
	return c
}

func (c *drillCluster) connection() []string {
	return []string{"--bootstrap-server", c.addr, "--command-config", filepath.Join(c.secure, "clients", "admin.properties")}
}

// tool runs a tool as the administrator.
func (c *drillCluster) tool(line string) string {
	c.t.Helper()
	args := append(strings.Fields(line), c.connection()...)
	return kit.MustTool(c.t, args[0], args[1:]...)
}

func (c *drillCluster) destroy() {
	c.admin.Close()
	for _, node := range c.nodes {
		node.Kill()
	}
	kit.Must(c.t, os.RemoveAll(c.disks))
}
