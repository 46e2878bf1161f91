package chart

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/docker"
	"gregor/test/kit/kubernetes"
	"gregor/test/kit/releases"
)

const chart = "../../../packaging/helm/gregor"

// latestRelease is the commit of the latest release, whose chart must be upgradable.
var latestRelease = releases.Commit(releases.Latest)

func begin(t *testing.T) {
	if os.Getenv("GREGOR_PACKAGES") == "" {
		t.Skip("run make packages")
	}
}

// TestInKubernetes runs all cases that need a cluster, each in a namespace of its own.
func TestInKubernetes(t *testing.T) {
	begin(t)
	e := docker.Start(t)
	e.Load(t, docker.Image(t), "gregor:0.0.0")
	cluster := kubernetes.Start(t, e)
	const gate, soak = true, false
	for _, c := range []struct {
		name   string
		inGate bool
		mode   kubernetes.Mode
		test   func(release)
	}{
		{"UpgradeWaitsForAPodThatFails", gate, kubernetes.Run, upgradeWaitsForAPodThatFails},
		{"OldSettingsStayWhileUsed", gate, kubernetes.Pretend, oldSettingsStayWhileUsed},
		{"UsualValuesAreAccepted", gate, kubernetes.Pretend, usualValuesAreAccepted},
		{"UpgradeIsRefusedUnlessItRepairs", soak, kubernetes.Pretend, upgradeIsRefusedUnlessItRepairs},
		{"VolumesGrowAsAdvised", soak, kubernetes.Pretend, volumesGrowAsAdvised},
		{"UnfinishedJobsEnd", soak, kubernetes.Pretend, unfinishedJobsEnd},
		{"BadUpgradeIsRolledBack", soak, kubernetes.Run, badUpgradeIsRolledBack},
		{"ReleasedChartGrows", soak, kubernetes.Run, releasedChartGrows},
		{"ScaleDownKeepsRecords", soak, kubernetes.Run, scaleDownKeepsRecords},
		{"ClusterFileIsApplied", soak, kubernetes.Run, clusterFileIsApplied},
		{"UninstallEndsWaitingPods", soak, kubernetes.Run, uninstallEndsWaitingPods},
		{"FrozenNodeIsKilled", soak, kubernetes.Run, frozenNodeIsKilled},
		{"PodsDeletedTogetherTakeTurns", soak, kubernetes.Run, podsDeletedTogetherTakeTurns},
		{"PodThatReachesNoBrokerIsRolledBack", soak, kubernetes.Run, podThatReachesNoBrokerIsRolledBack},
		{"SecretCannotOpenTheOutside", soak, kubernetes.Run, secretCannotOpenTheOutside},
		{"SecuredClusterInZones", soak, kubernetes.Run, securedClusterInZones},
		{"NodePortsAreAdvertised", soak, kubernetes.Run, nodePortsAreAdvertised},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !c.inGate {
				kit.SoakOnly(t)
			}
			t.Parallel()
			c.test(release{cluster.Namespace(t, c.mode), t})
		})
	}
}

// releasedChart returns the directory with the chart of a commit.
func releasedChart(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	host(t, fmt.Sprintf("git -C ../../.. archive %s:packaging/helm | tar -C %s -x", commit, dir))
	return filepath.Join(dir, "gregor")
}

func host(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.Command("bash", "-eo", "pipefail", "-c", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// release is the Helm release "gregor" in a namespace.
type release struct {
	*kubernetes.Namespace
	t *testing.T
}

const (
	upgrade = "helm upgrade gregor " + chart + " --reuse-values "
	local   = " --bootstrap-server localhost:9092"
	topics  = "inside gregor-0 kafka-topics.sh" + local
)

func retention(hours any) string {
	return fmt.Sprintf(` --set 'config.log\.retention\.hours=%v'`, hours)
}

// apply runs a command of helm, and waits until all pods have the new revision and are ready.
func (r release) apply(command string) {
	r.t.Helper()
	r.Sh(command)
	r.awaitRollout()
}

func (r release) awaitRollout() {
	r.t.Helper()
	r.Sh("kubectl rollout status statefulset/gregor --timeout 4m")
}

func (r release) install(flags string) {
	r.t.Helper()
	r.apply("helm install gregor " + chart + " " + flags)
}

func (r release) setDown(pod string, down bool) {
	r.t.Helper()
	r.SetDown(pod, down)
	r.Await(get("pod "+pod, `.status.conditions[?(@.type=="Ready")].status`), fmt.Sprint("(?i)", !down))
}

// get returns a command that prints a field of some objects.
func get(objects, field string) string {
	return "kubectl get " + objects + " -o 'jsonpath={" + field + "}'"
}

// keepsPods fails the test if one of the pods is deleted during the action.
func (r release) keepsPods(pods string, action func()) {
	r.t.Helper()
	state := get("pod "+pods, ".items[*].metadata.uid}{.items[*].metadata.deletionTimestamp")
	before := r.Sh(state)
	action()
	r.Sh(state, "^"+before+"$")
}

// produce writes a record to the topic t with acks=all.
func (r release) produce(pod, record string) {
	r.t.Helper()
	r.Sh("echo " + record + " | inside " + pod + " kafka-console-producer.sh --sync --request-required-acks -1 --topic t" + local)
}

// consume checks that the topic t starts with these records.
func (r release) consume(records ...string) {
	r.t.Helper()
	const command = "inside gregor-0 kafka-console-consumer.sh --topic t --partition 0 --offset earliest --timeout-ms 60000"
	r.Sh(fmt.Sprint(command, local, " --max-messages ", len(records), " 2>/dev/null"), "^"+strings.Join(records, "\n")+"\n")
}
