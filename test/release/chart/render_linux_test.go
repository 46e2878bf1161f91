package chart

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/test/kit"
	"gregor/test/kit/releases"
)

const template = "helm template gregor " + chart + " "

func TestManifestsAreTheChart(t *testing.T) {
	begin(t)
	host(t, template+"| diff -B - ../../../packaging/kubernetes/gregor.yaml # make manifests writes it")
	host(t, "helm lint --strict "+chart)
}

// withDefaultsOf returns a command that renders the chart with the values.yaml of a commit, as an
// upgrade with --reuse-values does.
func withDefaultsOf(t *testing.T, commit string) (template string) {
	mixed := releasedChart(t, commit)
	host(t, "cp -r "+chart+"/{templates,values.schema.json} "+mixed)
	return "helm template gregor " + mixed + " "
}

func TestDefaultsOfTheReleasedChartGiveTheSameObjects(t *testing.T) {
	begin(t)
	mixed := withDefaultsOf(t, latestRelease)
	for _, flags := range []string{
		"",
		"--set externalAccess.enabled=true,rack.enabled=true,metrics.podMonitor.enabled=true,sasl.existingSecret=s,scaleDown.from=4",
	} {
		host(t, mixed+flags+" | diff - <("+template+flags+")")
	}
}

func TestDefaultsOfAnOutdatedChartAreRefused(t *testing.T) {
	begin(t)
	if got := host(t, "! "+withDefaultsOf(t, releases.Commit("0.3.0"))); !strings.Contains(got, "--reset-then-reuse-values") {
		t.Errorf("the refusal is %q, want the advice to reset the defaults", got)
	}
}

func TestValuesReachTheObjects(t *testing.T) {
	begin(t)
	const jobs = "-s templates/scaledown.yaml -f testdata/released.yaml --set scaleDown.from=6"
	for _, c := range []struct{ flags, want, unwanted string }{
		{"-f testdata/released.yaml", `broker.rack=a\\\\b\\nnode.id=7\n.*log.retention.bytes=10737418240\n`, "kind: Job"},
		{"--set waitForSyncSeconds=120", "GracePeriodSeconds: 240\n", "serviceAccountName"},
		{"--set shutdownSeconds=10", "kill-after 10 .*livenessProbe.*GracePeriodSeconds: 100\n", "safe-to-evict"},
		{"-s templates/configmap.yaml", "IgnoreExtraneous.*Prune=false", "PruneLast"},
		{"--kube-version 1.29.0-eks --set rack.enabled=true", `local-volumes: location.*nativeSidecar: "true"`, "medium: Memory"},
		{"--kube-version 1.28.0", "kind: StatefulSet", "nativeSidecar"},
		{"--api-versions security.openshift.io/v1 --set scaleDown.from=4", "runAsNonRoot: true", ": 1000\n"},
		{"--set podSecurityContext.runAsUser=null", "fsGroup: 1000", "runAsUser"},
		{"--set podSecurityContext.enabled=false", "readOnlyRootFilesystem", "runAs"},
		{"--set serviceAccount.name=mine,serviceAccount.create=false", `serviceAccountName: "mine"`, "kind: ServiceAccount"},
		{"--set 'env[0].name=KAFKA_WEB_LISTENER,env[0].value=https://:8443'", "port: 8443, scheme: HTTPS", "ort: 8092"},
		{"--set metrics.podMonitor.enabled=true -n shop", "kind: PodMonitor.*port: web.*gregor/shop/gregor", "interval"},
		{"--set sasl.existingSecret=s,externalAccess.enabled=true", "map=EXTERNAL:BROKER.*EXTERNAL:SASL_PLAINTEXT", ":PLAINTEXT"},
		{`--set 'config.remote\.log\.storage\.url=s3://id:word@bucket'`, "kind: Secret", "kind: ConfigMap"},
		{"--set-file clusterFile.content=../../features/apply/testdata/cluster.yaml --set secretName=s,clusterFile.commandConfig=admin",
			`cluster.yaml: "# To.*post-install,post-upgrade.*gregor-cluster-file.*- --execute.*secrets/admin.*mountPath: /mnt/cluster-file`,
			"--prune"},
		{"--set replicas=5,scaleDown.from=4", "replicas: 5", "kind: Job"},
		{"--set scaleDown.from=5,scaleDown.enabled=false", "replicas: 3", "kind: Job"},
		{jobs + ",scaleDown.commandConfig=admin,scaleDown.port=9094,scaleDown.throttle=1000000000",
			`gregor-scale-down.*prometheus.io/port.*local:9094\s+- --id=4\s+- --id=5.*secrets/admin.*--throttle=1000000000.*KAFKA_BROKER_RACK`,
			"--id=3"},
	} {
		got := host(t, template+c.flags)
		if !regexp.MustCompile("(?s)"+c.want).MatchString(got) || strings.Contains(got, c.unwanted) {
			t.Errorf("%s: want %#q and no %q in:\n%s", c.flags, c.want, c.unwanted, got)
		}
	}
}

func TestBadValuesAreRefusedWithTheirName(t *testing.T) {
	begin(t)
	const external = "externalAccess.enabled=true,"
	for values, want := range map[string]string{
		"replicas=2":                "less than controllers",
		"controllers=2":             "controllers",
		"replica=5":                 "replica",
		"scaleDown.commandConfig=a": "secretName",
		"sasl.client.users={a}":     "sasl.existingSecret",

		"sasl.existingSecret=s,listeners.client.protocol=SSL": "no listener asks",
		"sasl.existingSecret=s,clusterFile.content=a":         "clusterFile.commandConfig",

		`config.node\.id=1`:                          "node.id differs",
		`config.controller\.quorum\.voters=0@a:1`:    "the chart sets controller.quorum.voters",
		`config.web\.listener=http://localhost:8092`: "web.listener is",

		external + "externalAccess.service.nodePorts={30001}":            "nodePorts needs an entry",
		external + `config.listener\.security\.protocol\.map=BROKER:SSL`: "adds the listener EXTERNAL",
	} {
		if got := host(t, "! "+template+"--set '"+values+"'"); !strings.Contains(got, want) {
			t.Errorf("%s is refused with %q, want %q in it", values, got, want)
		}
	}
}

func TestOutsideListenerIsNoMoreOpenThanThatOfClients(t *testing.T) {
	begin(t)
	const (
		general  = `config.ssl\.client\.auth=required,`
		broker   = `config.listener\.name\.broker\.ssl\.`
		external = `config.listener\.name\.external\.ssl\.`
		required = `client\.auth=required,`
		store    = `truststore\.location=a,`
		accepted = "name: gregor-0-external"
	)
	for _, c := range []struct{ inside, outside, values, want string }{
		{"", "", "", "would let everybody"},
		{"SSL", "", "externalAccess.service.type=NodePort,", "would let everybody"},
		{"", "", "externalAccess.service.loadBalancerSourceRanges={10.0.0.0/8,::/0},", "would let everybody"},
		{"", "", "externalAccess.service.loadBalancerSourceRanges={10.0.0.0/8},", accepted},
		{"", "", "externalAccess.insecure=true,", accepted},
		{"SSL", "", general, accepted},
		{"SSL", "SASL_SSL", broker + required + broker + store, accepted},
		{"SSL", "", broker + required + broker + store + external + required + external + store, accepted},
		{"SSL", "", broker + required, "which has certificates"},
		{"SSL", "", general + external + `client\.auth=none,`, "which has certificates"},
		{"SSL", "", "env[0].name=KAFKA_TLS_BROKER_CLIENT_AUTH,env[0].valueFrom.secretKeyRef.key=a,", "which has certificates"},
		{"SSL", "", general + broker + store, "which has listener.name.broker.ssl.truststore.location"},
		{"SSL", "PLAINTEXT", "", "which has TLS"},
		{"SASL_SSL", "SSL", "", "which has SASL;"},
		{"SASL_SSL", "", general + broker + required, "which has SASL and certificates"},
		{"", "", `config.listener\.security\.protocol\.map=BROKER:SASL_PLAINTEXT\, EXTERNAL:PLAINTEXT,`, "which has SASL;"},
	} {
		values := c.values + "listeners.client.protocol=" + c.inside + ",listeners.external.protocol=" + c.outside
		if got := host(t, template+"--set 'externalAccess.enabled=true,"+values+"' || true"); !strings.Contains(got, c.want) {
			t.Errorf("%s: want %q in:\n%s", values, c.want, got)
		}
	}
}

// Helm has Go's regular expressions, so the chart's one can be tried on all settings here.
func TestEachPasswordGoesIntoASecret(t *testing.T) {
	source := kit.MustGet(os.ReadFile(chart + "/templates/_settings.tpl"))
	secret := regexp.MustCompile(string(regexp.MustCompile("secret := `(.*)`").FindSubmatch(source)[1]))
	for _, k := range config.Keys(config.ScopeBroker) {
		if k.Sensitive() && !secret.MatchString(k.Name+"=") {
			t.Errorf("the chart would put %s into a ConfigMap", k.Name)
		}
	}
}
