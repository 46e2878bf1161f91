// Package reference runs Apache Kafka, which this project is compared with: its tools, its clients
// and a node of its own. It needs Java 17 or later, and Maven the first time, to download a
// release's jars.
package reference

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"text/template"
)

// These are the releases of Apache Kafka that the tests use. Version is the release that gregor
// follows. VersionZooKeeper is the last release that runs on ZooKeeper, and includes ZooKeeper 3.8.
// VersionConnect is the last release whose file connectors are available from Maven.
const (
	Version          = "4.4.0"
	VersionZooKeeper = "3.9.2"
	VersionConnect   = "4.3.0"
)

// ErrMissing is wrapped with the name of a program that is needed and is not installed.
var ErrMissing = errors.New("not installed")

// tools maps the names of Apache Kafka's scripts, without "kafka-", to their main classes.
var tools = map[string]string{
	"acls":                   "org.apache.kafka.tools.AclCommand",
	"broker-api-versions":    "org.apache.kafka.tools.BrokerApiVersionsCommand",
	"cluster":                "org.apache.kafka.tools.ClusterTool",
	"configs":                "org.apache.kafka.tools.ConfigCommand",
	"console-consumer":       "org.apache.kafka.tools.consumer.ConsoleConsumer",
	"console-producer":       "org.apache.kafka.tools.ConsoleProducer",
	"consumer-groups":        "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
	"consumer-perf-test":     "org.apache.kafka.tools.ConsumerPerformance",
	"delegation-tokens":      "org.apache.kafka.tools.DelegationTokenCommand",
	"delete-records":         "org.apache.kafka.tools.DeleteRecordsCommand",
	"dump-log":               "org.apache.kafka.tools.DumpLogSegments",
	"features":               "org.apache.kafka.tools.FeatureCommand",
	"get-offsets":            "org.apache.kafka.tools.GetOffsetShell",
	"groups":                 "org.apache.kafka.tools.GroupsCommand",
	"leader-election":        "org.apache.kafka.tools.LeaderElectionCommand",
	"log-dirs":               "org.apache.kafka.tools.LogDirsCommand",
	"metadata-quorum":        "org.apache.kafka.tools.MetadataQuorumCommand",
	"producer-perf-test":     "org.apache.kafka.tools.ProducerPerformance",
	"reassign-partitions":    "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
	"storage":                "kafka.tools.StorageTool",
	"topics":                 "org.apache.kafka.tools.TopicCommand",
	"client-metrics":         "org.apache.kafka.tools.ClientMetricsCommand",
	"console-share-consumer": "org.apache.kafka.tools.consumer.ConsoleShareConsumer",
	"share-groups":           "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
	"streams-groups":         "org.apache.kafka.tools.streams.StreamsGroupCommand",

	"e2e-latency":               "org.apache.kafka.tools.EndToEndLatency",
	"metadata-shell":            "org.apache.kafka.shell.MetadataShell", // needs the artifact kafka-shell
	"share-consumer-perf-test":  "org.apache.kafka.tools.ShareConsumerPerformance",
	"streams-application-reset": "org.apache.kafka.tools.StreamsResetter",
	"verifiable-consumer":       "org.apache.kafka.tools.VerifiableConsumer",
	"verifiable-producer":       "org.apache.kafka.tools.VerifiableProducer",
}

// Tools names the tools that Tool and Runner know, sorted.
func Tools() []string {
	var names []string
	for name := range tools {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

var pom = template.Must(template.New("pom").Parse(`<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId>
  <artifactId>reference</artifactId>
  <version>{{.Version}}</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>{{.Version}}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>{{.Version}}</version></dependency>
{{- range .More}}
    <dependency><groupId>org.apache.kafka</groupId><artifactId>{{.}}</artifactId><version>{{$.Version}}</version></dependency>
{{- end}}
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
`))

// Kafka is one downloaded release.
type Kafka struct {
	dir string // libs/*.jar, classes-*/
}

// Home is where releases are kept: $GREGOR_REFERENCE, or gregor-reference in the user's cache
// directory.
func Home() (string, error) {
	if dir := os.Getenv("GREGOR_REFERENCE"); dir != "" {
		return dir, nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	return filepath.Join(cache, "gregor-reference"), nil
}

// fetching keeps parallel tests from running Maven at once: its local repository has no locks.
var fetching sync.Mutex

// Fetch returns a release, and downloads it with Maven if necessary. more names additional
// artifacts, such as "kafka-streams". An interrupted download is repeated.
func Fetch(ctx context.Context, version string, more ...string) (*Kafka, error) {
	home, err := Home()
	if err != nil {
		return nil, err
	}
	if _, err := exec.LookPath("java"); err != nil {
		return nil, fmt.Errorf("java (17 or later): %w", ErrMissing)
	}
	var text bytes.Buffer
	err = pom.Execute(&text, struct {
		Version string
		More    []string
	}{version, more})
	if err != nil {
		return nil, err
	}
	k := &Kafka{dir: filepath.Join(home, strings.Join(append([]string{version}, more...), "-"))}
	if err := download(ctx, "Apache Kafka "+version, k.dir, text.Bytes()); err != nil {
		return nil, err
	}
	return k, nil
}

// download has Maven put the jars that a pom.xml names into dir/libs, unless dir exists.
func download(ctx context.Context, what, dir string, pom []byte, options ...string) error {
	fetching.Lock()
	defer fetching.Unlock()
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if _, err := exec.LookPath("mvn"); err != nil {
		return fmt.Errorf("mvn (Maven), which downloads %s once: %w", what, ErrMissing)
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	// Download into a temporary directory and rename it when it is complete, so that concurrent or
	// interrupted downloads do no harm.
	part, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+".part-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(part)
	if err := os.WriteFile(filepath.Join(part, "pom.xml"), pom, 0o644); err != nil {
		return err
	}
	mvn := exec.CommandContext(ctx,
		"mvn", append([]string{"-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=libs"}, options...)...)
	mvn.Dir = part
	if out, err := mvn.CombinedOutput(); err != nil {
		return fmt.Errorf("download %s: %w\n%s", what, err, out)
	}
	// Keep only the logger slf4j-simple, which writes to standard error and is configured on the
	// command line.
	for _, others := range []string{"*slf4j*log4j*", "*slf4j*reload4j*"} {
		jars, err := filepath.Glob(filepath.Join(part, "libs", others))
		if err != nil {
			return err
		}
		for _, jar := range jars {
			os.Remove(jar)
		}
	}
	if err := os.Rename(part, dir); err != nil {
		if _, statErr := os.Stat(dir); statErr != nil {
			return err
		}
	}
	return nil
}

// ClassPath is the release's jars.
func (k *Kafka) ClassPath() string { return filepath.Join(k.dir, "libs", "*") }

// Java returns a command that runs a Java main class with the jars of this Kafka release. The
// classes argument is an optional directory from Compile, which goes first on the class path.
//
// The JVM options favor a fast start, because most of these processes run for only seconds.
// Skipping bytecode verification saves a fifth of a tool's CPU time.
func (k *Kafka) Java(ctx context.Context, classes, main string, args ...string) *exec.Cmd {
	cp := k.ClassPath()
	if classes != "" {
		cp = classes + string(os.PathListSeparator) + cp
	}
	heap := os.Getenv("HEAP")
	if heap == "" {
		heap = "512m"
	}
	level := os.Getenv("LOG")
	if level == "" {
		level = "error"
	}
	return exec.CommandContext(ctx, "java", append([]string{
		"-Xmx" + heap, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
		"-XX:-UsePerfData", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=" + level,
		"-Dlog4j2.loggerContextFactory=org.apache.logging.log4j.simple.SimpleLoggerContextFactory",
		"-cp", cp, main}, args...)...)
}

// fast contains the JVM options of Kafka's own scripts. They override the options of [Kafka.Java],
// so that a benchmark uses the optimizing compiler and the garbage collector of a production
// broker.
var fast = []string{"-XX:TieredStopAtLevel=4", "-XX:-UseSerialGC", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
	"-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent", "-Djava.awt.headless=true",
	"-XX:+UsePerfData", "-XX:+BytecodeVerificationRemote"}

// FastTool is like Tool, but uses the JVM options of Kafka's scripts. These set heap to "512M" for
// perf tests and "256M" for most other tools.
func (k *Kafka) FastTool(ctx context.Context, heap, name string, args ...string) (*exec.Cmd, error) {
	main, ok := tools[strings.TrimPrefix(name, "kafka-")]
	if !ok {
		return nil, fmt.Errorf("no tool named %q; known are %s", name, strings.Join(Tools(), ", "))
	}
	all := slices.Concat([]string{"-Xmx" + heap}, fast, []string{main}, args)
	return k.Java(ctx, "", all[0], all[1:]...), nil
}

// Tool is a command that runs one of the release's tools in a Java process of its own.
func (k *Kafka) Tool(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
	main, ok := tools[strings.TrimPrefix(name, "kafka-")]
	if !ok {
		return nil, fmt.Errorf("no tool named %q; known are %s", name, strings.Join(Tools(), ", "))
	}
	return k.Java(ctx, "", main, args...), nil
}

// Compile compiles Java sources against the release and returns the directory of the classes. The
// directory is named by the sources' content, so that an unchanged source is compiled once.
func (k *Kafka) Compile(ctx context.Context, sources ...string) (string, error) {
	sum := sha256.New()
	for _, source := range sources {
		text, err := os.ReadFile(source)
		if err != nil {
			return "", err
		}
		sum.Write(text)
	}
	dir := filepath.Join(k.dir, fmt.Sprintf("classes-%x", sum.Sum(nil)[:8]))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if _, err := exec.LookPath("javac"); err != nil {
		return "", fmt.Errorf("javac (a JDK, not only a runtime): %w", ErrMissing)
	}
	part, err := os.MkdirTemp(k.dir, "classes.part-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(part)
	args := append([]string{"-d", part, "-cp", k.ClassPath(), "-Xlint:-options", "-proc:none"}, sources...)
	if out, err := exec.CommandContext(ctx, "javac", args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("compile %s: %w\n%s", strings.Join(sources, " "), err, out)
	}
	if err := os.Rename(part, dir); err != nil {
		if _, statErr := os.Stat(dir); statErr != nil {
			return "", err
		}
	}
	return dir, nil
}
