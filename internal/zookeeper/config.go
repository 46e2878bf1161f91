package zookeeper

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/properties"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

// ErrConfig is wrapped by all errors about a configuration.
var ErrConfig = errors.New("invalid ZooKeeper configuration")

// Config contains the settings of zoo.cfg or Kafka's zookeeper.properties, with ZooKeeper's names
// and defaults. In Start, the zero value of a field means the default, unless its comment says
// otherwise.
type Config struct {
	DataDir           string // for snapshots, and for the log if DataLogDir is empty
	DataLogDir        string
	ClientPort        int    // 0: any free port
	ClientPortAddress string // an address or name of this machine; "": all addresses
	MaxClientCnxns    int    // maximum number of connections from one address; 0: no limit
	MaxCnxns          int    // maximum number of all connections; 0: no limit
	MetricsAddress    string // where the caller should serve Server.Metrics over HTTP; "" disables that
	Secure            Secure // TLS and logins

	TickTime          time.Duration // sessions expire at multiples of this time; default 3 s
	MinSessionTimeout time.Duration // default 2 * TickTime
	MaxSessionTimeout time.Duration // default 20 * TickTime

	SnapCount       int           // transactions between two snapshots; default 100,000
	SnapBytes       int64         // log bytes between two snapshots (snapSizeLimitInKb); default 4 GiB
	PreAllocBytes   int64         // step by which a log file grows; default 64 MiB; negative disables it
	SnapRetainCount int           // snapshots that a purge keeps; default and minimum 3
	PurgeInterval   time.Duration // 0: no purging
	SnapshotGzip    bool          // snapshot.compression.method=gz
	MaxBufferBytes  int           // maximum size of a request (jute.maxbuffer); default 1,048,575
	// OutstandingLimit limits the unanswered requests of all clients. At the limit, only
	// connections without an unanswered request may send another. The default is 1,000.
	OutstandingLimit int
	Whitelist        []string // enabled four-letter words besides srvr; "*": all
	ExtendedTypes    bool     // allows nodes with a time to live
	SkipACL          bool
	// ReconfigEnabled changes only the error code of a reconfig request. Such a request always
	// fails, because this server is standalone.
	ReconfigEnabled   bool
	SuperDigest       string        // user:hash of the superuser
	ContainerInterval time.Duration // how often empty containers and expired nodes are deleted; default 1 min
	ContainerUnused   time.Duration // delete containers that never had a child after this time; 0: never

	Warnings []string // settings without effect, found by ParseConfig
	Hooks    Hooks    // replaces the network and disk in simulations
}

// withDefaults replaces zero values by defaults.
func (c Config) withDefaults() Config {
	c.TickTime = cmp.Or(c.TickTime, 3*time.Second)
	c.MinSessionTimeout = cmp.Or(c.MinSessionTimeout, 2*c.TickTime)
	c.MaxSessionTimeout = cmp.Or(c.MaxSessionTimeout, 20*c.TickTime)
	c.ContainerInterval = cmp.Or(c.ContainerInterval, time.Minute)
	c.Secure.FirstByte = cmp.Or(c.Secure.FirstByte, 5*time.Second)
	c.SnapCount = cmp.Or(c.SnapCount, 100_000)
	c.SnapRetainCount = cmp.Or(c.SnapRetainCount, 3)
	c.MaxBufferBytes = cmp.Or(c.MaxBufferBytes, 0xfffff)
	c.OutstandingLimit = cmp.Or(c.OutstandingLimit, 1000)
	c.SnapBytes = cmp.Or(c.SnapBytes, 4<<30)
	c.PreAllocBytes = cmp.Or(c.PreAllocBytes, 64<<20)
	c.DataLogDir = cmp.Or(c.DataLogDir, c.DataDir)
	return c
}

// ParseConfig parses zookeeper.properties or zoo.cfg. The JVM options may add settings in the form
// -Dzookeeper.KEY=VALUE, but the file takes precedence. Keys without effect are listed in Warnings.
// Errors name the file and the key and say what to do. They wrap ErrConfig, unless the file cannot
// be read.
func ParseConfig(path string, options jvm.Options) (*Config, error) {
	props, err := config.ReadProperties(path)
	if err != nil {
		return nil, err
	}
	c, err := ParseProperties(props, options)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrConfig, path, err)
	}
	return c, nil
}

// ParseProperties is like ParseConfig for settings that come from no file. It may change props.
func ParseProperties(props map[string]string, options jvm.Options) (*Config, error) {
	for k, v := range props {
		props[k] = strings.TrimSpace(v)
	}
	r := &reader{props: props, used: map[string]bool{}}
	return r.parse(r.addJavaOptions(options))
}

func (r *reader) parse(java map[string]string) (*Config, error) {
	c := &Config{
		DataDir:           r.text("dataDir"),
		DataLogDir:        r.text("dataLogDir"),
		ClientPort:        r.number("clientPort", 0, 0, math.MaxUint16),
		ClientPortAddress: r.text("clientPortAddress"),
		MetricsAddress:    r.metricsAddress(),
		MaxClientCnxns:    r.number("maxClientCnxns", 60, 0, math.MaxInt32),
		MaxCnxns:          max(r.number("maxCnxns", 0, math.MinInt32, math.MaxInt32), 0),
		TickTime:          r.millis("tickTime", 3000, 1),
		MinSessionTimeout: r.millis("minSessionTimeout", -1, -1),
		MaxSessionTimeout: r.millis("maxSessionTimeout", -1, -1),
		SnapCount:         r.number("snapCount", 100_000, math.MinInt32, math.MaxInt32),
		SnapBytes:         int64(r.number("snapSizeLimitInKb", 4<<20, math.MinInt32, math.MaxInt32)) << 10,
		PreAllocBytes:     int64(r.number("preAllocSize", 64<<10, 0, math.MaxInt32)) << 10,
		SnapRetainCount:   r.number("autopurge.snapRetainCount", 3, math.MinInt32, math.MaxInt32),
		PurgeInterval:     time.Duration(r.number("autopurge.purgeInterval", 0, math.MinInt32, math.MaxInt32)) * time.Hour,
		MaxBufferBytes:    r.number("jute.maxbuffer", 0xfffff, 1, 512<<20),
		OutstandingLimit:  r.number("globalOutstandingLimit", 1000, 1, math.MaxInt32),
		ExtendedTypes:     r.flag("extendedTypesEnabled", "true"),
		SkipACL:           r.flag("skipACL", "yes"),
		ReconfigEnabled:   r.flag("reconfigEnabled", "true"),
		SuperDigest:       r.text("DigestAuthenticationProvider.superDigest"),
		ContainerInterval: r.millis("znode.container.checkIntervalMs", 60_000, 1),
		ContainerUnused:   r.millis("znode.container.maxNeverUsedIntervalMs", 0, 0),
		Whitelist:         properties.List(r.text("4lw.commands.whitelist")),
	}
	r.secure(&c.Secure)
	r.checkJava(&c.Secure, java)
	r.compression(c)
	r.servers()
	if r.err == nil {
		r.err = c.check(r)
	}
	r.checkUnusedKeys()
	if r.err != nil {
		return nil, r.err
	}
	c.Warnings = r.warnings
	return c, nil
}

// check checks combinations of settings, and corrects values that ZooKeeper also corrects.
func (c *Config) check(r *reader) error {
	_, port := r.props["clientPort"]
	switch {
	case c.DataDir == "":
		return errors.New("dataDir is not set; name a directory for the data")
	case !port && !c.Secure.Listen:
		return errors.New("clientPort is not set; the usual port is 2181")
	}
	c.Secure.Only = !port
	if c.MinSessionTimeout < 0 {
		c.MinSessionTimeout = 2 * c.TickTime
	}
	if c.MaxSessionTimeout < 0 {
		c.MaxSessionTimeout = 20 * c.TickTime
	}
	if c.MinSessionTimeout > c.MaxSessionTimeout {
		return errors.New("minSessionTimeout must not be larger than maxSessionTimeout")
	}
	if c.SnapRetainCount < 3 {
		r.warn("autopurge.snapRetainCount=%d is too small: 3 is used", c.SnapRetainCount)
		c.SnapRetainCount = 3
	}
	if c.SnapCount < 2 {
		r.warn("snapCount=%d is too small: 2 is used", c.SnapCount)
		c.SnapCount = 2
	}
	if c.SnapBytes <= 0 {
		c.SnapBytes = math.MaxInt64
	}
	if c.PreAllocBytes == 0 {
		c.PreAllocBytes = -1
	}
	c.PurgeInterval = max(c.PurgeInterval, 0)
	if c.DataLogDir == "" {
		c.DataLogDir = c.DataDir
	}
	for _, dir := range []string{c.DataDir, c.DataLogDir} {
		// On Windows, /tmp is not absolute, but it starts at the root of the current drive.
		if slashed := filepath.ToSlash(dir); !filepath.IsAbs(dir) && !strings.HasPrefix(slashed, "/") && !strings.HasPrefix(slashed, "./") {
			r.warn("%s is relative to the working directory of the server; write ./%[1]s if that is intended", dir)
		}
	}
	r.warnings = slices.Compact(r.warnings)
	return nil
}

// reader parses the values of properties, and records the first error.
type reader struct {
	props    map[string]string
	used     map[string]bool
	warnings []string
	err      error
}

func (r *reader) warn(format string, args ...any) {
	r.warnings = append(r.warnings, fmt.Sprintf(format, args...))
}

func (r *reader) refuse(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf(format, args...)
	}
}

func (r *reader) fail(key, format string, args ...any) {
	r.refuse("%s=%s: %s", key, r.props[key], fmt.Sprintf(format, args...))
}

func (r *reader) text(key string) string {
	r.used[key] = true
	return r.props[key]
}

func (r *reader) number(key string, def, least, most int) int {
	v := r.text(key)
	if v == "" {
		return def
	}
	// Accept prefixes such as 0x, like Java's Integer.decode, which ZooKeeper uses for system
	// properties.
	n, err := strconv.ParseInt(v, 0, 64)
	if err != nil || n < int64(least) || n > int64(most) {
		r.fail(key, "must be a number from %d to %d", least, most)
		return def
	}
	return int(n)
}

func (r *reader) millis(key string, def, least int) time.Duration {
	return time.Duration(r.number(key, def, least, math.MaxInt32)) * time.Millisecond
}

// flag reports whether a setting has the given value, ignoring case. As in ZooKeeper, any other
// value means "off".
func (r *reader) flag(key, on string) bool { return strings.EqualFold(r.text(key), on) }

func (r *reader) compression(c *Config) {
	switch method := r.text("snapshot.compression.method"); strings.ToLower(method) {
	case "", "checked":
	case "gz":
		c.SnapshotGzip = true
	default:
		r.warn("snapshot.compression.method=%s is not supported: snapshots are not compressed; use gz to compress them", method)
	}
}

// PrometheusProvider is the value of metricsProvider.className that turns the metrics on.
const PrometheusProvider = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"

// metricsAddress returns the address at which to serve metrics, or "" unless ZooKeeper's Prometheus
// provider is configured.
func (r *reader) metricsAddress() string {
	host, port := r.text("metricsProvider.httpHost"), r.number("metricsProvider.httpPort", 7000, 0, math.MaxUint16)
	if r.text("metricsProvider.className") != PrometheusProvider {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
